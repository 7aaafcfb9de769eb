#!/bin/sh
# Builds the packages for x86_64 twice, into dist/ and from a clone in another folder, and compares them.
set -eu
cd "$(dirname "$0")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git clone --quiet . "$work/clone"
# Before the two builds start, because rustup can't install a target from two processes.
rustup --quiet target add x86_64-unknown-linux-musl
# Most of a build uses only one core, so both run at the same time.
sh packaging/build.sh x86_64 &
first=$!
code=0
(
    # Neither the folder for the build nor the mode of new files may matter.
    unset CARGO_TARGET_DIR
    umask 077
    sh "$work/clone/packaging/build.sh" x86_64
) || code=$?
wait "$first"
[ "$code" = 0 ] || exit "$code"
cd dist
sha256sum --check "$work/clone/dist/SHA256SUMS" || {
    echo "The same commit results in different packages. The clone lacks changes that aren't committed." >&2
    exit 1
}
