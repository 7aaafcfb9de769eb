- name: Count the rounds since the last restart
  ansible.builtin.set_fact:
    kraft_idle:
      pending: "{{ kraft_pending_ids }}"
      rounds: "{{ kraft_idle.rounds | int + 1 if kraft_idle.pending == kraft_pending_ids else 1 }}"
  run_once: true

- name: Limit the rounds in which no node restarts
  ansible.builtin.assert:
    that: kraft_idle.rounds | int <= kraft_retries | int
    fail_msg: "The gate stays closed for these nodes: {{ kraft_round | join(', ') }}. Read the answers above."
    quiet: true
  run_once: true

- name: Wait before asking again
  ansible.builtin.wait_for:
    timeout: "{{ kraft_delay }}"
  delegate_to: "{{ kraft_check_host }}"
  become: false
  run_once: true
