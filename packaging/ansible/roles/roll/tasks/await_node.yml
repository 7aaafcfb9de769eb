- name: Wait for the restarted node
  block:
    # In a migration, one probe is enough, because the gate of the next node checks the whole cluster.
    - name: Wait until the node has taken the step
      kraft_check.migration.kraft_check:
        command: "{{ 'health' if kraft_stage is match('restart|upgrade') else 'stage ' + kraft_stage }}"
        only: "{{ kraft_node }}"
        args: >-
          {{ kraft_args + ['--wait', '--timeout', kraft_timeout]
             + (['--stable-for', kraft_stable_for, '--restarted-since', kraft_before.path] if kraft_stage == 'restart'
                else ['--samples', '1']) }}
        executable: "{{ kraft_check_executable }}"
      delegate_to: "{{ kraft_check_host }}"
      become: false
  rescue:
    - name: Name the command that shows why the node isn't back
      ansible.builtin.fail:
        msg: "{{ kraft_node }} isn't back. {{ kraft_diagnosis }}"
