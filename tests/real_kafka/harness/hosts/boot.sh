#!/bin/sh
# Turns new namespaces into a host, and becomes its systemd. Every write goes to FOLDER, or to a layer in memory.
#
#   boot.sh FOLDER NAME PACKAGES
set -eu
umask 022
folder=$1
name=$2
packages=$3
own=$folder/$name
units=/etc/systemd/system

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

# systemd must reach neither the devices of this machine nor the settings of its kernel.
hide_machine() {
    mkdir "$own/layers/dev"
    mount -t tmpfs -o mode=755 tmpfs "$own/layers/dev"
    (
        cd "$own/layers/dev"
        for device in null zero full random urandom tty; do
            cp -a "/dev/$device" .
        done
        cp -a null console
        mkdir pts shm
        mount -t devpts -o newinstance,ptmxmode=666,mode=620 devpts pts
        ln -s pts/ptmx ptmx
    )
    mount --move "$own/layers/dev" /dev
    mount --bind -o ro /proc/sys /proc/sys
    mount -t sysfs -o ro sysfs /sys
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
}

# systemd only reads this directory, so none of Debian's units sets a clock, cleans a directory or checks a disk.
write_units() {
    rm -rf "$units"
    mkdir -p "$units"
    cd "$units"
    for target in sysinit basic shutdown; do
        printf '[Unit]\nDefaultDependencies=no\n' >"$target.target"
    done
    cp /usr/lib/systemd/system/systemd-journald.socket .
    cat >systemd-journald.service <<'END'
[Unit]
DefaultDependencies=no
Requires=systemd-journald.socket
[Service]
Type=notify
ExecStart=/usr/lib/systemd/systemd-journald
ExecStartPost=journalctl --flush
StandardOutput=null
END
    cat >sshd.service <<'END'
[Unit]
After=systemd-journald.service
[Service]
ExecStart=/usr/sbin/sshd -D -e
END
    printf '[Unit]\nAllowIsolate=yes\nWants=systemd-journald.service sshd.service\n' >default.target
    printf '[Journal]\nStorage=persistent\nReadKMsg=no\nAudit=\nSystemMaxFileSize=16M\n' >/etc/systemd/journald.conf
    rm -f /etc/machine-id
    tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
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
rm -f /etc/environment /etc/hostname
chmod 440 /etc/sudoers
add_operator sre
add_operator deputy
for user in kafka nagios sshd; do
    add_user "$user" --system --shell /usr/sbin/nologin
done
bind "$own/data" /var/lib/kafka
bind "$own/journal" /var/log/journal
chown kafka:kafka /var/lib/kafka
chmod 750 /var/lib/kafka
mkdir -p /etc/kafka /etc/kraft-check
write_units
hide_machine

cd /
mount -t tmpfs -o mode=1777 tmpfs /tmp
exec setpriv --bounding-set=-sys_boot,-sys_time,-sys_module,-audit_control,-audit_read \
    env -i container=other SYSTEMD_UNIT_PATH="$units" SYSTEMD_GENERATOR_PATH=/nonexistent \
    /usr/lib/systemd/systemd --system --log-target=journal
