- name: Require one host at a time
  ansible.builtin.assert:
    that: [kraft_node is not none, ansible_play_batch | length == 1]
    fail_msg: Set kraft_node for each host, and serial to 1 for the play.
    quiet: true
  when: kraft_at_once | int == 1

- name: Require all hosts in one batch
  ansible.builtin.assert:
    that: [kraft_node is not none, ansible_play_batch | length == ansible_play_hosts_all | length]
    fail_msg: Set kraft_node for each host. With kraft_at_once above 1, remove serial from the play.
    quiet: true
  when: kraft_at_once | int != 1 and not kraft_tries_controller | bool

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

- name: Restart this node
  ansible.builtin.include_tasks: node.yml
  when: kraft_at_once | int == 1 and not kraft_only_tries | bool

- name: Restart the nodes round by round
  when: kraft_at_once | int != 1 and not kraft_only_tries | bool
  block:
    - name: Mark this node as pending
      ansible.builtin.set_fact:
        kraft_progress: {id: "{{ kraft_node.split('/') | last }}", pending: true}
        kraft_rounds_left: 1
        kraft_idle_rounds: 0

    - name: Start the rounds
      ansible.builtin.include_tasks: rounds.yml
