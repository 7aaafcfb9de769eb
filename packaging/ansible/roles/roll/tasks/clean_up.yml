- name: Delete the temporary file with the next properties
  ansible.builtin.file:
    path: "{{ kraft_next_file }}"
    state: absent
  changed_when: false
  check_mode: false
