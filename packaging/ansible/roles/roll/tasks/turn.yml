# A new topic can move this node to a later round. Waiting here would block the hosts that come first, so the node skips this round.
- name: Ask whether this node may restart in this round
  kraft_check.migration.kraft_check:
    command: gate {{ kraft_stage }}
    only: "{{ kraft_node }}"
    at_once: "{{ kraft_at_once }}"
    args: "{{ kraft_args + (['--without-interruption'] if kraft_without_interruption | bool else []) }}"
    executable: "{{ kraft_check_executable }}"
  delegate_to: "{{ kraft_check_host }}"
  become: false
  register: kraft_gate
  failed_when: kraft_gate.verdict | default(none) not in ['open', 'done'] and not (kraft_gate.retryable | default(false))

- name: Show the answer, with the topics that will be interrupted
  ansible.builtin.debug:
    msg: >-
      {{ [kraft_gate.msg | default(kraft_gate.report.summary)]
         + kraft_gate.report.warnings | default([]) | map(attribute='message') | list }}
