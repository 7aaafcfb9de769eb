#!/bin/sh
# Measures kraft-check and updates the tables in docs/performance.md. No test checks them, so review the diff.
#
#   sh tests/figures/run.sh              updates all tables, and keeps the text around them
#   sh tests/figures/run.sh 10,100       the same with 10 and 100 brokers
#   sh tests/figures/run.sh real         updates only the tables of real Kafka
#   sh tests/figures/run.sh growth       updates only the table of all commands at ten times the size
#   sh tests/figures/run.sh kcat         updates only the tables of a million partitions and of long metrics pages
#   sh tests/figures/run.sh rounds       updates only the table of --at-once
#   sh tests/figures/run.sh large        updates only the tables of the large real cluster
#   sh tests/figures/run.sh next-file    updates only the tables of --server-properties
#   sh tests/figures/run.sh round-trips  updates only the table of round trips
#   sh tests/figures/run.sh smoke        tests the measurement with a debug build and 10 brokers; updates nothing
#
# KRAFT_CHECK_TEST_BINARY names a static binary that is already built, such as that of a release.
set -eu
cd "$(dirname "$0")/../.."

sizes=${1:-10,100,200,1000,2000}
target=${CARGO_TARGET_DIR:-$(pwd)/target}
export CARGO_TARGET_DIR="$target"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

if [ "$sizes" = smoke ]; then
    cargo build --quiet --locked --package kraft-check --package kraft-check-figures
    "$target/debug/kraft-check-figures" "$target/debug/kraft-check" "$scratch" smoke
    exit
fi

for tool in java mvn musl-gcc kcat nft; do
    command -v "$tool" >/dev/null || {
        echo "$tool is missing. Install it with: sh tests/install.sh packages" >&2
        exit 1
    }
done
musl=$(uname -m)-unknown-linux-musl
rustup target list --installed | grep -qx "$musl" || {
    echo "The Rust target $musl is missing. Install it with: sh tests/install.sh packages" >&2
    exit 1
}
# Each simulated node needs two sockets, and each connection another one.
# shellcheck disable=SC3045 # dash and bash support -n and -H
ulimit -n 8192 2>/dev/null || {
    echo "2,000 nodes need 8,192 open files, but the limit is $(ulimit -Hn). Raise the limit." >&2
    exit 1
}

echo "building; this takes several minutes" >&2
if [ -z "${KRAFT_CHECK_TEST_BINARY:-}" ]; then
    cargo build --quiet --locked --profile dist --target "$musl"
    export KRAFT_CHECK_TEST_BINARY="$target/$musl/dist/kraft-check"
fi
cargo build --quiet --locked --release --package kraft-check-figures
case $sizes in
[0-9]* | real | large) cargo build --quiet --locked --test real_kafka ;;
esac

"$target/release/kraft-check-figures" "$KRAFT_CHECK_TEST_BINARY" "$scratch" "$sizes"
