# Ansible has no while loop, and limits the depth of includes. So this file only includes itself if nodes still remain.
- name: Run the fewest rounds that can finish the step
  ansible.builtin.include_tasks: round.yml
  loop: "{{ range((kraft_pending_ids | length / kraft_at_once | int) | round(0, 'ceil') | int) | list }}"
  loop_control:
    loop_var: kraft_round_index

- name: Continue with the remaining rounds
  ansible.builtin.include_tasks: rounds.yml
  when: kraft_pending_ids | length > 0
