# Returns kraft_gate. Its verdict is open, or done if the steps have been taken.
- name: Ask whether the next steps may be taken
  kraft_check.migration.kraft_check:
    command: gate {{ kraft_stage }}
    only: "{{ kraft_together | join(',') or kraft_node or omit }}"
    at_once: "{{ kraft_at_once }}"
    args: >-
      {{ kraft_args + kraft_gate_args + (['--without-interruption'] if kraft_without_interruption | bool else [])
         + (['--any-order'] if kraft_any_order | bool else []) + (['--snapshot', kraft_snapshot] if kraft_snapshot else []) }}
    executable: "{{ kraft_check_executable }}"
  delegate_to: "{{ kraft_check_host }}"
  become: false
  register: kraft_gate
  until: not (kraft_gate.retryable | default(false))
  retries: "{{ kraft_retries }}"
  delay: "{{ kraft_delay }}"

- name: Show the answer, with the topics that will be interrupted
  ansible.builtin.debug:
    msg: "{{ [kraft_gate.report.summary] + kraft_gate.report.warnings | default([]) | map(attribute='message') | list }}"
