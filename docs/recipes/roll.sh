#!/bin/sh
# Runs COMMAND for one node after the other, in the order of the gate. Run it again to continue after an interruption.
# COMMAND gets the variables STEP, NODE and HOST, and must not return before Kafka has stopped. See ../loop.md.
#
#   roll.sh restart 'ssh "$HOST" sudo systemctl restart kafka' --cluster production
# shellcheck disable=SC2086 # a step can have two words, such as upgrade 4.4
set -euf
stop() { echo "$2" >&2 && exit "$1"; }
[ $# -ge 2 ] || stop 64 "Usage: roll.sh STEP COMMAND [FLAGS OF THE GATE]"
export STEP="$1" && command=$2 state=${ROLL_STATE:-.roll-${1%% *}} idle=0 && shift 2
# The directory can have other files. A run creates the file restarted first, and then these.
own_files="answer json next"
[ "$STEP" != restart ] || own_files="$own_files new start"
if [ -e "$state/restarted" ]; then
    echo "Continuing the run in $state, once its commands have ended."
else
    for name in $own_files; do
        [ ! -e "$state/$name" ] || stop 64 "The loop would overwrite $state/$name. Set ROLL_STATE to another directory."
    done
fi
mkdir -p "$state" && exec 9>>"$state/restarted" && flock 9 || exit
if [ "$STEP" = restart ]; then
    if [ ! -e "$state/start" ]; then
        kraft-check gate restart "$@" --wait -o next --snapshot "$state/new" >/dev/null && mv "$state/new" "$state/start" || exit
    fi
    set -- "$@" --restarted-since "$state/start"
fi
while kraft-check gate $STEP "$@" --wait -o "next=$state/next" -o "json=$state/json" >"$state/answer" || ! code=$?; do
    ! grep -q '"no-soak-period"' "$state/json" || stop 2 "Finalizing can't be undone. Add --since FILE --soak 72h, or --soak 0."
    if again=$(grep -Fxf "$state/restarted" "$state/next"); then # The old process might not have stopped yet.
        [ $((idle += 1)) -gt "${ROLL_RETRIES:-30}" ] || { sleep 1 && continue; }
        : >"$state/restarted" && stop 2 "The restart had no effect: $again. Check the command and the file of the node."
    fi
    idle=0 && sed -n '/^Warning/p' "$state/answer" && sed 's/^/Restarting /' "$state/next"
    while read -r node host; do
        (NODE=$node HOST=$host sh -c "$command" sh "$node" "$host" 9>&- && echo $node $host >&9) </dev/null &
    done <"$state/next" && wait
    ! failed=$(grep -Fxvf "$state/restarted" "$state/next") || stop 2 "The command failed: $failed."
done
: >"$state/restarted" && cat "$state/answer" && [ "$code" = 4 ] || exit "$code"
[ "$STEP" = rollback ] || kraft-check gate $STEP "$@" --wait --health >/dev/null || [ $? = 4 ] || stop 1 "The cluster isn't healthy yet."
for name in $own_files restarted; do
    rm -f -- "$state/$name"
done
# This fails if the directory has other files.
rmdir -- "$state" 2>/dev/null || true
