#!/bin/sh
# Fails if one of our dependencies has a known vulnerability. Passes with a message if the database of RustSec can't be
# reached.
set -eu
cd "$(dirname "$0")/.."

if ! cargo deny fetch db; then
    echo "the advisory database can't be reached: known vulnerabilities were not checked"
    exit 0
fi
cargo deny check advisories
