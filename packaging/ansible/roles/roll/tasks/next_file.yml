# Returns kraft_tried. If its verdict is open, kraft_next_file on this host has the next properties.
- name: Ask the gate with the file on this host
  kraft_check.migration.kraft_check:
    command: gate {{ kraft_tried_gate }}
    only: "{{ kraft_node }}"
    at_once: "{{ kraft_at_once }}"
    args: >-
      {{ kraft_file_args + ['--server-properties', kraft_properties]
         + (['--installed-as', kraft_properties] if kraft_strict | bool else [])
         + (['--restart-command', kraft_restart] if kraft_writes_file else [])
         + (['-o', 'properties=' + kraft_next_file] if kraft_writes_file else []) }}
    executable: "{{ kraft_host_executable }}"
  environment: "{{ kraft_file_environment }}"
  register: kraft_tried
  until: kraft_is_answered | bool
  retries: "{{ kraft_retries }}"
  delay: "{{ kraft_delay }}"
  failed_when: false
  when: kraft_on_host.rc | default(1) == 0

- name: Check the file on another host
  ansible.builtin.include_tasks: elsewhere.yml
  when: kraft_on_host.rc | default(1) != 0

- name: Show the changes and the warnings
  ansible.builtin.debug:
    msg:
      answer: "{{ kraft_tried.msg | default(kraft_tried.report.summary) | default('kraft-check has not answered.') }}"
      error_of_python: "{{ kraft_tried.module_stderr | default('') ~ kraft_tried.module_stdout | default('') }}"
      changes: "{{ kraft_tried.report.server_properties.changes | default([]) }}"
      not_tried: "{{ kraft_tried.report.not_tried | default([]) }}"
      warnings: "{{ kraft_tried.report.warnings | default([]) | map(attribute='message') | list }}"

- name: Require a file that works
  ansible.builtin.fail:
    msg: "{{ kraft_tried.msg | default('kraft-check has not answered.') }}"
  when:
    - kraft_tried.verdict | default(none) not in ['open', 'done']
    - not (kraft_may_skip_round | bool and kraft_tried.retryable | default(false))
    - not (ansible_check_mode and kraft_tried.report.server_properties.fits | default(false) is not false)
