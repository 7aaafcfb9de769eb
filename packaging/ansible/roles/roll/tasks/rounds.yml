# Ansible has no while loop, and limits the depth of includes. So this file only includes itself when the plan has grown.
- name: Run the planned rounds
  ansible.builtin.include_tasks: round.yml
  loop: "{{ range(kraft_rounds_left | int) | list }}"
  loop_control:
    loop_var: kraft_round_index

- name: Continue with the remaining rounds
  ansible.builtin.include_tasks: rounds.yml
  when: kraft_rounds_left | int > 0 and not ansible_check_mode
