# Ansible removes a failed host from the batch, so this is decided once.
- name: Find out whether the play has one host at a time
  ansible.builtin.set_fact:
    kraft_is_alone: "{{ ansible_play_batch | length == 1 }}"

- name: Require all hosts in one batch
  ansible.builtin.assert:
    that:
      - kraft_node is not none
      - >-
        ansible_play_batch | length == ansible_play_hosts_all | length
        or kraft_is_alone | bool and (kraft_at_once | int == 1 or kraft_tries_controller | bool)
    fail_msg: Set kraft_node for each host. The play needs either no serial, or serial 1 without kraft_at_once.
    quiet: true

- name: Require a step whose end this role can wait for
  ansible.builtin.assert:
    that: kraft_stage != 'rollback'
    fail_msg: This role doesn't roll back. Use roll.sh, or the role gate around your own restart.
    quiet: true

- name: Inspect this host
  ansible.builtin.import_tasks: inspect_host.yml

# No node restarts, so a preview doesn't wait for the turn of this one.
- name: Only try the file
  when: kraft_only_tries | bool
  block:
    - name: Try the next properties file
      ansible.builtin.include_tasks: next_file.yml
  always:
    - name: Delete the temporary file
      ansible.builtin.include_tasks: clean_up.yml

- name: Begin or continue an everyday restart
  ansible.builtin.include_tasks: begin_restart.yml
  when: kraft_is_resumable | bool and not kraft_only_tries | bool

- name: Restart this node in its turn
  ansible.builtin.include_tasks: node.yml
  when: kraft_is_alone | bool and not kraft_only_tries | bool

- name: Start this node if an earlier play has left it down
  ansible.builtin.include_tasks: resume.yml
  when: kraft_unfinished.stat.exists and not kraft_is_alone | bool and not kraft_only_tries | bool

- name: Restart the nodes in the order of the gate
  when: not kraft_is_alone | bool and not kraft_only_tries | bool
  block:
    - name: Mark this node as pending
      ansible.builtin.set_fact:
        kraft_progress: {id: "{{ kraft_node.split('/') | last }}", pending: true}
        kraft_idle: {pending: [], rounds: 0}

    - name: Begin an everyday restart
      ansible.builtin.include_tasks: begin_restart.yml
      when: kraft_stage == 'restart' and not kraft_is_resumable | bool

    - name: Require a node for each host
      ansible.builtin.assert:
        that: kraft_play_ids is subset(kraft_cluster_ids)
        fail_msg: "The cluster doesn't have these nodes: {{ kraft_play_ids | difference(kraft_cluster_ids) | join(', ') }}."
        quiet: true
      run_once: true
      when: kraft_stage == 'restart'

    - name: Start the rounds
      ansible.builtin.include_tasks: rounds.yml

- name: Delete the snapshot from the start
  ansible.builtin.file:
    path: "{{ kraft_start }}"
    state: absent
  delegate_to: "{{ kraft_check_host }}"
  become: false
  run_once: true
  changed_when: false
  when:
    - kraft_stage == 'restart' and not kraft_only_tries | bool
    - not kraft_is_alone | bool or kraft_is_resumable | bool and inventory_hostname == ansible_play_hosts_all | last
