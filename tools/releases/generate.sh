#!/bin/sh
# Writes two files in src/kafka/releases from the classes of each release. data.rs has what changed from release to
# release, and limits.rs the values that each release accepts.
#
#   sh tools/releases/generate.sh
set -eu
cd "$(dirname "$0")/../.."

# The oldest release that can be upgraded, the newest one of Kafka 2, then the newest patch release of each target.
set -- 2.0.1 2.8.2 3.9.2 4.0.2 4.1.2 4.2.1 4.3.1 4.4.0

sh tests/jars.sh "$@"
cache=${KRAFT_CHECK_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kraft-check}
data=src/kafka/releases/data.rs
java tools/releases/Releases.java table "$cache" "$@" >"$data.new"
mv "$data.new" "$data"
# Older releases get the limits of Kafka 3.9.
shift 2
limits=src/kafka/releases/limits.rs
java tools/releases/Releases.java limits "$cache" "$@" >"$limits.new"
mv "$limits.new" "$limits"
git --no-pager diff --stat "$data" "$limits"
