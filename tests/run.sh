#!/bin/sh
# The tests, in three tiers. Each tier first installs what it needs. CONTRIBUTING.md lists their durations.
#
#   sh tests/run.sh                 what every change needs
#   sh tests/run.sh full            what CI runs. It needs root
#   sh tests/run.sh full PART       one part of it: lints, suite, consumers or kafka
#   sh tests/run.sh release         the full tier, and the slices of tests/slices.txt that a release needs. It can resume
#   sh tests/run.sh release NAME    one slice, or several
#   sh tests/run.sh slices          lists the slices
#   sh tests/run.sh slices release  lists those that a release needs
set -eu
cd "$(dirname "$0")/.."

# A repair mustn't bring new cases. .github/workflows/weekly.yml tries other seeds.
fixed_seed=1798867488

list_slices() { # release, or nothing for all
    awk -v only="${1:-}" '/^# Weekly/ && only { exit } /^[a-z]/ && !seen[$1]++ { print $1 }' tests/slices.txt
}

usage_error() {
    echo "$1" >&2
    exit 64
}

# The installation mostly waits for downloads, so the tests are compiled meanwhile.
install_and_build() {
    # Lets rustup install the toolchain once, not from two processes.
    if cargo --version >/dev/null 2>&1 && command -v cc >/dev/null; then
        # The step that runs the tests reports a compile error.
        cargo test --locked --no-run --lib --test '*' >/dev/null 2>&1 &
    fi
    code=0
    sh tests/install.sh full || code=$?
    wait
    return "$code"
}

tier=${1:-default}
[ $# -eq 0 ] || shift
case $tier in
slices)
    list_slices "$@"
    exit
    ;;
default) [ $# -eq 0 ] || usage_error "only the release tier has slices" ;;
full)
    [ $# -gt 0 ] || set -- lints suite consumers kafka
    for part; do
        case $part in
        lints | suite | consumers) ;;
        kafka) [ "$(id -u)" = 0 ] || usage_error "the part kafka needs root, for its hosts: sudo -E env PATH=\"\$PATH\" sh tests/run.sh full" ;;
        *) usage_error "unknown part '$part': use lints, suite, consumers or kafka" ;;
        esac
    done
    ;;
release)
    [ $# -gt 0 ] || exec sh tests/release.sh
    for slice; do
        list_slices | grep -Fqx -e "$slice" || usage_error "unknown slice '$slice': sh tests/run.sh slices lists them"
    done
    ;;
*) usage_error "unknown tier '$tier': use no argument, full, release or slices" ;;
esac
[ "$tier" != default ] || sh tests/install.sh

scratch=$(mktemp -d)
began=$(date +%s)
export TALLY_OF_TESTS="$scratch/tally"
touch "$scratch/steps" "$scratch/tests" "$scratch/reasons" "$scratch/tally"
print_times() {
    printf '\n== Time in seconds\n'
    cat "$scratch/steps"
    printf '%5d  total\n' $(($(date +%s) - began))
    if [ -s "$scratch/tests" ]; then
        printf '\n== Tests over 10 seconds\n'
        sort -rn "$scratch/tests"
    fi
    if [ -s "$scratch/tally" ]; then
        printf '\n== Repairs and excuses on real Kafka\n'
        sort "$scratch/tally" | uniq -c
    fi
    if [ -s "$scratch/reasons" ]; then
        printf '\n== Failures\n'
        cat "$scratch/reasons"
    fi
    rm -r "$scratch"
}

# The process of the linters, while they run in the background.
lints=
finish() {
    if [ -n "$lints" ]; then
        kill "$lints" 2>/dev/null || true
    fi
    print_times
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

step() {
    printf '\n== %s\n' "$*"
    start=$(date +%s)
    code=0
    "$@" || code=$?
    printf '%5d  %s\n' $(($(date +%s) - start)) "$*" >>"$scratch/steps"
    [ "$code" = 0 ] || exit "$code"
}

# Debian's awk would wait until its buffer is full.
hide_output_of_passed_tests() {
    is_hidden=false
    while IFS= read -r line; do
        case $line in
        successes:) is_hidden=true ;;
        failures:* | 'test result:'*) is_hidden=false ;;
        esac
        if [ "$is_hidden" = false ]; then
            printf '%s\n' "$line"
        fi
    done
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
    } | tee "$log" | hide_output_of_passed_tests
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

# Includes the tests that plain `cargo test` ignores, because they need more than Rust.
run_suite() { # arguments of cargo test, --, arguments of the test programs
    set -- "$@" --include-ignored
    if ! unshare --map-root-user --pid --fork --mount-proc true 2>/dev/null; then
        echo "    -  not run: wait_as_pid_1, because this machine doesn't allow PID namespaces" >>"$scratch/steps"
        set -- "$@" --skip wait_as_pid_1
    fi
    step run_tests "$@"
}

# The sweeps of the suite take more time than the optimizer. Assertions and checks for overflows stay on.
optimize() {
    export CARGO_PROFILE_DEV_OPT_LEVEL=1 CARGO_PROFILE_DEV_LTO=off CARGO_PROFILE_DEV_DEBUG=false
}

run_default() {
    optimize
    run_suite --lib --test suite --
    step run_tests --test real_kafka -- --test-threads=2 --include-ignored smallest_migration lost_migration_flags \
        left_over_from_an_earlier created_in_kraft_mode slices::
}

run_full() { # parts
    optimize
    if [ $# -eq 1 ]; then
        step sh tests/install.sh full
        "full_$1"
        return
    fi
    step install_and_build
    for part; do
        if [ "$part" = lints ]; then
            start_lints
        else
            "full_$part"
        fi
    done
    if [ -n "$lints" ]; then
        step await_lints
    fi
}

# The tests on real Kafka often wait, so the linters get the CPU time that is left over. They need a directory of their
# own, because Cargo locks it. timeout passes a signal on to all their processes.
start_lints() {
    CARGO_TARGET_DIR=target/lints timeout 3h nice -n 19 sh tests/run.sh full lints >"$scratch/lints" 2>&1 &
    lints=$!
}

await_lints() {
    code=0
    wait "$lints" || code=$?
    lints=
    cat "$scratch/lints"
    return "$code"
}

full_lints() {
    step cargo fmt --all --check
    step cargo fmt --check --manifest-path tests/fuzz/Cargo.toml
    step cargo clippy --locked --workspace --all-targets -- -D warnings
    # --all-targets leaves out the targets with `test = false`.
    step cargo clippy --locked --workspace --test '*' -- -D warnings
    # The fuzz targets use the same versions of all crates as the program, and some of their own.
    cp Cargo.lock tests/fuzz/Cargo.lock
    # Clippy doesn't link, so the variable only keeps libFuzzer from being compiled.
    CUSTOM_LIBFUZZER_PATH=$PWD/Cargo.lock step cargo clippy --manifest-path tests/fuzz/Cargo.toml --target-dir "${CARGO_TARGET_DIR:-target}" \
        --all-targets -- -D warnings
    RUSTDOCFLAGS='-D warnings' step cargo doc --locked --no-deps
    step cargo deny check licenses bans sources
    step report_advisories
}

full_suite() {
    export KRAFT_CHECK_TEST_EXHAUSTIVE=1
    run_suite --lib --test suite --
}

full_consumers() {
    step run_tests --test consumers --
}

full_kafka() {
    # Two clusters at a time. Alone run those that measure time, or that an election would disturb.
    step run_tests --test real_kafka -- --test-threads=2 --skip monitoring::waiting:: --skip health::transients:: --skip fifty_probes
    step run_tests --test real_kafka -- --test-threads=1 monitoring::waiting:: health::transients:: fifty_probes
    step run_tests --test real_kafka -- --ignored settings_reach_the_hosts
}

# A vulnerability that was published today must not fail a change of today.
report_advisories() {
    sh tests/advisories.sh || echo "only the release tier fails on this"
}

# For tests/slices.txt.
tests() { # test program, its arguments
    program=$1
    shift
    case $program in
    # So many random cases need optimized code.
    suite) run_suite --release --test suite -- "$@" ;;
    *) step run_tests --test "$program" -- "--test-threads=${KRAFT_CHECK_TEST_THREADS:-2}" "$@" ;;
    esac
}

# For tests/slices.txt.
random() ( # command
    export KRAFT_CHECK_TEST_CASES="${KRAFT_CHECK_TEST_CASES:-100}" KRAFT_CHECK_TEST_SEED="${KRAFT_CHECK_TEST_SEED:-$fixed_seed}"
    echo "KRAFT_CHECK_TEST_SEED=$KRAFT_CHECK_TEST_SEED"
    [ "$1" != sh ] || set -- step "$@"
    "$@"
)

run_slice() { # name
    printf '\n== Slice %s\n' "$1"
    installed=
    while read -r name needs command <&3; do
        [ "$name" = "$1" ] || continue
        [ "$needs" = "$installed" ] || step sh tests/install.sh "$needs" 3<&-
        installed=$needs
        case $command in
        sh\ *) eval "step $command" 3<&- ;;
        *) eval "$command" 3<&- ;;
        esac
    done 3<tests/slices.txt
}

run_release() { # slices
    export KRAFT_CHECK_TEST_EXHAUSTIVE=1
    for slice; do
        run_slice "$slice"
    done
}

"run_$tier" "$@"
