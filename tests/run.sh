#!/bin/sh
# The tests, in three tiers. Each tier first installs what it needs. CONTRIBUTING.md lists their durations.
#
#   sh tests/run.sh            what every change needs
#   sh tests/run.sh full       what CI runs
#   sh tests/run.sh release    the rest: other versions of Kafka, rare situations, an hour of fuzzing, packages, the figures of docs/performance.md
set -eu
cd "$(dirname "$0")/.."

tier=${1:-default}
# This also rejects an unknown tier.
sh tests/install.sh "$tier"

scratch=$(mktemp -d)
began=$(date +%s)
touch "$scratch/steps" "$scratch/tests" "$scratch/reasons"
print_times() {
    printf '\n== Time in seconds\n'
    cat "$scratch/steps"
    printf '%5d  total\n' $(($(date +%s) - began))
    if [ -s "$scratch/tests" ]; then
        printf '\n== Tests over 10 seconds\n'
        sort -rn "$scratch/tests"
    fi
    if [ -s "$scratch/reasons" ]; then
        printf '\n== Failures\n'
        cat "$scratch/reasons"
    fi
    rm -r "$scratch"
}
trap print_times EXIT

step() {
    printf '\n== %s\n' "$*"
    start=$(date +%s)
    code=0
    "$@" || code=$?
    printf '%5d  %s\n' $(($(date +%s) - start)) "$*" >>"$scratch/steps"
    [ "$code" = 0 ] || exit "$code"
}

# `cargo test` that reports how long each test takes, which libtest only does for nightly or with RUSTC_BOOTSTRAP.
# Programs in the background of a script ignore SIGINT, so signals are reset for the tests that send them.
# The output is searched for the secrets that the tests use. All of them contain this word. The output of tests that
# pass isn't shown, because it would bury the failures.
run_tests() {
    log=$scratch/log
    failed=$scratch/failed
    {
        cargo test --locked --config "target.'cfg(unix)'.runner = ['env', '--default-signal', 'RUSTC_BOOTSTRAP=1']" "$@" \
            -Zunstable-options --report-time --show-output 2>&1 || touch "$failed"
    } | tee "$log" | awk '/^successes:$/ { hide = 1 } /^(failures:|test result:)/ { hide = 0 } !hide { print; fflush() }'
    sed -n 's/^test \(.*\) \.\.\. .*<\([0-9]*\)\.[0-9]*s>$/\2 \1/p' "$log" |
        awk '$1 >= 10 { printf "%5d  %s\n", $1, $2 }' >>"$scratch/tests"
    if grep -i hushhush "$log"; then
        echo "a secret was printed in the lines above"
        return 1
    fi
    if [ -e "$failed" ]; then
        # The first panic of each failed test, and the summary of an answer that it prints.
        sed -n '/^failures:$/,$p' "$log" |
            awk '/panicked at/ { left = seen[$2]++ ? 0 : 6 } left-- > 0 || /^  "summary":/' | cut -c 1-400 >"$scratch/reasons"
        return 1
    fi
}

check_format() {
    step cargo fmt --all --check
    for package in fuzz figures; do
        step cargo fmt --check --manifest-path "tests/$package/Cargo.toml"
    done
}

check_lints() {
    step cargo clippy --locked --workspace --all-targets -- -D warnings
    # --all-targets leaves out the targets with `test = false`.
    step cargo clippy --locked --test '*' -- -D warnings
}

# Includes the tests that plain `cargo test` ignores, because they need more than Rust.
run_suite() { # arguments of cargo test
    set -- "$@" -- --include-ignored
    if ! unshare --map-root-user --pid --fork --mount-proc true 2>/dev/null; then
        echo "    -  not run: wait_as_pid_1, because this machine doesn't allow PID namespaces" >>"$scratch/steps"
        set -- "$@" --skip wait_as_pid_1
    fi
    step run_tests "$@"
}

run_default() {
    check_format
    check_lints
    RUSTDOCFLAGS='-D warnings' step cargo doc --locked --no-deps --lib
    run_suite --lib --test suite
    step run_tests --test real_kafka -- --test-threads=2 smallest_migration lost_migration_flags left_over_from_an_earlier \
        created_in_kraft_mode
}

run_full() {
    check_format
    check_lints
    # The fuzz targets use the same versions of all crates as the program, and some of their own.
    cp Cargo.lock tests/fuzz/Cargo.lock
    for package in fuzz figures; do
        # Clippy doesn't link, so the variable only keeps libFuzzer from being compiled.
        CUSTOM_LIBFUZZER_PATH=$PWD/Cargo.lock step cargo clippy --manifest-path "tests/$package/Cargo.toml" --target-dir target --all-targets -- -D warnings
    done
    RUSTDOCFLAGS='-D warnings' step cargo doc --locked --no-deps
    step cargo deny check licenses bans sources
    step report_advisories
    run_suite --lib --test suite
    step run_tests --test consumers --
    # Two clusters at a time. Alone run those that measure time, or that an election would disturb.
    step run_tests --test real_kafka -- --test-threads=2 --skip waiting:: --skip transients:: --skip fifty_probes
    step run_tests --test real_kafka -- --test-threads=1 waiting:: transients:: fifty_probes
}

# A vulnerability that was published today must not fail a change of today.
report_advisories() {
    sh tests/advisories.sh || echo "the release tier fails on these vulnerabilities"
}

run_release() {
    step sh tests/advisories.sh
    # The figures are measured last, so an error must show before.
    step sh tests/figures/run.sh smoke
    step run_tests --test real_kafka -- --test-threads=2 --ignored --skip random_seeds
    # New random cases, and many more. A million command lines need optimized code.
    export KRAFT_CHECK_TEST_CASES=1000 KRAFT_CHECK_TEST_SEED="$began"
    run_suite --profile dist --test suite
    step run_tests --test real_kafka -- --ignored random_seeds
    step run_tests --test consumers -- --ignored
    step run_tests --test consumers -- releases::
    step sh packaging/build.sh
    step sh tests/packages.sh
    step sh tests/reproducible.sh
    step sh tests/fuzz/run.sh 600
    step sh tests/figures/run.sh
}

"run_$tier"
