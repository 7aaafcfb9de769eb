# Saves the snapshot in kraft_start, and returns the nodes of the cluster in kraft_status.
- name: Record the start
  delegate_to: "{{ kraft_check_host }}"
  become: false
  run_once: true
  block:
    - name: Create a file for the snapshot
      ansible.builtin.tempfile:
        prefix: kraft-check-
      register: kraft_temporary
      changed_when: false
      when: not kraft_resume_file

    - name: Look for the snapshot of an interrupted play
      ansible.builtin.stat:
        path: "{{ kraft_start }}"
        get_checksum: false
      register: kraft_earlier

    # The play would leave out the nodes that have restarted since then.
    - name: Refuse the snapshot of a play from days ago
      ansible.builtin.assert:
        that: now().timestamp() - kraft_earlier.stat.mtime < 72 * 3600
        fail_msg: "{{ kraft_start }} is more than 72 hours old. To start over, delete it. To continue that restart, touch it."
        quiet: true
      when: kraft_earlier.stat.exists

    - name: Save the snapshot
      kraft_check.migration.kraft_check:
        command: status
        args: "{{ kraft_args + ([] if kraft_earlier.stat.size | default(0) > 0 else ['--snapshot', kraft_start]) }}"
        executable: "{{ kraft_check_executable }}"
      register: kraft_status
      until: kraft_status.verdict | default(none) != 'unknown' or not kraft_status.retryable
      retries: "{{ kraft_retries }}"
      delay: "{{ kraft_delay }}"
      failed_when: false

    - name: Require the nodes of the cluster
      ansible.builtin.fail:
        msg: "{{ kraft_status.msg | default('kraft-check has found no node.') }}"
      when: not kraft_status.report.nodes | default([])
