#!/bin/sh
# Fuzzes everything that reads what others wrote: frames, the metadata log, metrics pages, recordings, config files, truststores,
# keystores, server.log, and the files and responses of Kerberos.
#
#   sh tests/fuzz/run.sh                 each target for 30 seconds
#   sh tests/fuzz/run.sh 3600 frames     one target for an hour; more may be named
#
# libFuzzer, guided by coverage, on stable Rust: rustc instruments, a C++ compiler makes the driver. What was found is
# kept below the target folder, and so is the corpus, which the next run goes on from.
set -eu
cd "$(dirname "$0")/../.."

seconds=${1:-30}
[ $# -eq 0 ] || shift
[ $# -gt 0 ] || set -- frames log pages recordings config stores kerberos server_log

work=${CARGO_TARGET_DIR:-target}/fuzz
mkdir -p "$work/corpus" "$work/found"
work=$(cd "$work" && pwd)
# Several targets can run at the same time, so each run has its own seeds.
scratch=$(mktemp -d "$work/run.XXXXXX")
trap 'rm -rf "$scratch"' EXIT
mkdir "$scratch/seeds" "$scratch/tmp"
host=$(rustc -vV | sed -n 's/^host: //p')
built=$work/build/$host/release

# With --target the flags are not those of build scripts, which have no driver to link.
sancov='-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=3 -Cllvm-args=-sanitizer-coverage-pc-table'
sancov="$sancov -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Ccodegen-units=1"
(
    flock 9
    # What is fuzzed is what ships: every crate of both in the same version.
    cp Cargo.lock tests/fuzz/Cargo.lock
    RUSTFLAGS=$sancov cargo build --release --manifest-path tests/fuzz/Cargo.toml --target "$host" \
        --target-dir "$work/build"
) 9>"$work/build.lock"

mkdir "$scratch/seeds/frames" "$scratch/seeds/log" "$scratch/seeds/pages" "$scratch/seeds/recordings" "$scratch/seeds/config" \
    "$scratch/seeds/stores" "$scratch/seeds/kerberos" "$scratch/seeds/server_log"
fixtures() { # an extension
    find protocol-fixtures -name "*.$1" -exec cat {} +
}
# Each distinct frame, without its correlation id; and answers that no real node gave us.
fixtures frames | seeds=$scratch/seeds/frames perl -ane '
    BEGIN { %key = (Metadata => 3, ApiVersions => 18, DescribeConfigs => 32, ListPartitionReassignments => 46,
        DescribeQuorum => 55, DescribeCluster => 60, Fetch => 1, FetchSnapshot => 59) }
    $frame = pack "CCH*", $key{$F[0]}, $F[1], substr $F[2], 8;
    next if $seen{$frame}++;
    open $seed, ">", "$ENV{seeds}/real-$." or die $!;
    print $seed $frame'
FUZZ_SEEDS=$scratch/seeds/frames "$built/frames" -runs=0 2>/dev/null
FUZZ_SEEDS=$scratch/seeds/log "$built/log" -runs=0 2>/dev/null
# Whole pages, and each distinct series alone.
fixtures page | seeds=$scratch/seeds/pages perl -ne '
    next if $seen{s/ [^ ]*$//r}++;
    open $seed, ">", "$ENV{seeds}/line-$." or die $!;
    print $seed $_'
copy() { # an extension, a target
    find protocol-fixtures -name "*.$1" | while read -r file; do
        cp "$file" "$scratch/seeds/$2/$(echo "$file" | tr / _)"
    done
}
copy page pages
cp tests/fuzz/agent-*.json "$scratch/seeds/pages/"
cp tests/fuzz/server-log.txt "$scratch/seeds/server_log/"
copy json recordings
cp tests/fuzz/every-key.* "$scratch/seeds/config/"
# shellcheck disable=SC2016 # the backticks are Markdown's
# The first block of the page.
awk 'inside && /^```/ { exit } inside; /^```toml/ { inside = 1 }' docs/configuration.md >"$scratch/seeds/config/example.toml"

# Each kind of store, with a key and its certificate; few rounds, so that many can be tried.
(
    cd "$scratch/seeds/stores"
    password=hushhush
    opened="-passout pass:$password"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=probe -keyout key.pem -out cert.pem \
        2>/dev/null
    cat cert.pem key.pem >whole.pem
    # shellcheck disable=SC2086 # the options are words
    {
        openssl pkcs8 -topk8 -iter 1 -in key.pem $opened | cat cert.pem - >encrypted.pem
        openssl pkcs12 -export -iter 1 -in whole.pem -out modern.p12 $opened
        openssl pkcs12 -export -iter 1 -in whole.pem -out legacy.p12 -legacy $opened
        openssl pkcs8 -topk8 -iter 1 -v2prf hmacWithSHA512-256 -v2 aes-128-cbc -in key.pem $opened | cat cert.pem - >rare.pem
        openssl pkcs12 -export -iter 1 -nomac -in whole.pem -out unchecked.p12 -certpbe PBE-SHA1-3DES $opened
        openssl pkcs12 -export -nomac -in whole.pem -out plain.p12 -keypbe NONE -certpbe NONE $opened
    }
    # BER: the outer sequence with an indefinite length.
    perl -0777 -pe 's/^\x30\x82../\x30\x80/s; $_ .= "\0\0"' plain.p12 >indefinite.p12
    for kind in JKS JCEKS; do
        keytool -genkeypair -alias probe -keyalg EC -groupname secp256r1 -dname CN=probe -storetype "$kind" \
            -keystore "probe.$kind" -storepass "$password" >/dev/null 2>&1
    done
)

# A keytab, a ticket cache, and an error of a KDC.
seeds=$scratch/seeds/kerberos perl -e '
    sub save { open $seed, ">", "$ENV{seeds}/$_[0]" or die $!; print $seed $_[1] }
    sub der { pack "CC/a*", @_ }
    sub name { pack "N N N/a* (N/a*)*", 1, scalar @_, "LAB.TEST", @_ }
    save("keytab", "\5\2" . pack "N/a*", pack "n n/a* n/a* x8 C n n/a*", 1, "LAB.TEST", "probe", 2, 18, "k" x 32);
    save("cache", "\5\4\0\0" . name("probe") . name("probe") . name("krbtgt", "LAB.TEST") .
        pack "n N/a* x8 N x17 N/a* N", 18, "k" x 32, 2 ** 31, "ticket", 0);
    save("error", der(0x7e, der(0x30, der(0xa6, der(2, "\x19")) . der(0xab, der(0x1b, "NEEDED_PREAUTH")))))'
printf '[libdefaults]\ndefault_realm = LAB.TEST\n[realms]\nLAB.TEST = {\n  kdc = k1:88\n}\n[domain_realm]\n.lab.test = LAB.TEST\n' \
    >"$scratch/seeds/kerberos/krb5.conf"
printf '[realms]\nLAB.TEST =\n{\nkdc = tcp/k1:88, [::1] # note\n}\n[capaths]\nLAB.TEST = {\nFAR.TEST = A B\nA = C\n}\n' \
    >"$scratch/seeds/kerberos/capaths.conf"

for target; do
    printf '\n== %s for %s seconds\n' "$target" "$seconds"
    mkdir -p "$work/corpus/$target"
    log=$work/$target.log
    # 64 MB are the limit of the code that is tested (tests/fuzz/memory.rs); the corpus is the driver's own.
    TMPDIR=$scratch/tmp RUST_BACKTRACE=0 "$built/$target" -max_total_time="$seconds" -timeout=10 -rss_limit_mb=512 \
        -seed="${KRAFT_CHECK_TEST_SEED:-0}" -dict=tests/fuzz/words.dict -artifact_prefix="$work/found/$target-" -print_final_stats=1 \
        "$work/corpus/$target" "$scratch/seeds/$target" >"$log" 2>&1 || failed=$?
    if [ "${failed:-0}" -ne 0 ]; then
        grep -av '^#\|NEW_FUNC\|^INFO\|^WARNING' "$log" | tail -n 40
        found=$(sed -n 's/.*Test unit written to //p' "$log")
        echo "$target failed with $failed; all of it is in $log"
        [ -z "$found" ] || printf 'found: %s\nagain: %s %s\n' "$found" "$built/$target" "$found"
        exit 1
    fi
    grep -a 'INITED\|DONE\|peak_rss' "$log"
done
