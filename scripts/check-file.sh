#!/bin/sh
# Returns 0 if the result of a template may replace the file of the node on this host. It changes nothing.
set -eu

usage() {
    cat <<'END'
Usage: check-file.sh PHASE NODE FILE [--repair | --first-file] [FLAGS OF THE GATE]

Returns 0 if FILE may replace the properties file of NODE, and otherwise the exit code of the gate.

  PHASE          zookeeper, quorum-provisioned, brokers-in-migration, brokers-migrated or finalized
  --repair       accepts a correct file although no node may restart, as in an outage.
                 The file must keep the mode of the node
  --first-file   the same for a new node, whose directories are still empty
  --any-order    accepts the file for a new phase before the turn of the node.
                 Only for automation that restarts one node at a time

Example:
  check-file.sh brokers-migrated broker/2 /tmp/rendered --strict --installed-as /etc/kafka/server.properties
END
}

# Exit codes of kraft-check.
readonly BLOCKED=2 DONE=4 USAGE=64
readonly TOOL_MISSING=69

require_tools() { # names
    for tool; do
        if ! command -v "$tool" >/dev/null; then
            echo "check-file.sh needs $tool, which isn't in PATH." >&2
            exit "$TOOL_MISSING"
        fi
    done
}

# Sets $code and $answer.
ask_gate() { # gate, flags
    gate=$1
    shift
    code=0
    answer=$(kraft-check gate "$gate" "$node" "$@" --server-properties "$file") || code=$?
}

has_step() {
    [ "$phase" != zookeeper ] && [ "$phase" != quorum-provisioned ]
}

# A file for a new phase only passes in the turn of the node. Afterward, the file must keep the mode of the node, which
# refuses an old template.
check_before_restart() { # flags
    code=$DONE
    if has_step; then
        ask_gate "$phase" "$@"
    fi
    if [ "$code" = "$DONE" ]; then
        ask_gate restart "$@"
    fi
    printf '%s\n' "$answer"
    exit "$code"
}

# Only the judgement of the file counts, and not whether the node may restart.
check_without_restart() { # flags
    lines=$(mktemp)
    trap 'rm -f "$lines"' EXIT
    ask_gate restart "$@" --no-wait -o "lines=$lines"
    case $purpose,$(sed -n 's/^file //p' "$lines") in
    *,fits) echo "The file passes." ;;
    *,needs-peers) echo "The file passes, but this host can't reach every node that it names." ;;
    --first-file,needs-format) echo "The file passes. Its log directories are still empty." ;;
    *)
        printf '%s\n' "$answer"
        exit "$BLOCKED"
        ;;
    esac
    sed -n 's/^checked \(.*\)/Checked: \1./p; s/^warning /Warning: /p' "$lines"
    echo "That doesn't allow a restart. kraft-check status shows what to do next."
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
    phase=$1
    node=$2
    file=$3
    shift 3

    # Keeps the flags of the gate in "$@".
    purpose=
    for word; do
        shift
        case $word in
        --repair | --first-file) purpose=$word ;;
        *) set -- "$@" "$word" ;;
        esac
    done

    require_tools kraft-check mktemp
    if [ -n "$purpose" ]; then
        check_without_restart "$@"
    else
        check_before_restart "$@"
    fi
}

main "$@"
