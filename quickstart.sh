#!/bin/sh
# Builds and installs kraft-check, then asks a simulated cluster three questions.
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

# Prints the first two paragraphs of the answer. With -v, these are the verdict and its table.
ask() { # what has happened, expected exit code, arguments of rehearse
    printf '\n# %s\n' "$1"
    expected=$2
    shift 2
    echo "\$ kraft-check rehearse --brokers 3 $*"
    code=0
    # This reuses the build, and works even if Cargo's bin directory isn't on the PATH.
    answer=$(cargo run --quiet --locked --release -- rehearse --brokers 3 "$@") || code=$?
    printf '%s\n' "$answer" | awk '$0 == "" && ++paragraphs == 2 { exit } { print }'
    echo "Exit code: $code"
    [ "$code" = "$expected" ]
}

cargo install --locked --path .

ask "Two of three brokers have restarted in migration mode. Is the stage complete?" 1 \
    --hold broker-2-in-migration-mode stage brokers-in-migration -v
ask "Broker 1 fails. May the restarts continue?" 1 \
    --hold broker-2-in-migration-mode --fault 1=down gate brokers-in-migration
ask "Broker 1 is back, broker 3 has restarted, and Kafka has migrated the metadata." 0 \
    --hold metadata-copied stage brokers-in-migration -v

printf '\nTo ask your own cluster, run: kraft-check plan -b HOST:9092\n'
