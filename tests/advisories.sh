#!/bin/sh
# Fails if one of our dependencies has a known vulnerability, or if that can't be checked. The last line says what was
# checked. Where the database of RustSec can't be reached, set KRAFT_CHECK_TEST_ADVISORIES:
#
#   KRAFT_CHECK_TEST_ADVISORIES=DIRECTORY    a stored clone of https://github.com/RustSec/advisory-db
#   KRAFT_CHECK_TEST_ADVISORIES=waived       no check
set -eu

choice=${KRAFT_CHECK_TEST_ADVISORIES:-}
database='the current database of RustSec'
if [ "$choice" = waived ]; then
    echo "Advisories: NOT CHECKED, because the check was waived."
    exit 0
elif [ -n "$choice" ]; then
    stored=$(cd "$choice" && pwd)
    database="the stored database of $(git -C "$stored" log -1 --format=%cs) in $stored"
    # cargo-deny fetches with Git, which then reads the stored clone.
    export GIT_CONFIG_COUNT=1
    export GIT_CONFIG_KEY_0="url.file://$stored.insteadOf"
    export GIT_CONFIG_VALUE_0=https://github.com/RustSec/advisory-db
fi

cd "$(dirname "$0")/.."
if ! cargo deny fetch db; then
    echo "Advisories: can't read $database. Set KRAFT_CHECK_TEST_ADVISORIES to a stored clone, or to waived." >&2
    exit 1
fi
cargo deny check advisories
echo "Advisories: no known vulnerability in $database."
