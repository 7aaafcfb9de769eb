- name: Run one round
  when: kraft_rounds_left | int > 0
  block:
    - name: Stop after a failure
      ansible.builtin.assert:
        that: ansible_play_hosts | length == ansible_play_hosts_all | length
        fail_msg: "The play stops, because these hosts failed: {{ ansible_play_hosts_all | difference(ansible_play_hosts) | join(', ') }}."
        quiet: true
      run_once: true

    - name: Wait until the cluster is healthy, and ask for the rounds
      kraft_check.migration.kraft_check:
        command: gate {{ kraft_stage }}
        at_once: "{{ kraft_at_once }}"
        args: "{{ kraft_args }}"
        executable: "{{ kraft_check_executable }}"
      delegate_to: "{{ kraft_check_host }}"
      become: false
      run_once: true
      register: kraft_plan
      until: not (kraft_plan.retryable | default(false))
      retries: "{{ kraft_retries }}"
      delay: "{{ kraft_delay }}"

    - name: Require a plan
      ansible.builtin.assert:
        that: kraft_plan.verdict == 'done' or kraft_plan.rounds | length > 0
        fail_msg: The gate {{ kraft_stage }} has no rounds. Set kraft_at_once to 1.
        quiet: true
      run_once: true

    - name: Require a round for each node of an everyday restart
      ansible.builtin.assert:
        that: kraft_pending_ids is subset(kraft_planned_rounds | flatten)
        fail_msg: "The cluster doesn't have these nodes: {{ kraft_pending_ids | difference(kraft_planned_rounds | flatten) | join(', ') }}."
        quiet: true
      run_once: true
      when: kraft_stage == 'restart'

    - name: Require a host for the first round
      ansible.builtin.assert:
        that: kraft_planned_rounds[0] | intersect(kraft_play_nodes | map(attribute='id') | list) | length > 0
        fail_msg: "These nodes must restart first, but they aren't in this play: {{ kraft_plan.rounds[0] | join(', ') }}."
        quiet: true
      run_once: true
      when: kraft_stage != 'restart' and kraft_pending_rounds | length > 0

    - name: Choose the nodes of this round
      ansible.builtin.set_fact:
        kraft_round: "{{ (kraft_pending_rounds + [[]]) | first }}"
      run_once: true

    - name: Restart the nodes of this round
      ansible.builtin.include_tasks: node.yml
      when: kraft_progress.id in kraft_round

    - name: Count the remaining rounds
      ansible.builtin.set_fact:
        kraft_rounds_left: "{{ kraft_pending_rounds | length }}"
        kraft_idle_rounds: "{{ kraft_idle_rounds | int + 1 if kraft_round is subset(kraft_pending_ids) else 0 }}"
      run_once: true

    - name: Limit the rounds in which no node restarts
      ansible.builtin.assert:
        that: kraft_idle_rounds | int <= kraft_retries | int
        fail_msg: "The gate stays closed for these nodes: {{ kraft_round | join(', ') }}. Read the answers above."
        quiet: true
      run_once: true

    - name: Wait before asking again
      ansible.builtin.wait_for:
        timeout: "{{ kraft_delay }}"
      delegate_to: "{{ kraft_check_host }}"
      become: false
      run_once: true
      when: kraft_idle_rounds | int > 0
