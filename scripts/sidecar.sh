#!/bin/sh
# Takes one node through the migration. cron runs it every minute on every host, and every run prints why it stopped.
#
# Read main at the end first. The script keeps its state in empty files next to the properties file:
#
#   FILE.started    Kafka was started, and hasn't responded since
#   FILE.STAGE      Kafka was restarted for this stage, and hasn't completed it since
#   FILE.tried      the connections of a controller have been tried
#   FILE.rejected   a login was rejected
#   FILE.done       the node has taken its last step
#
# restart-node.sh replaces the file and restarts Kafka.
set -eu

usage() {
    cat <<'END'
Usage: sidecar.sh NODE FILE SERVICE [FLAGS OF THE GATE]

Restarts NODE with its next properties file if the gate says that it is next. That needs restart-node.sh.
If Kafka is down, starts it once, unless the gate knows a reason against that.
Don't use it if Ansible, Chef or Puppet owns FILE, because their next run would undo the step.

  SERVICE   a command that takes status, start, stop or restart as its last argument

Two files in the directory of FILE control the script:

  HOLD       the script does nothing
  FINALIZE   the script may finalize the migration, which can't be undone

Example:
  sidecar.sh broker/1 /etc/kafka/server.properties 'service kafka' --cluster production
END
}

# Exit codes of kraft-check.
readonly OPEN=0 NOT_YET=1 BLOCKED=2 DONE=4 USAGE=64 DENIED=77 CONFIG=78
readonly TOOL_MISSING=69

say() { # text
    printf '%s: %s\n' "$node" "$1"
}

stop() { # exit code, text
    say "$2"
    exit "$1"
}

require_tools() { # names
    for tool; do
        if ! command -v "$tool" >/dev/null; then
            stop "$TOOL_MISSING" "sidecar.sh needs $tool, which isn't in PATH."
        fi
    done
}

# Kafka must not inherit the lock.
run_service() { # status or start
    $service "$1" 9>&-
}

# Prints the values of the settings whose name matches the pattern.
values_of() { # pattern, file
    if [ -e "$2" ]; then
        sed -nE "s/[[:space:]]*$//; s/^[[:space:]]*$1[[:space:]]*[=:][[:space:]]*//p" "$2"
    fi
}

# The same line in cron on all hosts would restart them at the same time. The gate also refuses the file of another
# node, but this check comes before the script starts Kafka, and must work without a cluster.
require_own_file() {
    data=$(values_of 'log\.dirs?' "$file" | tail -n 1 | sed 's/[[:space:]]*,.*//')
    # An id that Kafka has generated is only in its data directory.
    id=$(for source in "$file" "$data/meta.properties"; do
        values_of '(broker|node)\.id' "$source"
    done | grep -Ex '[0-9]+' | sort -u)
    if [ "$id" != "${node#*/}" ]; then
        stop "$CONFIG" "$file isn't the file of this node. Its id is: ${id:-unknown}"
    fi
}

lock_node() {
    exec 9>"$file.lock"
    if ! flock -n 9; then
        stop 0 "The previous run hasn't finished."
    fi
}

# A node that is down blocks all others. It is started once, and again only after it has responded.
start_kafka_if_down() { # flags
    if run_service status >/dev/null 2>&1; then
        if [ -e "$file.done" ]; then
            rm -f "$file.started"
        fi
        return
    fi
    if [ -e "$file.started" ]; then
        stop "$NOT_YET" "Kafka is still down. $how_to_continue"
    fi
    require_consent_to_start "$@"
    touch "$file.started"
    say "Starting Kafka, because it is down."
    run_service start
}

require_consent_to_start() { # flags
    require_working_login
    if may_continue_finalizing "$@"; then
        return
    fi
    ask_gate restart "$@" --server-properties "$file"
    stop_if_start_needs_help
    if [ "$(fact start)" != allowed ]; then
        say "Kafka is down, and stays down for now."
        say_facts answer ''
        say_facts advice 'Next: '
        exit "$code"
    fi
    # While the other nodes are down, only ZooKeeper shows a rollback, and only the file has its address.
    address=$(values_of 'zookeeper\.connect' "$file" | tail -n 1 | grep -v '[$\]' || true)
    if [ "$code" != "$OPEN" ] && [ -n "$address" ] && ! fact own-flag | grep -Fqx -e --zookeeper; then
        ask_gate restart "$@" --server-properties "$file" --zookeeper "$address"
        stop_if_start_needs_help
    fi
}

stop_if_start_needs_help() {
    case $(fact start) in
    needs-zookeeper) stop "$NOT_YET" "Kafka is down, and can't start before ZooKeeper does." ;;
    needs-person)
        say "Kafka is down, and stays down, because the controllers might have outdated metadata, as after a rollback."
        stop "$BLOCKED" "Next: Run kraft-check status, and only start Kafka here if it says so."
        ;;
    esac
}

# After a failed start, a controller has the file that finalizes the migration. gate restart would refuse that file.
may_continue_finalizing() { # flags
    if [ ! -e "$file.finalized" ] || [ ! -e "$directory/FINALIZE" ]; then
        return 1
    fi
    ask_gate finalized "$@" --server-properties "$file"
    [ "$code" = "$OPEN" ]
}

# Sets $code, and keeps the answer for fact.
ask_gate() { # gate, flags
    gate=$1
    shift
    code=0
    lines=$(kraft-check gate "$gate" "$node" "$@" -o lines) || code=$?
    remember_rejected_login
}

# Prints the values with this key in the latest answer.
fact() { # key
    printf '%s\n' "$lines" | sed -n "s/^$1 //p"
}

say_facts() { # key, prefix
    fact "$1" | while read -r value; do
        say "$2$value"
    done
}

remember_rejected_login() {
    problems='node-login-works'
    if [ "$code" = "$DENIED" ]; then
        problems="$problems|sasl-failed|no-ticket"
    fi
    if fact problem | grep -Eqx "$problems"; then
        touch "$file.rejected"
    fi
}

# A wrong password in every minute would lock the account.
require_working_login() {
    if [ -e "$file.rejected" ]; then
        stop "$DENIED" "The login was rejected. Correct it, and delete $file.rejected."
    fi
}

# A controller uses its login for the brokers only after the last broker has restarted.
try_controller_once() { # flags
    if [ -e "$file.tried" ] || [ -z "$(values_of 'zookeeper\.metadata\.migration\.enable' "$file")" ]; then
        return
    fi
    ask_gate quorum-provisioned "$@" --server-properties "$file"
    if [ "$code" != "$OPEN" ] && [ "$code" != "$DONE" ]; then
        stop "$code" "$(fact answer)"
    fi
    touch "$file.tried"
    say "Its file has been checked, so the brokers can begin."
}

require_consent_to_finalize() {
    if [ -e "$directory/FINALIZE" ]; then
        return
    fi
    if [ "$code" = "$OPEN" ]; then
        stop 0 "$(fact answer) This can't be undone. To allow it, create $directory/FINALIZE."
    fi
    stop 0 "$(fact answer)"
}

stop_with_answer() {
    if [ "$code" = "$BLOCKED" ] || fact problem | grep -qx not-tried; then
        say_facts answer ''
        stop "$code" "Next: $(fact advice)"
    fi
    stop "$code" "$(fact answer)"
}

# Trying the file takes a whole probe, so a node that waits for its turn doesn't. The file can cure a blocked gate.
require_turn() {
    if [ -e "$file.$stage" ] && [ "$code" = "$OPEN" ]; then
        stop "$NOT_YET" "The last restart had no effect. Make sure that Kafka uses $file. To try again, delete $file.$stage."
    fi
    if [ -e "$file.$stage" ] || { [ "$code" != "$OPEN" ] && [ "$code" != "$BLOCKED" ]; }; then
        stop_with_answer
    fi
}

say_output() {
    printf '%s\n' "$output" | while IFS= read -r line; do
        say "$line"
    done
}

restart_node() { # flags
    script=$(dirname "$(realpath "$0")")/restart-node.sh
    if [ ! -x "$script" ]; then
        script=restart-node.sh
        require_tools "$script"
    fi
    code=0
    : >"$file.answer"
    output=$("$script" "$stage" "$node" "$file" "--sidecar=$service" "$@" -o "lines=$file.answer" 2>&1) || code=$?
    lines=$(cat "$file.answer")
    rm "$file.answer"
    remember_rejected_login
    if [ -z "$lines" ]; then
        stop "$code" "$output"
    elif ! printf '%s\n' "$output" | grep -q '^Restarting Kafka'; then
        stop_with_answer
    fi
    touch "$file.started" "$file.$stage"
    say_facts answer ''
    say_output
    if [ "$code" = 0 ]; then
        return
    elif run_service status >/dev/null 2>&1; then
        stop "$code" "To try the restart again, delete $file.$stage."
    fi
    stop "$code" "Kafka doesn't start. $how_to_continue"
}

# The lock is kept, so a longer wait would delay the start of a broker that has crashed.
await_stage() { # flags
    status=0
    timeout 60 kraft-check stage "$stage" "$node" --wait "$@" --quiet || status=$?
    if [ "$status" != 0 ]; then
        stop "$status" "Kafka was restarted for $stage, but isn't ready yet. The next run checks again."
    fi
    rm -f "$file.started" "$file.$stage"
    say "Restarted for $stage."
}

# Only returns if the node has completed the stage.
take_stage() { # stage, flags
    stage=$1
    shift
    ask_gate "$stage" "$@"
    if fact responds | grep -Fqx "$node"; then
        rm -f "$file.started"
    fi
    if [ "$code" = "$DONE" ]; then
        rm -f "$file.$stage"
        return
    fi
    if [ "$stage" = finalized ]; then
        require_consent_to_finalize
    fi
    require_turn
    restart_node "$@"
    await_stage "$@"
}

# cron starts the script on all hosts in the same second, and each gate reads the metadata log from one controller.
spread_hosts() {
    sleep $((${node#*/} / 5 % 30)) 9>&-
}

main() {
    if [ "${1:-}" = --help ] || [ "${1:-}" = -h ]; then
        usage
        exit
    fi
    if [ $# -lt 3 ]; then
        usage >&2
        exit "$USAGE"
    fi
    node=$1
    require_tools kraft-check flock realpath timeout
    directory=$(dirname "$2")
    file=$(realpath "$2")
    service=$3
    shift 3
    how_to_continue="Find the cause with kraft-check status --server-properties $file. To start Kafka again, run: rm $file.started"
    finished="Done. To take this node through the migration again, delete $file.done."

    require_own_file
    lock_node
    if [ -e "$directory/HOLD" ]; then
        stop 0 "$directory/HOLD exists. To continue, delete it."
    fi
    start_kafka_if_down "$@"
    # Further probes would load the cluster during the soak period, and the next step would undo a rollback.
    if [ -e "$file.done" ]; then
        stop 0 "$finished"
    fi
    require_working_login
    spread_hosts

    case $node in
    broker/*)
        take_stage brokers-in-migration "$@"
        take_stage brokers-migrated "$@"
        ;;
    *)
        try_controller_once "$@"
        take_stage finalized "$@"
        ;;
    esac
    touch "$file.done"
    stop 0 "$finished"
}

main "$@"
