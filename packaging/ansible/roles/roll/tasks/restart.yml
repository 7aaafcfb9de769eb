# The module copy would lose the ACL. ls shows an ACL and a label for SELinux after the mode.
- name: Replace the properties file, and keep the old one
  ansible.builtin.shell: |
    set -e
    access() { ls -nd "$1" | awk '{ print $1, $3, $4 }'; }
    file=$(realpath "$FILE")
    if cmp -s "$file" "$NEXT"; then exit; fi
    trap 'rm -f "$file.part"' EXIT
    cp -a "$file" "$file.part"
    if [ "$(access "$file.part")" != "$(access "$file")" ]; then
      echo "Can't keep the owner, the ACL and the label of $file." >&2
      exit 1
    fi
    cat "$NEXT" >"$file.part"
    old=$file.before-$STEP-$(date -u +%Y%m%dT%H%M%S)
    ln -f "$file" "$old" 2>/dev/null || cp -p "$file" "$old"
    mv "$file.part" "$file"
    echo "$old"
  environment:
    FILE: "{{ kraft_properties }}"
    NEXT: "{{ kraft_next_file }}"
    STEP: "{{ kraft_stage.split() | first }}"
  register: kraft_old_file
  changed_when: kraft_old_file.stdout != ''

- name: Restart the node
  block:
    - name: Mark the restart, so that the next play can finish it
      ansible.builtin.file:
        path: "{{ kraft_mark }}"
        state: touch
        mode: "0644"
      changed_when: false

    # The stop of an init script can return at once. A new process would then fail on the lock of the old one.
    - name: Stop a service that doesn't wait for Kafka
      ansible.builtin.shell: |
        systemctl stop "$UNIT" || exit
        for _ in $(seq 300); do
          grep -qs . "/proc/$PID/cmdline" || exit 0
          sleep 1
        done
        echo "$UNIT has stopped, but process $PID still runs. If that process ends later, start the service." >&2
        exit 1
      environment:
        UNIT: "{{ kraft_tried.report.server_properties.service.name }}"
        PID: "{{ kraft_old_pid }}"
      changed_when: true
      when: kraft_tried.report.server_properties.service.stop_returns_early | default(false)

    - name: Restart Kafka
      ansible.builtin.shell: "{{ kraft_restart }}"  # noqa: command-instead-of-shell
      changed_when: true
      register: kraft_restarted

    # A zombie has no command line. systemd also waits for 90 seconds by default.
    - name: Wait for the end of the old process
      ansible.builtin.shell: |
        for _ in $(seq 90); do
          grep -qs . "/proc/$PID/cmdline" || exit 0
          sleep 1
        done
        echo "The restart command has returned 0, but process $PID still runs." >&2
        exit 1
      environment:
        PID: "{{ kraft_old_pid }}"
      changed_when: false
      when: kraft_old_pid != 'unknown'
  rescue:
    # While the old process runs, the new file would take the step at the next crash, without any gate.
    - name: Put the old file back if Kafka hasn't stopped
      ansible.builtin.shell: grep -qs . "/proc/$PID/cmdline" && mv "$OLD" "$(realpath "$FILE")"
      environment:
        PID: "{{ kraft_old_pid }}"
        OLD: "{{ kraft_old_file.stdout }}"
        FILE: "{{ kraft_properties }}"
      register: kraft_restored
      changed_when: kraft_restored.rc == 0
      failed_when: false
      when: kraft_old_file is changed

    - name: Delete the mark if Kafka hasn't stopped
      ansible.builtin.shell: grep -qs . "/proc/$PID/cmdline" && rm -f "$MARK"
      environment:
        PID: "{{ kraft_old_pid }}"
        MARK: "{{ kraft_mark }}"
      changed_when: false
      failed_when: false

    - name: Stop after the failed restart
      ansible.builtin.fail:
        msg: >-
          The restart command has failed.
          {% if kraft_restored is skipped %}{{ kraft_properties }} is unchanged.
          {% elif kraft_restored.rc == 0 %}Kafka hasn't stopped, so the old file is back.
          {% else %}The new file stays, and the old one is {{ kraft_old_file.stdout }}. {{ kraft_diagnosis }}{% endif %}

# systemctl returns 0 after a kill, and the start resets the result of the unit. Only the journal shows it.
- name: Stop if systemd had to kill Kafka
  ansible.builtin.shell: |
    journalctl --sync 2>/dev/null
    if journalctl --quiet --unit "$UNIT" --since "$SINCE" | grep -Eq "Killing process $PID |stop-sigterm.* timed out. Killing"; then
      echo "systemd has killed Kafka before it had stopped. Raise TimeoutStopSec on all hosts with systemctl edit $UNIT." >&2
      exit 1
    fi
  environment:
    UNIT: "{{ kraft_tried.report.server_properties.service.name }}"
    SINCE: "{{ kraft_restarted.start.split('.') | first }}"
    PID: "{{ kraft_old_pid }}"
  changed_when: false
  when: kraft_tried.report.server_properties.service | default(none) is not none
