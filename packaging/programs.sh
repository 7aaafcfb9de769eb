#!/bin/sh
# Installs the programs of the .deb and the .rpm below ROOT. The hosts of the tests get the same files.
#
#   sh packaging/programs.sh BINARY ROOT usr/lib/nagios/plugins
set -eu
binary=$1
root=$2
plugins=$root/$3
scripts=$(dirname "$0")/../scripts

install -D "$binary" "$root/usr/bin/kraft-check"
ln -s kraft-check "$root/usr/bin/check_kraft"
install -d "$plugins"
ln -s ../../../bin/kraft-check "$plugins/check_kraft"
install -D -t "$root/usr/share/kraft-check" "$scripts/roll.sh" "$scripts/restart-node.sh" "$scripts/check-file.sh"
