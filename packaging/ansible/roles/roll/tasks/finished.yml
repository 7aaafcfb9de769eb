# The gate is done, or the next node isn't in this play.
- name: Ask the gate about this node
  kraft_check.migration.kraft_check:
    command: gate {{ kraft_stage }}
    only: "{{ kraft_node }}"
    args: "{{ kraft_args + kraft_order_args }}"
    executable: "{{ kraft_check_executable }}"
  delegate_to: "{{ kraft_check_host }}"
  become: false
  register: kraft_gate
  failed_when: false

- name: Require the host of the next node
  ansible.builtin.assert:
    that: kraft_gate.verdict == 'done'
    fail_msg: >-
      {{ "These nodes must restart first, but they aren't in this play: " ~ kraft_plan.next | map(attribute='node') | join(', ') ~ '.'
         if kraft_plan.next else kraft_gate.msg | default('') }}
    quiet: true

- name: Note that the restart of an earlier play has ended
  ansible.builtin.import_tasks: unmark.yml
  when: kraft_unfinished.stat.exists

- name: Mark this node as finished
  ansible.builtin.set_fact:
    kraft_progress: "{{ kraft_progress | combine({'pending': false}) }}"
