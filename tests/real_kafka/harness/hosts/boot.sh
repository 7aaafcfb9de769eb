#!/bin/sh
# Turns new namespaces into a host, and becomes its sshd. Every write goes to FOLDER, or to a layer in memory.
#
#   boot.sh FOLDER NAME PACKAGES
set -eu
umask 022
folder=$1
name=$2
packages=$3
own=$folder/$name

if [ $$ != 1 ]; then
    echo "boot.sh would change this machine, because it doesn't have its own namespaces." >&2
    exit 1
fi

add_layer() { # directory, the layers below the writable one
    mkdir -p "$own/layers/upper$1" "$own/layers/work$1"
    mount -t overlay overlay -o "lowerdir=$2,upperdir=$own/layers/upper$1,workdir=$own/layers/work$1" "$1"
}

bind() { # source, target
    mkdir -p "$1" "$2"
    mount --bind "$1" "$2"
}

add_user() { # name, options of useradd
    user=$1
    shift
    if ! id "$user" >/dev/null 2>&1; then
        useradd --no-log-init --user-group --password '*' --create-home --home-dir "/srv/$user" "$@" "$user"
    fi
}

add_operator() { # name
    add_user "$1" --shell /bin/sh
    install -d -o "$1" -m 700 "/srv/$1/.ssh"
    install -o "$1" -m 600 "$folder/user-key" "/srv/$1/.ssh/id_ed25519"
    install -o "$1" -m 600 "$folder/user-key.pub" "/srv/$1/.ssh/authorized_keys"
}

hostname "$name"
mkdir -p "$own/layers"
mount -t tmpfs tmpfs "$own/layers"
add_layer /etc "$folder/image/etc:$packages/etc:/etc"
add_layer /usr "$folder/image/usr:$packages/usr:/usr"
add_layer /var /var
# The jars and Ansible are in the cache of the user who runs the tests. In the new layer, every user can enter it.
add_layer "$HOME" "$HOME"
chmod a+x "$HOME"
if [ -d "$HOME/.cache" ] && [ ! -L "$HOME/.cache" ]; then
    chmod a+x "$HOME/.cache"
fi
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs -o mode=755 tmpfs /srv
mkdir /run/sshd
bind "$folder/share" /srv/share

printf '%s: files\n' passwd group shadow hosts >/etc/nsswitch.conf
rm -f /etc/environment
chmod 440 /etc/sudoers
add_operator sre
add_operator deputy
for user in kafka nagios sshd; do
    add_user "$user" --system --shell /usr/sbin/nologin
done
bind "$own/data" /var/lib/kafka
bind "$own/log" /var/log/kafka
chown kafka:kafka /var/lib/kafka /var/log/kafka
chmod 750 /var/lib/kafka
mkdir -p /etc/kafka /etc/kraft-check /etc/services.d

cd /
mount -t tmpfs -o mode=1777 tmpfs /tmp
exec /usr/sbin/sshd -D -e
