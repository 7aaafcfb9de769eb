# Returns kraft_tried. If its verdict is open, kraft_next.path on this host has the next properties file.
- name: Find out whether kraft-check on this host can try the file
  ansible.builtin.shell: |
    "$KRAFT" gate --help | grep -q -e --server-properties && "$KRAFT" config {{ kraft_args | map('quote') | join(' ') }}
  environment:
    KRAFT: "{{ kraft_host_executable }}"
  register: kraft_on_host
  changed_when: false
  failed_when: false
  check_mode: false
  when: kraft_try_on_host | bool

- name: Create a temporary file for the next properties
  ansible.builtin.tempfile:
    prefix: kraft-check-
  register: kraft_next
  changed_when: false
  check_mode: false

- name: Try the file on this host
  when: kraft_on_host.rc | default(1) == 0
  block:
    - name: Ask the gate with the file
      kraft_check.migration.kraft_check:
        command: gate {{ kraft_tried_gate }}
        only: "{{ kraft_node }}"
        at_once: "{{ kraft_at_once }}"
        args: "{{ kraft_args + ['--server-properties', kraft_properties] + (['-o', 'properties=' + kraft_next.path] if kraft_writes_file else []) }}"
        executable: "{{ kraft_host_executable }}"
      register: kraft_answer
      until: kraft_is_answered | bool
      retries: "{{ kraft_retries }}"
      delay: "{{ kraft_delay }}"
      failed_when: false

    - name: Keep the answer
      ansible.builtin.set_fact:
        kraft_tried: "{{ kraft_answer }}"

- name: Check the file on another host
  ansible.builtin.include_tasks: elsewhere.yml
  when: kraft_on_host.rc | default(1) != 0

- name: Show the changes, and what wasn't tried
  ansible.builtin.debug:
    msg:
      changes: "{{ kraft_tried.report.server_properties.changes | default([]) }}"
      not_tried: "{{ kraft_tried.report.not_tried | default([]) }}"
      warnings: "{{ kraft_tried.report.warnings | default([]) | map(attribute='message') | list }}"

- name: Require a file that works
  ansible.builtin.assert:
    that: >-
      kraft_tried.verdict in ['open', 'done']
      or ansible_check_mode and kraft_tried.report.server_properties.fits | default(false) is not false
    fail_msg: "{{ kraft_tried.msg | default('kraft-check has not answered.') }}"
    quiet: true
