#!/bin/sh
# Writes and tries the next file of the node on this host, keeps the old file, and restarts Kafka.
#
# Read main at the end first. Only install_and_restart changes the node. Lines that begin with "roll.sh:" are messages
# to the loop, which replies on standard input.
set -euf

usage() {
    cat <<'END'
Usage: restart-node.sh STEP NODE FILE [OPTIONS] [FLAGS OF THE GATE]

Asks the gate of STEP with FILE, replaces FILE with the next one, and restarts Kafka. The old file stays next to it.
Don't use it if Ansible, Chef or Puppet owns FILE, because their next run would undo the step.

  --service NAME              the service in systemd (default: kafka)
  --controller-service NAME   the service if NODE is a controller
  --controller-file FILE      the file if NODE is a controller
  --dry-run                   tries the service and the next file, and changes nothing
  --loop=VERSION              comes from roll.sh in $FLAGS. The script then doesn't wait for the gate,
                              and only restarts Kafka if roll.sh confirms it
  --sidecar=SERVICE           comes from sidecar.sh. The script then waits neither for the gate nor for the node

Example:
  restart-node.sh brokers-migrated broker/2 /etc/kafka/server.properties --cluster production

Without systemd, set the variable KAFKA_RESTART to a command that restarts Kafka.

Exit codes: 0 if the node has restarted or needs no restart, 75 if roll.sh can try again.
Others are those of the gate or of the restart command.
END
}

# Exit codes of kraft-check.
readonly OPEN=0 NOT_YET=1 BLOCKED=2 UNKNOWN=3 DONE=4 USAGE=64
readonly TOOL_MISSING=69
readonly TRY_AGAIN=75
# A reply that the network has delayed for longer can come from a loop that was cancelled in between.
readonly REPLY_SECONDS_MAX=5
readonly SILENCE_SECONDS_MAX=30
# How long Kafka may still run after the restart command has returned. This is also the default of systemd.
readonly STOP_SECONDS_MAX=90
# The same for an init script.
readonly SCRIPT_STOP_SECONDS_MAX=300
readonly START_SECONDS_MAX=90

# A lost connection must not interrupt a restart, so a failed write is no error.
say() { # text
    printf '%s\n' "$1" || true
}

# The banner of sshd can lack its last line end.
tell_loop() { # message
    say ""
    say "roll.sh: $1"
}

stop() { # exit code, text
    say "$2" >&2
    exit "$1"
}

require_tools() { # names
    for tool; do
        if ! command -v "$tool" >/dev/null; then
            stop "$TOOL_MISSING" "restart-node.sh needs $tool, which isn't in PATH."
        fi
    done
}

# Sets $code. If the gate is open, it writes $next_file.
ask_gate() { # flags
    code=0
    : >"$work/lines"
    # shellcheck disable=SC2086 # a step can have two words, such as upgrade 4.4
    kraft-check gate $step "$node" "$@" --server-properties "$file" --restart-command "$restart_command" \
        -o "properties=$next_file" -o "lines=$work/lines" >"$work/answer" </dev/null || code=$?
}

# Prints the values with this key in the answer, each after the prefix.
fact() { # key, prefix
    sed -n "s/^$1 /${2:-}/p" "$work/lines"
}

show_changes() {
    fact change
    fact warning 'Warning: '
    fact not-tried 'Not checked: '
}

try_version() {
    version=$(kraft-check --version | cut -d ' ' -f 2)
    if [ -n "$loop_version" ] && [ "$version" != "$loop_version" ]; then
        stop "$BLOCKED" "This host has kraft-check $version, but roll.sh has $loop_version. Install the same version."
    fi
}

try_user() {
    if [ -n "$own_command" ]; then
        say "Not checked: the command in KAFKA_RESTART"
    elif [ "$(id -u)" != 0 ]; then
        stop "$BLOCKED" "Only root may restart the service $service. Run restart-node.sh with sudo."
    fi
}

node_responds() {
    fact responds | grep -Eqx "(.*/)?$node"
}

# The service of a node that is down can't be active.
try_service() {
    if [ -z "$own_command" ] && node_responds && ! systemctl is-active "$service" >/dev/null; then
        stop "$BLOCKED" "The service $service isn't active on this host. If Kafka has another name, add --service NAME."
    fi
}

# The gate is closed until the node has its turn, so only its judgement of the file counts.
dry_run() { # flags
    try_version
    try_user
    if [ ! -w "${file%/*}" ]; then
        stop "$BLOCKED" "Can't write to the directory of $file."
    fi
    ask_gate "$@" --installed-as "$file"
    try_service
    if [ "$code" = "$DONE" ]; then
        fact answer
    elif [ "$(fact file)" = fits ] && is_open_or_waiting; then
        show_changes
        fact also-not-tried 'Not checked: '
        fact stop-limit 'systemd kills Kafka if its stop takes longer than TimeoutStopSec, which is '
        fact stop-first "The script waits for the end of Kafka's process itself, because systemd doesn't for "
    else
        cat "$work/answer"
        exit "$BLOCKED"
    fi
    if [ -n "$loop_version" ]; then
        ask_loop
        tell_loop tried
    fi
}

is_open_or_waiting() {
    case $code in
    "$OPEN") ;;
    "$NOT_YET") fact answer ;;
    *) return 1 ;;
    esac
}

# Otherwise, roll.sh or sidecar.sh does the waiting.
runs_alone() {
    [ -z "$loop_version" ] && [ -z "$sidecar_service" ]
}

require_open_gate() { # flags
    if runs_alone; then
        ask_gate "$@" --wait
    else
        ask_gate "$@"
    fi
    case $code in
    "$OPEN") return ;;
    "$DONE")
        fact answer
        exit 0
        ;;
    "$NOT_YET" | "$UNKNOWN")
        # What can't be tried needs a person, who must see the whole answer.
        if [ -n "$loop_version" ] && ! fact problem | grep -qx not-tried; then
            stop "$TRY_AGAIN" "$(fact answer)"
        fi
        ;;
    esac
    cat "$work/answer"
    exit "$code"
}

# The gate only sees a process once it has locked its log directory, which takes some seconds.
refuse_new_process() {
    if [ -n "$own_command" ] || [ -n "$(fact pid)" ] || node_responds; then
        return
    fi
    if systemctl show --property=MainPID "$service" | grep -q '=[1-9]'; then
        stop "$TRY_AGAIN" "Not yet: the service $service is starting."
    fi
}

lock_node() {
    exec 9>"$file.lock"
    if ! flock -n 9; then
        stop "$TRY_AGAIN" "Another script is restarting this node."
    fi
}

cancel_alarm() {
    if [ -n "$alarm" ]; then
        kill -KILL "$alarm" 2>/dev/null || true
        wait "$alarm" 2>/dev/null || true
        alarm=
    fi
}

# Sets $reply. If the loop or its connection has ended, read fails.
ask_loop() {
    trap 'stop "$BLOCKED" "Not restarted: roll.sh is silent. The command must not buffer its output, as sed does."' ALRM
    sh -c "sleep $SILENCE_SECONDS_MAX && kill -ALRM $$" </dev/null >/dev/null 2>&1 9>&- &
    alarm=$!
    tell_loop "ready $file"
    reply=
    read -r reply || true
    cancel_alarm
    if [ -z "$reply" ]; then
        stop "$BLOCKED" "Not restarted: roll.sh doesn't reply. The command must pass on standard input, which ssh -n doesn't."
    fi
}

require_confirmation() {
    asked=$(date +%s)
    ask_loop
    if [ "$reply" != go ]; then
        stop "$TRY_AGAIN" "Not restarted, because roll.sh was cancelled."
    fi
    if [ $(($(date +%s) - asked)) -gt "$REPLY_SECONDS_MAX" ]; then
        stop "$TRY_AGAIN" "Not restarted, because the reply of roll.sh came too late."
    fi
}

# A zombie has no command line.
is_old_process_alive() {
    grep -qs . "/proc/$pid/cmdline"
}

await_old_process() { # seconds
    seconds=0
    while [ -n "$pid" ] && is_old_process_alive; do
        if [ "$seconds" -ge "$1" ]; then
            return 1
        fi
        seconds=$((seconds + 1))
        sleep 1
    done
}

# The stop of an init script can return at once. A new process would then fail on the lock of the old one.
stop_first() {
    unit=$(fact stop-first)
    if [ -z "$unit" ]; then
        return
    fi
    if [ -n "$sidecar_service" ]; then
        $sidecar_service stop || return
    elif [ "$(id -u)" = 0 ]; then
        systemctl stop "$unit" || return
    else
        sudo -n systemctl stop "$unit" || return
    fi
    if ! await_old_process "$SCRIPT_STOP_SECONDS_MAX"; then
        echo "$unit has stopped, but process $pid still runs. If that process ends later, start the service."
        return "$BLOCKED"
    fi
}

install_and_restart() {
    # From here on, the restart finishes. Kafka could inherit an ignored SIGTERM, so that signal gets an empty handler.
    trap '' HUP INT PIPE
    trap : TERM
    pid=$(fact pid)
    old_file=
    if ! cmp -s "$file" "$next_file"; then
        old_file=$file.before-${step%% *}
        if [ -z "$sidecar_service" ]; then
            old_file=$old_file-$(date -u +%Y%m%dT%H%M%S)
        fi
        # A link keeps the ACL and the label for SELinux. A file system without links has neither.
        ln -f "$file" "$old_file" 2>/dev/null || cp -p "$file" "$old_file"
        mv "$next_file" "$file"
    fi
    say "Restarting Kafka.${old_file:+ The old file is $old_file.}"
    began=$(date '+%F %T')
    status=0
    { stop_first && sh -c "$restart_command"; } </dev/null >"$work/output" 2>&1 9>&- || status=$?
    cat "$work/output" || true
    if [ "$status" != 0 ]; then
        stop_after_failure "$status"
    fi
    if ! await_old_process "$STOP_SECONDS_MAX"; then
        say "The restart command has returned 0, but process $pid still runs."
        stop_after_failure "$BLOCKED"
    fi
    if was_killed_since "$began"; then
        say "systemd has killed Kafka before it had stopped, so the node now recovers its logs." >&2
        stop "$BLOCKED" "Raise TimeoutStopSec on all hosts with systemctl edit $(fact service). It is $(fact stop-limit) here."
    fi
}

# The restart command also returns 0 if the new process exits. In a loop, roll.sh waits for the node instead.
await_new_process() { # flags
    trap 'exit 130' INT
    trap 'exit 143' TERM
    end=$(($(date +%s) + START_SECONDS_MAX))
    ask_gate "$@"
    while ! node_responds && [ "$code" != "$DONE" ]; do
        if [ "$(date +%s)" -lt "$end" ]; then
            sleep 2
            ask_gate "$@"
        elif [ -n "$(fact pid)" ]; then
            stop 0 "Kafka is running, but doesn't respond yet."
        else
            say "Kafka hasn't started, although the restart command has returned 0." >&2
            stop "$BLOCKED" "To find the cause, run: sudo kraft-check status --server-properties $file"
        fi
    done
}

# systemctl returns 0 after a kill, and the start resets the result of the unit. Only the journal shows it.
was_killed_since() { # time
    unit=$(fact service)
    if [ -z "$unit" ]; then
        return 1
    fi
    journalctl --sync 2>/dev/null || true
    journalctl --quiet --unit "$unit" --since "$1" | grep -Eq "Killing process $pid |stop-sigterm.* timed out. Killing"
}

# While the old process runs, the new file would take the step at the next crash, without any gate.
stop_after_failure() { # exit code
    if [ -n "$loop_version" ] && [ -n "$pid" ] && is_old_process_alive; then
        tell_loop "still runs"
    fi
    if [ -z "$old_file" ]; then
        stop "$1" "The restart command has failed. $file is unchanged."
    elif [ -z "$pid" ]; then
        stop "$1" "The restart command has failed, and the new file stays. If Kafka hasn't stopped, run: mv $old_file $file"
    elif is_old_process_alive; then
        mv "$old_file" "$file"
        stop "$1" "The restart command has failed before Kafka stopped, so the old file is back."
    else
        say "The restart command has failed after Kafka stopped, so the new file stays."
        stop "$1" "To find the cause, run: sudo kraft-check status --server-properties $file"
    fi
}

set_option() { # name, value
    case $1,$node in
    --service,*) service=$2 ;;
    --controller-service,controller/*) controller_service=$2 ;;
    --controller-file,controller/*) file=$2 ;;
    esac
}

prepare() {
    require_tools kraft-check realpath mktemp cmp
    own_command=${KAFKA_RESTART:-}
    if [ -n "$sidecar_service" ]; then
        own_command="$sidecar_service restart"
    fi
    if [ -z "$own_command" ]; then
        require_tools systemctl
    fi
    if [ -n "$loop_version" ]; then
        require_tools flock
    fi
    if [ ! -r "$file" ]; then
        stop "$BLOCKED" "Can't read $file. Check the path, and run restart-node.sh with sudo."
    fi
    # If the file is a link, its target is replaced.
    file=$(realpath "$file")
    next_file=$file.new-$$
    service=${controller_service:-$service}
    restart_command=${own_command:-"systemctl restart '$service'"}
    work=$(mktemp -d)
    alarm=
    trap 'cancel_alarm; rm -rf "$work" "$next_file"' EXIT
    trap 'exit 129' HUP
    trap 'exit 130' INT
    trap 'exit 141' PIPE
    trap 'exit 143' TERM
}

main() {
    if [ "${1:-}" = --help ] || [ "${1:-}" = -h ]; then
        usage
        exit
    fi
    step=${1:-}
    # ssh splits the step "upgrade 4.4" into two words.
    case ${2:-} in
    [0-9]*.[0-9]*)
        step="$1 $2"
        shift
        ;;
    esac
    if [ $# -lt 3 ]; then
        usage >&2
        exit "$USAGE"
    fi
    node=$2
    file=$3
    shift 3

    # Keeps the flags of the gate in "$@".
    service=kafka
    controller_service=
    loop_version=
    sidecar_service=
    is_dry_run=false
    option=
    for word; do
        shift
        if [ -n "$option" ]; then
            set_option "$option" "$word"
            option=
            continue
        fi
        case $word in
        --service | --controller-service | --controller-file) option=$word ;;
        --service=* | --controller-service=* | --controller-file=*) set_option "${word%%=*}" "${word#*=}" ;;
        --loop=*) loop_version=${word#*=} ;;
        --sidecar=*) sidecar_service=${word#*=} ;;
        --dry-run) is_dry_run=true ;;
        *) set -- "$@" "$word" ;;
        esac
    done
    if [ -n "$option" ]; then
        stop "$USAGE" "$option needs a value."
    fi

    prepare
    if [ "$is_dry_run" = true ]; then
        step=${step#dry-run:}
        dry_run "$@"
        return
    fi
    if [ "${step%%:*}" = dry-run ]; then
        stop "$USAGE" "\$FLAGS hasn't reached this host. Check the quotes in the command of roll.sh."
    fi
    if [ -n "$loop_version" ]; then
        lock_node
    fi
    require_open_gate "$@"
    if [ -n "$loop_version" ]; then
        refuse_new_process
    fi
    show_changes
    if [ -n "$loop_version" ]; then
        require_confirmation
    fi
    install_and_restart
    # With another command, Kafka can run in a container whose processes this host doesn't show.
    if runs_alone && { [ -n "$pid" ] || [ -z "$own_command" ]; }; then
        await_new_process "$@"
    fi
}

main "$@"
