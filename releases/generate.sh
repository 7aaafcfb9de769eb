#!/bin/sh
# Writes src/kafka/releases/data.rs: what changed from release to release, by the classes of each release.
#
#   sh releases/generate.sh
set -eu
cd "$(dirname "$0")/.."

# The oldest release that can be upgraded, the newest one of Kafka 2, then the newest patch release of each target.
set -- 2.0.1 2.8.2 3.9.2 4.0.2 4.1.2 4.2.1 4.3.1 4.4.0

sh tests/jars.sh "$@"
cache=${KRAFT_CHECK_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kraft-check}
data=src/kafka/releases/data.rs
java releases/Releases.java table "$cache" "$@" >"$data.new"
mv "$data.new" "$data"
git --no-pager diff --stat "$data"
