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
    fail_msg: Set kraft_node for each host, and remove serial from the play.
    quiet: true

# Kafka's data directory has the id, too, even if Kafka generated it.
- name: Read the id of this host's node
  ansible.builtin.shell: |
    data=$(sed -nE 's/^[[:space:]]*log\.dirs?[[:space:]]*[=:][[:space:]]*([^,]*[^,[:space:]]).*/\1/p' "$FILE" | tail -n 1)
    sed -nE 's/^[[:space:]]*(broker|node)\.id[[:space:]]*[=:][[:space:]]*([0-9]+)[[:space:]]*$/\2/p' \
      "$FILE" "$data/meta.properties" | sort -u
  environment:
    FILE: "{{ kraft_properties }}"
  register: kraft_id
  changed_when: false
  check_mode: false

- name: Require the properties file of this node
  ansible.builtin.assert:
    that: kraft_id.stdout_lines == [kraft_node.split('/') | last]
    fail_msg: >-
      {{ kraft_properties }} isn't the file of {{ kraft_node }}. Its id is: {{ kraft_id.stdout_lines | join(', ') or 'unknown' }}.
      Correct kraft_node or kraft_properties of this host.
    quiet: true

# No node restarts, so a preview doesn't wait for the turn of this one.
- name: Only try the file
  when: kraft_only_tries | bool
  block:
    - name: Try the next properties file
      ansible.builtin.include_tasks: next_file.yml
  always:
    - name: Delete the temporary file
      ansible.builtin.include_tasks: clean_up.yml

- name: Restart this node in its turn
  ansible.builtin.include_tasks: node.yml
  when: kraft_is_alone | bool and not kraft_only_tries | bool

- name: Restart the nodes in the order of the gate
  when: not kraft_is_alone | bool and not kraft_only_tries | bool
  block:
    - name: Mark this node as pending
      ansible.builtin.set_fact:
        kraft_progress: {id: "{{ kraft_node.split('/') | last }}", pending: true}
        kraft_idle_rounds: 0

    - name: Begin an everyday restart
      ansible.builtin.include_tasks: begin_restart.yml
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
      when: kraft_stage == 'restart'
