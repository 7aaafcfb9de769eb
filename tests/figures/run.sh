#!/bin/sh
# Measures kraft-check and updates the tables in docs/performance.md and in README.md. Takes about 20 minutes.
#
#   sh tests/figures/run.sh              updates all tables, and keeps the text around them
#   sh tests/figures/run.sh 10,100       the same with 10 and 100 nodes
#   sh tests/figures/run.sh smoke        tests the measurement with a debug build and 10 nodes; updates nothing
set -eu
cd "$(dirname "$0")/../.."

# The commit that the tables compare with.
last_release=df185d0
sizes=${1:-10,100,200,1000,2000}
target=$(pwd)/target
[ -z "${CARGO_TARGET_DIR:-}" ] || target=$CARGO_TARGET_DIR
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

build() { # TARGET-DIR CARGO-BUILD-ARGS...
    folder=$1
    shift
    CARGO_TARGET_DIR=$folder cargo build --quiet --locked "$@"
}

if [ "$sizes" = smoke ]; then
    build "$target"
    build "$target" --manifest-path tests/figures/Cargo.toml
    program=$target/debug/kraft-check
    "$target/debug/kraft-check-figures" "$program" "$program" "$program" "$scratch" smoke
    exit
fi

for tool in valgrind callgrind_annotate java mvn musl-gcc kcat; do
    command -v "$tool" >/dev/null || {
        echo "$tool is missing. Install it with: sh tests/install.sh release" >&2
        exit 1
    }
done
musl=$(uname -m)-unknown-linux-musl
rustup target list --installed | grep -qx "$musl" || {
    echo "The Rust target $musl is missing. Install it with: sh tests/install.sh release" >&2
    exit 1
}
# Each simulated node needs two sockets, and each connection another one.
# shellcheck disable=SC3045 # dash and bash support -n and -H
ulimit -n 8192 2>/dev/null || {
    echo "2,000 nodes need 8,192 open files, but the limit is $(ulimit -Hn). Raise the limit." >&2
    exit 1
}

echo "building; this takes several minutes" >&2
released=$target/kraft-check-$last_release
if [ ! -x "$released" ]; then
    mkdir "$scratch/released"
    git archive "$last_release" | tar -x -C "$scratch/released"
    (cd "$scratch/released" && build target --release --target "$musl")
    install -D "$scratch/released/target/$musl/release/kraft-check" "$released"
fi
# With symbols, for the table of functions.
CARGO_PROFILE_DIST_STRIP=false build "$target/named" --profile dist --target "$musl"
named=$target/named/$musl/dist/kraft-check
strip -o "$scratch/kraft-check" "$named"
build "$target" --profile dist --manifest-path tests/figures/Cargo.toml
build "$target" --test real_kafka

"$target/dist/kraft-check-figures" "$scratch/kraft-check" "$named" "$released" "$scratch" "$sizes"
