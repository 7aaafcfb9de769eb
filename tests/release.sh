#!/bin/sh
# Runs the slices of tests/slices.txt with one binary, and remembers which have passed. `sh tests/run.sh release` starts
# it. After a failure or an interruption, the same command only runs the others.
#
#   sh tests/release.sh            all slices
#   sh tests/release.sh NAME...    only these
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

# A result counts for one binary with its scripts and its collection. Later builds can't replace the copy.
keep_binary() {
    id=$(git ls-files -z docs/recipes scripts packaging | xargs -0 cat "$KRAFT_CHECK_TEST_BINARY" | sha256sum | cut -c 1-16)
    results=$target/release-results/$id
    install -D "$KRAFT_CHECK_TEST_BINARY" "$results/kraft-check"
    export KRAFT_CHECK_TEST_BINARY="$results/kraft-check"
    # New advisories appear every day, and a waiver only counts for one run.
    rm -f "$results/advisories.passed"
}

run_slice() { # name
    if [ -e "$results/$1.passed" ]; then
        return
    fi
    echo "$(date +%T) $1"
    if sh tests/run.sh release "$1" >"$results/$1.log" 2>&1; then
        touch "$results/$1.passed"
    else
        echo "$(date +%T) $1 has failed: $results/$1.log"
        return 1
    fi
}

# Runs the slices on standard input, and fails at the end if one of them has failed.
run_slices() { # how many at the same time
    xargs -r -n 1 -P "$1" sh tests/release.sh --slice "$results"
}

# Fails unless every slice has passed.
summarize() {
    printf '\n== Results in %s\n' "$results"
    code=0
    for slice in $selected; do
        if [ -e "$results/$slice.passed" ]; then
            echo "passed      $slice"
        else
            echo "NOT PASSED  $slice"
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
    run_slice "$3"
    exit
fi

selected=${*:-$(sh tests/run.sh slices | xargs)}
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

column 1 ' random |advisories' real_kafka | run_slices 1
column 1 ' random .*real_kafka' '^$' | run_slices "$clusters"
column 1 tests/fuzz '^$' | run_slices "$(nproc)"
# From here on, a failure doesn't keep the other slices from running.
column 1 real_kafka ' random |loops::' | run_slices "$clusters" || true
# Linux shares the CPU equally between sessions. Real hosts have many, so they would starve any other cluster.
column 1 loops:: '^$' | run_slices "$(nproc)" || true
column 1 ' sh ' 'tests/fuzz|advisories' | run_slices 1 || true
