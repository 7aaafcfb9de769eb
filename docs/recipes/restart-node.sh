#!/bin/sh
# Writes and tries the next file of the node on this host, keeps the old file, and restarts Kafka. See ../loop.md.
# Don't use it if Ansible, Chef or Puppet owns the file: their next run would undo the step. See ../templates.md.
#
#   restart-node.sh brokers-migrated broker/2 /etc/kafka/server.properties --cluster production
set -euf
if [ $# -lt 3 ]; then
    echo "Usage: restart-node.sh STEP NODE FILE [FLAGS OF THE GATE]" >&2
    exit 64
fi
step=$1 node=$2 file=$(realpath "$3") code=0
shift 3
# shellcheck disable=SC2086 # a step can have two words, such as upgrade 4.4
kraft-check gate $step "$node" "$@" --wait --server-properties "$file" -o "properties=$file.new" || code=$?
[ "$code" != 4 ] || exit 0
[ "$code" = 0 ] || exit "$code"
cmp -s "$file" "$file.new" || cp -p "$file" "$file.before-${step%% *}-$(date -u +%Y%m%dT%H%M%S)"
mv "$file.new" "$file"
exec sh -c "${KAFKA_RESTART:-systemctl restart kafka}"
