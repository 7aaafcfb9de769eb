#!/bin/sh
# Notes each stop of a service, whatever has caused it.
#
#   note-stop NODE UNIT stop      for the first ExecStop
#   note-stop NODE UNIT RESULT    for ExecStopPost, because systemd skips ExecStop after a crash
#
# A test can watch or delay a restart with the script /srv/share/before-restart.
set -eu

if [ "$3" != stop ]; then
    [ "$3" = success ] || echo "$1 $(date +%s.%N) failure" >>/srv/share/stops
    exit
fi

# Without a job, something else than systemd has stopped the process.
job=$(systemctl list-jobs --no-legend "$2" | awk '{ print $3 }')
echo "$1 $(date +%s.%N) ${job:-exit}" >>/srv/share/stops
if [ "$job" = restart ] && [ -e /srv/share/before-restart ]; then
    bash /srv/share/before-restart "$1"
fi
