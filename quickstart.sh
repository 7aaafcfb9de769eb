#!/bin/sh
# Builds and installs kraft-check, then checks the stages of a simulated migration.
set -eu
cd "$(dirname "$0")"

require() { # program, message
    command -v "$1" >/dev/null || {
        echo "$2" >&2
        exit 1
    }
}
require cargo "Rust is missing: install it from https://rustup.rs and open a new shell."
require cc "A C compiler is missing: install gcc or clang."

cargo install --locked --path .
echo
# This reuses the build, and works even if Cargo's bin directory isn't on the PATH.
exec cargo run --quiet --locked --release -- rehearse --brokers 3
