#!/bin/sh
# A model of systemd, the only part of a host that isn't real. A service is a command line in /etc/services.d.
#
# As with systemd, start returns at once, stop waits for the end of the process, and a job outlives its client.
# A test can watch or delay a restart with the script /srv/share/before-restart.
set -eu

is_active() {
    [ -e "$pid_file" ] && [ -d "/proc/$(cat "$pid_file")" ]
}

start() {
    if is_active; then
        return
    fi
    setpriv --reuid kafka --regid kafka --init-groups sh -c "exec $(cat "$unit")" >>/var/log/kafka/server.log 2>&1 9>&- &
    echo $! >"$pid_file"
}

stop() {
    if is_active; then
        kill "$(cat "$pid_file")"
    fi
    deadline=$(($(date +%s) + 90))
    while is_active; do
        if [ "$(date +%s)" -gt "$deadline" ]; then
            kill -KILL "$(cat "$pid_file")"
        fi
        sleep 0.1
    done
}

restart() {
    echo "$(hostname) $(date +%s.%N)" >>/srv/share/journal
    if [ -e /srv/share/before-restart ]; then
        bash /srv/share/before-restart
    fi
    stop
    start
}

verb=$1
shift
unit=/etc/services.d/$1
pid_file=/run/$1.pid

if [ "$verb" = is-active ]; then
    is_active || exit 3
elif [ "$(id -u)" != 0 ]; then
    echo "Failed to $verb $1.service: Interactive authentication required." >&2
    exit 1
elif [ ! -e "$unit" ]; then
    echo "Failed to $verb $1.service: Unit $1.service not found." >&2
    exit 5
elif [ -z "${IS_JOB:-}" ]; then
    cd /
    exec env -i --default-signal IS_JOB=1 PATH=/usr/local/bin:/usr/bin:/bin \
        setsid --fork --wait systemctl "$verb" "$1" </dev/null >/dev/null 2>&1
else
    exec 9>"/run/$1.lock"
    flock 9
    "$verb"
fi
