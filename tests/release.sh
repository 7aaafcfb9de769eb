#!/bin/sh
# Runs the slices of tests/slices.txt, and remembers on which commit each one has passed. `sh tests/run.sh release`
# starts it.
#
#   sh tests/release.sh            the slices that a release needs, those that have failed for this version, and the
#                                  full tier for this commit. What has passed doesn't run again
#   sh tests/release.sh NAME...    these slices, even if they have passed. After a repair, name those that it touches
#
# The random tests come first, because they are the most likely to need a change of the binary. The slices with real
# Kafka mostly wait, so several of them run at the same time. KRAFT_CHECK_TEST_BINARY names a binary that is built.
set -eu
cd "$(dirname "$0")/.."

# Two cores carry three clusters.
clusters=$(($(nproc) * 3 / 2))
target=${CARGO_TARGET_DIR:-$PWD/target}

# Prints a column of the selected lines of the table, each value once.
column() { # number, pattern that the line matches, pattern that it doesn't match
    awk -v column="$1" -v with="$2" -v without="$3" -v selected=" $selected " '
        /^[a-z]/ && index(selected, " " $1 " ") && $0 ~ with && $0 !~ without && !seen[$column]++ { print $column }
    ' tests/slices.txt
}

build_binary() {
    sh tests/install.sh packages
    sh packaging/build.sh "$(uname -m)"
    KRAFT_CHECK_TEST_BINARY=$target/$(uname -m)-unknown-linux-musl/dist/kraft-check
}

# Later builds can't replace the copy.
keep_binary() {
    install -D "$KRAFT_CHECK_TEST_BINARY" "$results/kraft-check"
    export KRAFT_CHECK_TEST_BINARY="$results/kraft-check"
}

passed_on() { # name
    cat "$results/$1.passed" 2>/dev/null || true
}

failed_slices() {
    for name in $(sh tests/run.sh slices); do
        if [ -e "$results/$name.log" ] && [ ! -e "$results/$name.passed" ]; then
            echo "$name"
        fi
    done
}

# Deletes the results that don't count any more.
forget_results() { # the slices that were named
    # New advisories appear every day, and a waiver only counts for one run.
    for name in "$@" advisories; do
        rm -f "$results/$name.passed"
    done
    if [ "$(passed_on full)" != "$(git rev-parse --short HEAD)" ] || ! git diff --quiet HEAD; then
        rm -f "$results/full.passed"
    fi
}

run_once() { # name, arguments of tests/run.sh
    name=$1
    shift
    if [ -e "$results/$name.passed" ]; then
        return
    fi
    echo "$(date +%T) $name"
    if sh tests/run.sh "$@" >"$results/$name.log" 2>&1; then
        echo "$commit" >"$results/$name.passed"
    else
        echo "$(date +%T) $name has failed: $results/$name.log"
        return 1
    fi
}

# Runs the slices on standard input, and fails at the end if one of them has failed.
run_slices() { # how many at the same time
    xargs -r -n 1 -P "$1" sh tests/release.sh --slice "$results" "$commit"
}

# Fails unless everything has passed.
summarize() {
    printf '\n== Results in %s\n' "$results"
    code=0
    for name in $selected $tiers; do
        if [ -e "$results/$name.passed" ]; then
            printf '%-20s passed on %s\n' "$name" "$(passed_on "$name")"
        else
            printf '%-20s NOT PASSED\n' "$name"
            code=1
        fi
    done
    if [ -e "$results/advisories.log" ]; then
        sed -n '/^Advisories: /p' "$results/advisories.log"
    fi
    exit "$code"
}

if [ "${1:-}" = --slice ]; then
    results=$2
    commit=$3
    run_once "$4" release "$4"
    exit
fi

version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -n 1)
results=$target/release-results/$version
commit=$(git describe --always --dirty --exclude '*')
if [ $# -eq 0 ]; then
    selected=$({ sh tests/run.sh slices release; failed_slices; } | awk '!seen[$1]++' | xargs)
    tiers=full
else
    selected=$*
    tiers=
fi
for name; do
    if ! sh tests/run.sh slices | grep -Fqx -e "$name"; then
        echo "unknown slice '$name': sh tests/run.sh slices lists them" >&2
        exit 64
    fi
done
forget_results "$@"
# Two slices must not install packages at the same time.
for needs in $(column 2 . '^$'); do
    sh tests/install.sh "$needs"
done
if [ -z "${KRAFT_CHECK_TEST_BINARY:-}" ]; then
    build_binary
fi
keep_binary
trap summarize EXIT
export KRAFT_CHECK_TEST_THREADS=1

column 1 ' random |advisories' 'real_kafka|tests/fuzz' | run_slices 1
column 1 ' random .*real_kafka' generated:: | run_slices "$clusters"
# Each of these runs three clusters itself.
column 1 ' random .*generated::' '^$' | run_slices 1
column 1 tests/fuzz '^$' | run_slices "$(nproc)"
# From here on, a failure doesn't keep the other slices from running.
column 1 real_kafka ' random |loops::' | run_slices "$clusters" || true
# Linux shares the CPU equally between sessions. Real hosts have many, so they would starve any other cluster.
column 1 loops:: '^$' | run_slices "$(nproc)" || true
for tier in $tiers; do
    run_once "$tier" "$tier" || true
done
column 1 ' sh ' 'tests/fuzz|advisories' | run_slices 1 || true
