#!/bin/sh
# Takes one node through the migration. Run it every minute on every host: README.md has the lines for cron. Each node
# restarts in its turn, because it asks the cluster first. Every run prints why it stopped. Needs flock and jq.
# Don't use it if Ansible, Chef or Puppet owns the file: their next run would undo the step. See ../templates.md.
#
#   sidecar.sh broker/1 /etc/kafka/server.properties 'service kafka' --cluster production
set -eu
node=$1 service=$3 folder=$(dirname "$2") file=$(realpath "$2")
shift 3
stop() {
    echo "$node: $2"
    exit "$1"
}

# One line for all hosts would restart them at the same time. Ids that Kafka generated are only in its data directory.
data=$(sed -nE 's/^[[:space:]]*log\.dirs?[[:space:]]*[=:][[:space:]]*([^,]*[^,[:space:]]).*/\1/p' "$file" | tail -n 1)
id=$(sed -nE 's/^[[:space:]]*(broker|node)\.id[[:space:]]*[=:][[:space:]]*([0-9]+)[[:space:]]*$/\2/p' \
    "$file" "$data/meta.properties" 2>/dev/null | sort -u)
[ "$id" = "${node#*/}" ] || stop 78 "$file isn't the file of this node. Its id is: ${id:-unknown}"

exec 9>"$file.lock"
flock -n 9 || stop 0 "The previous run hasn't finished."
[ ! -e "$folder/HOLD" ] || stop 0 "$folder/HOLD exists. To continue, delete it."

# A node that is down blocks all others. It is started once, and again only after it has responded.
if ! $service status >/dev/null 2>&1 9>&-; then
    [ ! -e "$file.started" ] || stop 1 "Kafka is still down. Read its log, correct the cause, and start Kafka to continue."
    touch "$file.started"
    echo "$node: Starting Kafka, because it is down."
    $service start 9>&-
elif [ -e "$file.done" ]; then
    rm -f "$file.started"
fi

# Further probes would load the cluster during the soak period, and the next step would undo a rollback.
finished="Done. To take this node through the migration again, delete $file.done."
[ ! -e "$file.done" ] || stop 0 "$finished"

# A wrong password in every minute would lock the account.
[ ! -e "$file.rejected" ] || stop 77 "The login was rejected. Correct it, and delete $file.rejected."

ask() { # arguments of gate
    code=0
    report=$(kraft-check gate "$@" -o json) || code=$?
    answer=$(printf '%s' "$report" | jq -r '.summary // .error.message')
    is_rejected=$(printf '%s' "$report" | jq --argjson code "$code" 'any(.problems[]?;
        .id == "node-login-works" or $code == 77 and (.id == "sasl-failed" or .id == "no-ticket"))')
    [ "$is_rejected" != true ] || touch "$file.rejected"
}

case $node in
broker/*) stages='brokers-in-migration brokers-migrated' ;;
*) stages=finalized ;;
esac

# A controller uses its login for the brokers only after the last broker has restarted.
if [ "$stages" = finalized ] && [ ! -e "$file.tried" ] && grep -q '^[^#!]*zookeeper\.metadata\.migration\.enable' "$file"; then
    ask quorum-provisioned "$node" "$@" --server-properties "$file"
    [ "$code" = 0 ] || [ "$code" = 4 ] || stop "$code" "$answer"
    touch "$file.tried"
    echo "$node: Its file has been tried, so the brokers can begin."
fi

for stage in $stages; do
    ask "$stage" "$node" "$@"
    responds=$(printf '%s' "$report" | jq --arg node "$node" 'any(.nodes[]?; .node == $node and .reachable)')
    [ "$responds" != true ] || rm -f "$file.started"
    if [ "$code" = 4 ]; then # done
        rm -f "$file.$stage"
        continue
    fi
    if [ "$stage" = finalized ] && [ ! -e "$folder/FINALIZE" ]; then
        [ "$code" != 0 ] || answer="$answer This can't be undone. To allow it, create $folder/FINALIZE."
        stop 0 "$answer"
    fi
    # Trying the file takes a whole probe, so a node that waits for its turn doesn't. The file can also cure a blocked gate.
    if { [ "$code" = 0 ] || [ "$code" = 2 ]; } && [ ! -e "$file.$stage" ]; then
        ask "$stage" "$node" "$@" --server-properties "$file" -o "properties=$file.new"
    fi
    [ "$code" = 0 ] || stop "$code" "$answer" # 1 and 3: the next run asks again
    [ ! -e "$file.$stage" ] ||
        stop 1 "The last restart had no effect. Make sure that Kafka uses $file. To try again, delete $file.$stage."

    echo "$node: $answer"
    printf '%s' "$report" | jq -r --arg node "$node" '.not_tried[] | "\($node): Not tried: \(.)."'
    cp -p "$file" "$file.before-$stage"
    mv "$file.new" "$file"
    code=0
    $service restart 9>&- || code=$?
    touch "$file.started" "$file.$stage"
    [ "$code" = 0 ] || stop "$code" "Kafka doesn't start. Read its log, correct the cause, and start Kafka to continue."
    # The lock is kept, so a longer wait would delay the start of a broker that has crashed.
    timeout 60 kraft-check stage "$stage" "$node" --wait "$@" --quiet ||
        stop $? "Kafka was restarted for $stage, but isn't ready yet. The next run checks again."
    rm -f "$file.started" "$file.$stage"
    answer="Restarted for $stage."
done
echo "$node: $answer"
touch "$file.done"
stop 0 "$finished"
