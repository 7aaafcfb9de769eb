# Runs once, on all hosts at the same time, so that the turn of a node needs few tasks.

# Kafka's data directory has the id, too, even if Kafka generated it. This host might not have kraft-check.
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

- name: Find out whether kraft-check on this host can try the file
  ansible.builtin.shell: |
    "$KRAFT" config {{ kraft_args | map('quote') | join(' ') }}
  environment:
    KRAFT: "{{ kraft_host_executable }}"
  register: kraft_on_host
  changed_when: false
  failed_when: false
  check_mode: false
  when: kraft_try_on_host | bool

- name: Find out whether an earlier play has left its restart unfinished
  ansible.builtin.stat:
    path: "{{ kraft_mark }}"
    get_checksum: false
  register: kraft_unfinished
