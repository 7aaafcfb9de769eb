- name: Delete the temporary file with the next properties
  ansible.builtin.file:
    path: "{{ kraft_next.path }}"
    state: absent
  changed_when: false
  check_mode: false
  when: kraft_next.path is defined
