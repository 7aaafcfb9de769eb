#!/bin/sh
# Copies what users read into a folder, with the scripts and the Ansible collection. Every package contains it.
set -eu
cd "$(dirname "$0")/.."
mkdir -p "$1/packaging"
cp -r CHANGELOG.md SECURITY.md docs scripts "$1"
cp -r packaging/ansible "$1/packaging"
rm -r "$1/packaging/ansible/tests"
# These pages link to the source.
rm -r "$1/docs/developers"
sed '/^## Development$/,$d' README.md >"$1/README.md"
# The examples in docs/ evaluate this recording.
recording=protocol-fixtures/3.9.2/forward/08-a-broker-stopped.json
mkdir -p "$1/${recording%/*}"
cp "$recording" "$1/$recording"
