# Returns kraft_gate. Its verdict is open, or done if the steps have been taken.
- name: Ask the gate
  ansible.builtin.import_tasks: ask.yml
  vars:
    kraft_has_ended: false
    kraft_needs_host: "{{ kraft_is_stopped }}"

- name: Let this host tell whether its node is down or starting
  ansible.builtin.include_tasks: stopped.yml
  when: kraft_is_stopped | bool

- name: Show the answer, with the topics that will be interrupted
  ansible.builtin.debug:
    msg: "{{ [kraft_gate.report.summary] + kraft_gate.report.warnings | default([]) | map(attribute='message') | list }}"
