- name: Look for the process of the node
  ansible.builtin.import_tasks: process.yml

- name: Ask the gate again
  ansible.builtin.import_tasks: ask.yml
  vars:
    kraft_has_ended: "{{ kraft_process.rc == 0 }}"
    kraft_needs_host: false
