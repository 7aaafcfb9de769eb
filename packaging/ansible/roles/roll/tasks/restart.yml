# The diff of this module would print secrets.
- name: Replace the properties file, and keep a copy
  ansible.builtin.copy:
    src: "{{ kraft_next_file }}"
    dest: "{{ kraft_properties }}"
    remote_src: true
    follow: true
    backup: true
    owner: "{{ kraft_former.stat.uid }}"
    group: "{{ kraft_former.stat.gid }}"
    mode: "{{ kraft_former.stat.mode }}"
  diff: false
  register: kraft_replaced

- name: Restart the node
  block:
    - name: Restart Kafka
      ansible.builtin.command: "{{ kraft_restart }}"
      changed_when: true
  rescue:
    # While the old process runs, the new file would take the step at the next crash, without any gate.
    - name: Put the old file back if Kafka hasn't stopped
      ansible.builtin.shell: test -d "/proc/$PID" && cat "$OLD" >"$FILE"
      environment:
        PID: "{{ kraft_tried.report.server_properties.pid | default('unknown', true) }}"
        OLD: "{{ kraft_replaced.backup_file }}"
        FILE: "{{ kraft_properties }}"
      register: kraft_restored
      changed_when: kraft_restored.rc == 0
      failed_when: false
      when: kraft_replaced.backup_file is defined

    - name: Stop after the failed restart
      ansible.builtin.fail:
        msg: >-
          The restart command has failed.
          {% if kraft_restored is skipped %}{{ kraft_properties }} is unchanged.
          {% elif kraft_restored.rc == 0 %}Kafka hasn't stopped, so the old file is back.
          {% else %}The new file stays, and the old one is {{ kraft_replaced.backup_file }}. {{ kraft_diagnosis }}{% endif %}
