- name: Look for the process of the node
  ansible.builtin.include_role:
    name: kraft_check.migration.gate
    tasks_from: process

# No round begins while a node is down, so it asks its own gate, as with serial 1.
- name: Start the node
  ansible.builtin.include_tasks: node.yml
  vars:
    kraft_is_alone: true
  when: kraft_process.rc == 0
