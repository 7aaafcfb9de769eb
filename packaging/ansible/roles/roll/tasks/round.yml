- name: Run one round
  when: kraft_pending_ids | length > 0
  block:
    - name: Stop after a failure
      ansible.builtin.assert:
        that: ansible_play_hosts | length == ansible_play_hosts_all | length
        fail_msg: "The play stops, because these hosts failed: {{ ansible_play_hosts_all | difference(ansible_play_hosts) | join(', ') }}."
        quiet: true
      run_once: true

    - name: Wait until the cluster is healthy, and ask which nodes are next
      kraft_check.migration.kraft_check:
        command: gate {{ kraft_stage }}
        at_once: "{{ kraft_at_once }}"
        # With -o next, the gate stays closed until it can name a node.
        args: "{{ kraft_args + kraft_decisions + kraft_soak_args + kraft_order_args + kraft_wait_args + ['--repeated-on-hosts', '-o', 'next=/dev/null'] }}"
        executable: "{{ kraft_check_executable }}"
      delegate_to: "{{ kraft_check_host }}"
      become: false
      run_once: true
      register: kraft_plan

    - name: Choose the nodes of this round
      ansible.builtin.set_fact:
        kraft_round: "{{ kraft_plan.next | map(attribute='node') | map('regex_replace', '^.*/', '') | intersect(kraft_pending_ids) }}"
      run_once: true

    - name: Confirm that this node has taken the step
      ansible.builtin.include_tasks: finished.yml
      when: kraft_round | length == 0 and kraft_progress.pending

    - name: Restart the nodes of this round
      ansible.builtin.include_tasks: node.yml
      when: kraft_progress.id in kraft_round

    - name: Wait if no node has restarted in this round
      ansible.builtin.include_tasks: idle_round.yml
      when: kraft_round | length > 0 and kraft_round is subset(kraft_pending_ids)
