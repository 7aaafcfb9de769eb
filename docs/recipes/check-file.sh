#!/bin/sh
# Returns 0 if the result of a template may replace the file of the node on this host. See ../templates.md.
#
#   check-file.sh brokers-migrated broker/2 /tmp/rendered.properties --cluster production
set -eu
if [ $# -lt 3 ]; then
    echo "Usage: check-file.sh PHASE NODE FILE [FLAGS OF THE GATE]" >&2
    exit 64
fi
phase=$1 node=$2 file=$3
shift 3
if [ "$phase" != zookeeper ] && [ "$phase" != quorum-provisioned ]; then
    code=0
    answer=$(kraft-check gate "$phase" "$node" "$@" --server-properties "$file") || code=$?
    if [ "$code" != 4 ]; then
        printf '%s\n' "$answer"
        exit "$code"
    fi
fi
# No step is due, so the file must keep the mode of the node. That refuses an old template.
exec kraft-check gate restart "$node" "$@" --server-properties "$file"
