#!/bin/sh
# Builds the files that all hosts share, and the bridge between them. ../hosts.rs runs it in the test's own network.
#
#   image.sh FOLDER BINARY
set -eu
umask 022
folder=$1
here=$(dirname "$0")
project=$here/../../../..
image=$folder/image

sh "$project/packaging/programs.sh" "$2" "$image" usr/lib/nagios/plugins
collections=$image/usr/share/ansible/collections/ansible_collections/kraft_check
mkdir -p "$collections" "$image/usr/share/doc/kraft-check/docs"
cp -r "$project/packaging/ansible" "$collections/migration"
cp -r "$project/docs/recipes" "$image/usr/share/doc/kraft-check/docs"
cp -r "$project/scripts" "$image/usr/share/doc/kraft-check"
install -D "$here/note-stop.sh" "$image/usr/local/bin/note-stop"
mkdir -p "$image/etc/ssh"
chmod -R a+rX "$image"

ssh-keygen -q -t ed25519 -N '' -f "$folder/user-key"
ssh-keygen -q -t ed25519 -N '' -f "$image/etc/ssh/host-key"
echo "* $(cat "$image/etc/ssh/host-key.pub")" >"$image/etc/ssh/ssh_known_hosts"
cat >"$image/etc/ssh/sshd_config" <<'END'
HostKey /etc/ssh/host-key
KexAlgorithms curve25519-sha256
PermitRootLogin no
PasswordAuthentication no
UsePAM no
Subsystem sftp internal-sftp
END
install -d -m 1777 "$folder/share"
touch "$folder/share/stops"

ip link add hosts type bridge
ip address add 10.77.0.254/24 dev hosts
ip link set hosts up
