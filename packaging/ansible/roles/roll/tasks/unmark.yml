- name: Delete the mark of the restart
  ansible.builtin.file:
    path: "{{ kraft_mark }}"
    state: absent
  changed_when: false
