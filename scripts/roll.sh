#!/bin/sh
# Takes all nodes of a Kafka cluster through one step. kraft-check decides which node is next, and COMMAND restarts it.
#
# Read main at the end first. Only run_command runs COMMAND. Everything that takes time runs in the background,
# because a shell only handles a signal at once while it is in `wait`.
set -euf

usage() {
    cat <<'END'
Usage: roll.sh STEP COMMAND [--dry-run] [FLAGS OF THE GATE]

Waits for the gate of STEP, runs COMMAND for the node that is next, and repeats until no node remains.
After an interruption or a failed start, run it again in the same directory.

  STEP        brokers-in-migration, brokers-migrated, finalized, rollback, restart or 'upgrade 4.4'
  COMMAND     a shell command that restarts one node, and doesn't return before Kafka has stopped.
              It gets the variables STEP, NODE and HOST, and FLAGS for restart-node.sh
  --dry-run   lets restart-node.sh try every host, and changes nothing

Example:
  restart='ssh "$HOST" sudo /usr/share/kraft-check/restart-node.sh "$STEP" "$NODE" /etc/kafka/server.properties $FLAGS'
  roll.sh brokers-migrated "$restart" --cluster production

Variables:
  ROLL_STATE     directory for the state of the run (default: .roll-STEP)
  ROLL_RETRIES   how often the gate may name the same node again (default: 30)
  ROLL_WATCH     seconds to watch for another operator before the first restart (default: 15)

Exit codes: 0 if no node remains, 2 if a person must act, 128 + N after signal N. Others are those of the gate.
END
}

# Exit codes of kraft-check.
readonly OPEN=0 NOT_YET=1 BLOCKED=2 UNKNOWN=3 DONE=4 USAGE=64 TIMEOUT=124
readonly TOOL_MISSING=69
# restart-node.sh returns this code if it has changed nothing, and can try again.
readonly TRY_AGAIN=75
readonly RESUME_MINUTES_MAX=$((72 * 60))

# ---- Output

log() { # text
    printf '%s %s\n' "$(date +%T)" "$1"
}

# Every gate repeats the warnings about the cluster.
log_once() { # text
    if ! is_logged "$1"; then
        printf '%s\n' "$1" >>"$work/logged"
        log "$1"
    fi
}

is_logged() { # text
    grep -Fqx -e "$1" "$work/logged"
}

stop() { # exit code, text
    log "$2" >&2
    exit "$1"
}

# Joins the lines of standard input.
join_with() { # separator
    awk -v separator="$1" '{ printf "%s%s", (NR > 1 ? separator : ""), $0 }'
}

count_lines() {
    awk 'END { print NR }'
}

require_tools() { # names
    for tool; do
        if ! command -v "$tool" >/dev/null; then
            echo "roll.sh needs $tool, which isn't in PATH." >&2
            exit "$TOOL_MISSING"
        fi
    done
}

# ---- The gate

# Runs kraft-check, and sets $code. The text of the answer is in $work/answer.
ask() { # arguments of kraft-check
    : >"$work/lines"
    log_progress <"$work/progress" 8<&- 9>&- &
    logger=$!
    kraft-check "$@" -o "lines=$work/lines" >"$work/answer" 2>"$work/progress" 8<&- 9>&- &
    waiting=$!
    code=0
    wait "$waiting" || code=$?
    waiting=
    wait "$logger"
}

log_progress() {
    while read -r line; do
        case $line in
        '['*'] '*'waiting for up to '* | 'kraft-check: waiting for '*) ;;
        '['*'] '*) log "  $(printf '%s' "$line" | sed 's/^[^ ]* *//')" ;;
        *) log_once "$line" >&2 ;;
        esac
    done
}

# Prints the values with this key in the latest answer.
fact() { # key
    sed -n "s/^$1 //p" "$work/lines"
}

ask_gate() { # flags
    if [ "$STEP" = restart ] && [ -e "$state/start" ]; then
        set -- "$@" --restarted-since "$state/start"
    fi
    if calls_host_script; then
        set -- "$@" --repeated-on-hosts
    fi
    # shellcheck disable=SC2086 # a step can have two words, such as upgrade 4.4
    ask gate $STEP "$@"
}

# Writes the nodes that may restart now to $work/next.
ask_for_next_nodes() { # flags
    if [ -e "$work/previous" ]; then
        set -- "$@" --alone-since "$work/previous"
    fi
    if [ -n "$own_restarts" ]; then
        set -- "$@" --own-restarts "$own_restarts"
    fi
    ask_gate "$@" -o "next=$work/next" --snapshot "$work/snapshot"
    # A rollback must continue while brokers crash, or while a person starts them.
    if [ "$STEP" != rollback ] && [ -e "$work/snapshot" ]; then
        cp "$work/snapshot" "$work/previous"
    fi
}

log_warnings() {
    fact warning | while read -r warning; do
        if ! calls_host_script || ! fact settled-on-host | grep -Fqx -e "$warning"; then
            log_once "Warning: $warning"
        fi
    done
}

# Every value is one plain word, so the list needs no quotes on its way through ssh.
flags_for_host() {
    echo "--loop=$version"
    fact flag
    for flag in $host_flags; do
        echo "$flag"
    done
}

# Remembers a flag that the answer of the gate doesn't repeat. A gate refuses a flag that it gets twice.
pass_to_host() { # name, value
    if ! command_has "*$1*"; then
        host_flags="$host_flags $1${2:+=}$(printf '%s' "${2:-}" | tr -cd 'A-Za-z0-9.')"
    fi
}

select_host_flags() { # flags
    host_flags=
    while [ $# -gt 0 ]; do
        name=${1%%=*}
        case $1 in
        *=*) value=${1#*=} ;;
        *) value=${2:-} ;;
        esac
        case $name in
        --strict | --without-interruption | --any-order) pass_to_host "$name" ;;
        --request-timeout | --page-timeout | --concurrency) pass_to_host "$name" "$value" ;;
        # The gate on a host sends its probes once.
        --probe-timeout) pass_to_host --timeout "$value" ;;
        esac
        shift
    done
}

# Only the gate on a host sees the file, which --strict is about.
require_way_to_host() {
    if ! command_has '*restart-node.sh*' || calls_host_script; then
        return
    fi
    case $host_flags in
    *--strict*) stop "$USAGE" "The hosts need$host_flags. Add \$FLAGS to the command, after the file." ;;
    esac
    log "Warning: Without \$FLAGS in the command, neither a cancellation nor your flags reach restart-node.sh."
}

log_own_flags() {
    own_flags=$(fact own-flag | join_with ', ')
    if calls_host_script && [ -n "$own_flags" ]; then
        log "The hosts don't get $own_flags. They take addresses and logins from their own config file."
    fi
}

pause() { # seconds
    sleep "$1" 8<&- 9>&- &
    waiting=$!
    wait "$waiting"
    waiting=
}

# ---- Locks and state

# Locks the file on standard input like flock -n, which macOS lacks.
try_lock() {
    lock_status=0
    kraft-check --lock-stdin || lock_status=$?
    if [ "$lock_status" -gt "$NOT_YET" ]; then
        stop "$TOOL_MISSING" "Stopped: can't take a lock. roll.sh needs the kraft-check of its own release."
    fi
    return "$lock_status"
}

# The lock is a directory, because every user can open it, whoever has created it.
lock_cluster() {
    cluster=$(fact cluster)
    if [ "$is_locked" = true ] || [ -z "$cluster" ]; then
        return
    fi
    lock=/tmp/kraft-check-$cluster.lock
    # This fails if an earlier run has created the directory.
    mkdir -m 755 "$lock" 2>/dev/null || true
    exec 8<"$lock"
    if ! try_lock <&8; then
        stop "$BLOCKED" "Stopped: another loop for cluster $cluster runs on this host. To find it: pgrep -af roll.sh"
    fi
    is_locked=true
}

# The directory of the state can have other files.
#   restarted   the nodes whose command has succeeded
#   next        the nodes of the latest round
#   begun       those of them that the command might have stopped, unless a later line says that they still run
#   named       the nodes of all rounds, each after its step
#   start       the snapshot from the start of an everyday restart, which is written to the file new first
state_files() {
    echo restarted next begun named
    if [ "$STEP" = restart ]; then
        echo start new
    fi
}

refuse_foreign_files() {
    if [ -e "$state/restarted" ]; then
        return
    fi
    for name in $(state_files); do
        if [ -e "$state/$name" ]; then
            stop "$USAGE" "roll.sh would overwrite $state/$name. Set ROLL_STATE to another directory."
        fi
    done
}

# The commands of a run keep this lock, even if the run itself is killed.
open_state() {
    mkdir -p "$state"
    touch -a "$state/restarted" "$state/next" "$state/begun"
    exec 9>>"$state/restarted"
    until try_lock <&9; do
        log_once "Waiting for the commands of the earlier run: $(join_with ', ' <"$state/next")."
        pause 1
    done
}

# Only an everyday restart takes its progress from the state. An old one would leave out the nodes that it has restarted.
resume_run() {
    oldest=$state/restarted
    if [ "$STEP" = restart ] && [ -e "$state/start" ]; then
        oldest=$state/start
    fi
    minutes=$((($(date +%s) - $(date -r "$oldest" +%s)) / 60))
    run="the run in $state, which is $((minutes / 60))h $((minutes % 60))m old"
    if [ "$minutes" -gt "$RESUME_MINUTES_MAX" ] && [ "$oldest" = "$state/start" ]; then
        stop "$BLOCKED" "Stopped: found $run. To start over, delete that directory. To continue: touch $oldest"
    fi
    log "Continuing $run. To start over, cancel, and delete that directory."
    open_state
    own_restarts=$(cat "$state/restarted" "$state/next" | ids)
}

remove_state() {
    for name in $(state_files); do
        rm -f -- "$state/$name"
    done
    # This fails if the directory has other files.
    rmdir -- "$state" 2>/dev/null || true
}

# Turns lines such as "broker/2 b2" into a list of ids.
ids() {
    sed 's/ .*//; s,.*/,,' | sort -u | join_with ,
}

# ---- The command

command_has() { # pattern
    # shellcheck disable=SC2254 # the argument is a pattern
    case $command in
    $1) return 0 ;;
    *) return 1 ;;
    esac
}

# Only with $FLAGS does restart-node.sh talk to this loop.
calls_host_script() {
    command_has '*restart-node.sh*FLAGS*'
}

# Runs COMMAND for one node. Its standard input has the replies of follow_command.
run_command() { # node, host
    set_result "$1" running
    if ! calls_host_script; then
        echo "$1 $2" >>"$state/begun"
    fi
    replies=$work/replies-${1#*/}
    rm -f "$replies"
    mkfifo "$replies"
    # shellcheck disable=SC2094 # the file is a pipe
    {
        status=0
        NODE=$1 HOST=$2 sh -c "$command" 2>&1 9>&- || status=$?
        # A daemon can keep the pipe open, so its end doesn't show that the command has ended.
        printf '\nroll.sh: exit %s\n' "$status"
    } <"$replies" | follow_command "$1" "$2" 3>"$replies"
}

# Logs the output of the command, and tells restart-node.sh whether it may begin.
follow_command() { # node, host
    # Another command could read its input to the end.
    if ! command_has '*FLAGS*'; then
        exec 3>/dev/null
    fi
    while IFS= read -r line; do
        # With ssh -t, lines end in a carriage return.
        line=${line%"$carriage_return"}
        case $line in
        '+ '* | '- '*)
            printf '%s\n' "$line" >>"$work/diff-${1#*/}"
            continue
            ;;
        esac
        log_diff "$1"
        case $line in
        '') ;;
        'roll.sh: ready '*) reply_to_host "$1" "$2" "${line#roll.sh: ready }" ;;
        'roll.sh: still runs') echo "$1 still runs" >>"$state/begun" ;;
        'roll.sh: tried') set_result "$1" tried ;;
        'Not checked: '*) log_once "$line" ;;
        'roll.sh: exit '*)
            record_exit "$1" "$2" "${line#roll.sh: exit }"
            return
            ;;
        *)
            if ! is_logged "$line"; then
                log "$1: $line"
            fi
            ;;
        esac
    done
}

# Logs the changes of a file, unless they only differ from those of the first node in its id.
log_diff() { # node
    diff=$work/diff-${1#*/}
    if [ ! -e "$diff" ]; then
        return
    fi
    changes=$(sed "s/\\.id=${1#*/}\$//" "$diff")
    if [ -e "$work/first-diff" ] && [ "$changes" = "$(sed 1d "$work/first-diff")" ]; then
        log "$1: The changes are those of $(sed 1q "$work/first-diff")."
    else
        while IFS= read -r change; do
            log "$1: $change"
        done <"$diff"
        [ -e "$work/first-diff" ] || printf '%s\n' "$1" "$changes" >"$work/first-diff"
    fi
    rm "$diff"
}

reply_to_host() { # node, host, its properties file
    printf '%s\n' "$3" >"$work/file-${1#*/}"
    reply=cancel
    if [ -e "$work/may-restart" ] && kill -0 $$ 2>/dev/null; then
        set_result "$1" begun
        echo "$1 $2" >>"$state/begun"
        reply=go
    fi
    # If the command has already ended, SIGPIPE ends only this subshell.
    (echo "$reply" >&3) || true
}

record_exit() { # node, host, exit code
    # Any other command can have restarted Kafka before it returned this code.
    if [ "$3" = "$TRY_AGAIN" ] && calls_host_script; then
        set_result "$1" postponed
    elif [ "$3" != 0 ]; then
        set_result "$1" failed
        log "$1: The command has failed with exit code $3."
    elif [ "$is_dry_run" = false ]; then
        set_result "$1" restarted
        echo "$1${2:+ $2}" >&9
    fi
}

# A command is running, has begun its restart, and ends as restarted, postponed or failed. A dry run ends as tried.
set_result() { # node, result
    echo "$1 $2" >>"$work/results"
}

# The nodes of the latest round whose last result is this one.
nodes_with() { # result
    awk -v wanted="$1" '{ last[$1] = $2 } END { for (node in last) if (last[node] == wanted) print node }' \
        "$work/results" | sort | join_with ', '
}

# With --at-once, a round has several nodes.
restart_round() {
    FLAGS=$(flags_for_host | join_with ' ')
    position=$(fact 'done' | count_lines)
    total=$((position + $(fact remaining | count_lines)))
    cp "$work/next" "$state/next"
    awk '{ print ENVIRON["STEP"] ": " $1 }' "$work/next" >>"$state/named"
    : >"$state/begun"
    : >"$work/results"
    while read -r node host; do
        position=$((position + 1))
        log "$node on ${host:-an unknown host}, $position of $total"
        run_command "$node" "$host" 8<&- &
    done <"$work/next"
    wait
    own_restarts=$(grep ' restarted$' "$work/results" | ids)
    count_results
}

count_results() {
    restarts=$((restarts + $(grep ' restarted$' "$work/results" | count_lines)))
    failed=$(nodes_with failed)
    if [ -n "$failed" ]; then
        stop "$BLOCKED" "Stopped: the command failed: $failed. Correct the cause above, and run roll.sh again."
    fi
}

# The next nodes that have had their restart. Their old process might not have stopped yet.
repeated_nodes() {
    while read -r line; do
        if grep -Fqx -e "$line" "$state/restarted"; then
            echo "$line"
        fi
    done <"$work/next" | join_with ', '
}

retry_or_stop() { # why the loop stops after the last attempt
    attempts=$((attempts + 1))
    if [ "$attempts" -gt "${ROLL_RETRIES:-30}" ]; then
        # The next run may try these nodes again.
        : >"$state/restarted"
        stop "$BLOCKED" "Stopped: $1"
    fi
    pause 1
}

take_next_nodes() {
    repeated=$(repeated_nodes)
    if [ -n "$repeated" ]; then
        retry_or_stop "the restart had no effect: $repeated. Check the command and the file of the node."
        return
    fi
    log_warnings
    restart_round
    postponed=$(nodes_with postponed)
    if [ -n "$postponed" ]; then
        retry_or_stop "the gate stays closed on the host of $postponed. With --dry-run, it prints its whole answer."
    else
        attempts=0
    fi
}

# ---- The nodes that an earlier run has left down

# Prints each with its host. The loop starts no other node, because somebody can have stopped it on purpose.
own_stopped_nodes() {
    if [ ! -e "$state/begun" ]; then
        return
    fi
    awk '{ last[$1] = $0 } END { for (node in last) print last[node] }' "$state/begun" | grep -v ' still runs$' | sort |
        while read -r node host; do
            if is_awaited "$node"; then
                echo "$node $host"
            fi
        done
}

# A broker that a person has given up doesn't remain.
is_awaited() { # node
    fact remaining | cut -d ' ' -f 1 | grep -Fqx -e "$1" && ! responds "$1"
}

responds() { # node
    fact responds | grep -Fqx -e "$1"
}

start_own_nodes() { # flags
    ask_for_next_nodes "$@" --no-wait
    own_stopped_nodes >"$work/stopped"
    if [ ! -s "$work/stopped" ]; then
        return
    fi
    # restart-node.sh sees whether a node is still starting. Any other command would interrupt that.
    if ! calls_host_script && ! fact flag | grep -Fqx -e --accept=process-ended; then
        log "Down or starting since the earlier run: $(cut -d ' ' -f 1 "$work/stopped" | join_with ', ')."
        log "If Kafka has ended there, cancel, and repeat this command with --accept process-ended."
        return
    fi
    FLAGS=$(flags_for_host | join_with ' ')
    touch "$work/may-restart"
    while read -r node host; do
        log "$node on ${host:-an unknown host} isn't back from the earlier run"
        start_own_node "$@"
    done <"$work/stopped"
}

# The node can also come back by itself, and its host postpones the start while it has a process. After the last
# attempt, the loop waits for it like for any other node.
start_own_node() { # flags
    for _ in $(seq "${ROLL_RETRIES:-30}"); do
        ask_gate "$node" "$@" --accept process-ended --no-wait
        if [ "$code" = "$DONE" ] || responds "$node"; then
            return
        elif [ "$code" = "$BLOCKED" ]; then
            stop_at_closed_gate "$@"
        elif [ "$code" = "$OPEN" ]; then
            : >"$work/results"
            run_command "$node" "$host" 8<&- &
            wait
            count_results
            if [ -z "$(nodes_with postponed)" ]; then
                return
            fi
        else
            log_once "  $(fact answer)"
        fi
        pause 1
    done
}

# ---- The end of a run

cancel() { # exit code
    rm -f "$work/may-restart"
    # shellcheck disable=SC2064 # a second signal ends the wait below, with the exit code of the first
    trap "report_cancellation $1" HUP INT TERM
    trap '' PIPE
    if [ -n "$waiting" ]; then
        kill "$waiting" 2>/dev/null || true
    fi
    if [ -n "$(nodes_with running)$(nodes_with begun)" ]; then
        log "Cancelling. Waiting for the command that is running."
    fi
    wait
    report_cancellation "$1"
}

report_cancellation() { # exit code
    result="Cancelled: roll.sh begins no further restart."
    add_sentence restarted "The restart of" "had begun, and its command has finished."
    add_sentence begun "The restart of" "has begun, and finishes on its host."
    if ! calls_host_script; then
        add_sentence running "The command for" "has begun, and can still restart Kafka."
    fi
    add_sentence failed "The command for" "has failed."
    stop "$1" "$result"
}

add_sentence() { # result, the words before its nodes, the words after them
    nodes=$(nodes_with "$1")
    if [ -n "$nodes" ]; then
        result="$result $2 $nodes $3"
    fi
}

log_commands_for_diagnosis() {
    cluster_flag=$(fact flag | sed -n '/^--cluster=/s/^/ /p')
    while read -r node host; do
        file=$(cat "$work/file-${node#*/}" 2>/dev/null || echo FILE)
        log "If $node isn't back, run this on $host: sudo kraft-check status --server-properties $file$cluster_flag"
    done <"$state/next"
}

stop_at_closed_gate() { # flags
    if fact problem | grep -qx step-restarts-nodes; then
        remove_state
        ask_gate "$@" --no-wait
        cat "$work/answer"
        stop "$BLOCKED" "Paused: a person must take the step above. Then run roll.sh again."
    fi
    cat "$work/answer"
    if [ "$code" = "$TIMEOUT" ] && [ -e "$state/next" ]; then
        log_commands_for_diagnosis
    fi
    # After a repair, a node can need another restart.
    if [ -e "$state/restarted" ]; then
        : >"$state/restarted"
    fi
    stop "$code" "Stopped. $(fact answer)"
}

finish() { # flags
    if [ -n "$last_snapshot" ]; then
        set -- "$@" --snapshot "$last_snapshot"
    fi
    if [ "$STEP" = rollback ]; then
        finish_rollback "$@"
        return
    fi
    ask_gate "$@" --wait --health
    if [ "$code" != "$DONE" ] && [ "$code" != "$OPEN" ]; then
        cat "$work/answer"
        if [ -e "$state/next" ]; then
            log_commands_for_diagnosis
        fi
        stop "$NOT_YET" "Stopped: no node remains, but the cluster isn't healthy yet."
    fi
    remove_state
    case $STEP in
    finalized) result='the migration is finalized' ;;
    restart) result='the rolling restart is complete' ;;
    *) result="$STEP is complete" ;;
    esac
    log "Done: $result, and the cluster is healthy. Restarts in this run: $restarts."
}

# A rollback can end in a cluster that isn't healthy, so the last broker only gets a short time to catch up. The answer
# then has what a person must still do, such as removing the controllers.
finish_rollback() { # flags
    ask_gate "$@" --wait --health --timeout 1m
    ask_gate "$@" --no-wait
    cat "$work/answer"
    remove_state
    log "Done: no broker needs another restart for the rollback. Restarts in this run: $restarts."
}

# ---- The two modes

dry_run() {
    if ! calls_host_script; then
        stop "$USAGE" "A dry run needs a command that passes \$FLAGS to restart-node.sh. Another command would restart Kafka."
    fi
    FLAGS="$(flags_for_host | join_with ' ') --dry-run"
    # If $FLAGS gets lost on the way, restart-node.sh refuses this step.
    STEP=dry-run:$STEP
    log_warnings
    own_stopped_nodes >"$work/remaining"
    if [ -s "$work/remaining" ]; then
        # Their own gates decide, and the other hosts can't check their files until then.
        log "Only trying the nodes that the earlier run has left down."
        code=$OPEN
    else
        fact remaining >"$work/remaining"
    fi
    while read -r node host; do
        log "$node on ${host:-an unknown host}, dry run"
        run_command "$node" "$host" &
        wait
        if [ -n "$(nodes_with running)$(nodes_with postponed)" ]; then
            stop "$BLOCKED" "Stopped: restart-node.sh hasn't confirmed the dry run of $node. Check the command."
        fi
    done <"$work/remaining"
    failed=$(nodes_with failed)
    if [ -n "$failed" ]; then
        stop "$BLOCKED" "The dry run has failed: $failed. Nothing was changed."
    fi
    checked="Nodes checked: $(count_lines <"$work/remaining"). Nothing was changed."
    if [ "$code" != "$OPEN" ] && [ "$code" != "$DONE" ]; then
        cat "$work/answer"
        stop "$code" "The dry run has found the gate closed. $checked"
    fi
    log "The dry run has passed. $checked"
}

# Another loop may be waiting for the same recovery. It then goes first, and this one finds its restart.
watch_for_other_operator() { # flags
    seconds=${ROLL_WATCH:-15}
    if [ "$STEP" != rollback ] && [ "$seconds" != 0 ]; then
        log "Watching for $seconds seconds whether somebody else restarts nodes."
        pause "$seconds"
        ask_for_next_nodes "$@" --wait
    fi
}

begin_restarts() {
    open_state
    if [ "$STEP" = restart ] && [ ! -e "$state/start" ]; then
        cp "$work/snapshot" "$state/new"
        mv "$state/new" "$state/start"
    fi
    touch "$work/may-restart"
}

# Kafka doesn't report its patch release. But a node has it if this run has moved it from an earlier minor release.
has_installed_patch() {
    if ! fact problem | grep -qx patch-release-known || [ ! -e "$state/named" ]; then
        return 1
    fi
    [ "$(grep -F -e "$STEP: " "$state/named" | sed 's/.*: //' | ids)" = "$(fact responds | ids)" ]
}

roll() { # flags
    lock_cluster
    log "Step $STEP of cluster ${cluster:-unknown}, on $(date +%F)."
    if [ -e "$state/restarted" ]; then
        resume_run
        start_own_nodes "$@"
    fi
    ask_for_next_nodes "$@" --wait
    # The first answer has no id if no node has responded.
    lock_cluster
    if [ "$code" = "$OPEN" ]; then
        watch_for_other_operator "$@"
    fi
    if [ "$code" = "$OPEN" ]; then
        begin_restarts
    fi
    while [ "$code" = "$OPEN" ]; do
        take_next_nodes
        ask_for_next_nodes "$@" --wait
    done
    if has_installed_patch; then
        STEP=${STEP%.*}
        ask_for_next_nodes "$@" --wait
    fi
    if [ "$code" != "$DONE" ]; then
        stop_at_closed_gate "$@"
    fi
    finish "$@"
}

prepare() {
    require_tools kraft-check mkfifo mktemp awk seq
    version=$(kraft-check --version | cut -d ' ' -f 2)
    state=${ROLL_STATE:-.roll-${STEP%% *}}
    carriage_return=$(printf '\r')
    # The process that cancel must end.
    waiting=
    # The ids of the nodes that this loop has restarted since its previous question.
    own_restarts=
    restarts=0
    attempts=0
    is_locked=false

    work=$(mktemp -d)
    touch "$work/logged" "$work/results"
    mkfifo "$work/progress"
    trap 'rm -rf "$work"' EXIT
    trap 'cancel 129' HUP
    trap 'cancel 130' INT
    trap 'cancel 141' PIPE
    trap 'cancel 143' TERM
}

main() {
    if [ "${1:-}" = --help ] || [ "${1:-}" = -h ]; then
        usage
        exit
    fi
    if [ $# -lt 2 ]; then
        usage >&2
        exit "$USAGE"
    fi
    export STEP="$1" FLAGS=
    command=$2
    shift 2
    select_host_flags "$@"

    # Keeps the flags of the gate in "$@". The loop needs --snapshot itself, so only the last answer gets yours.
    is_dry_run=false
    last_snapshot=
    previous=
    for word; do
        shift
        case $previous,$word in
        --snapshot,*) last_snapshot=$word ;;
        *,--snapshot=*) last_snapshot=${word#*=} ;;
        *,--snapshot) ;;
        *,--dry-run) is_dry_run=true ;;
        *) set -- "$@" "$word" ;;
        esac
        previous=$word
    done

    prepare
    refuse_foreign_files
    ask_for_next_nodes "$@" --no-wait
    case $code in
    "$OPEN" | "$NOT_YET" | "$BLOCKED" | "$UNKNOWN" | "$DONE") ;;
    *)
        cat "$work/answer"
        stop "$code" "Stopped: kraft-check can't ask the cluster. Nothing was changed."
        ;;
    esac
    log_own_flags
    if [ "$is_dry_run" = true ]; then
        dry_run
    else
        require_way_to_host
        roll "$@"
    fi
}

main "$@"
