# For a host without kraft-check. Its disks, keystores and connections aren't tried. Base64 keeps every byte of the file.
- name: Read the properties file
  ansible.builtin.slurp:
    src: "{{ kraft_properties }}"
  register: kraft_content
  no_log: true

- name: Create a private directory for a copy
  ansible.builtin.tempfile:
    prefix: kraft-check-
    state: directory
  register: kraft_copy
  delegate_to: "{{ kraft_check_host }}"
  become: false
  changed_when: false
  check_mode: false

- name: Check the copy
  check_mode: false
  block:
    - name: Write the copy
      ansible.builtin.shell:
        cmd: base64 -d >{{ (kraft_copy.path + '/server.properties') | quote }}
        stdin: "{{ kraft_content.content }}"
      delegate_to: "{{ kraft_check_host }}"
      become: false
      changed_when: false
      no_log: true

    - name: Ask the gate with the copy
      kraft_check.migration.kraft_check:
        command: gate {{ kraft_tried_gate }}
        only: "{{ kraft_node }}"
        at_once: "{{ kraft_at_once }}"
        args: >-
          {{ kraft_file_args + ['--server-properties', kraft_copy.path + '/server.properties']
             + (['--accept', 'process-ended'] if kraft_process.rc | default(1) == 0 else [])
             + (['-o', 'properties=' + kraft_copy.path + '/next.properties'] if kraft_writes_file else []) }}
        executable: "{{ kraft_check_executable }}"
      delegate_to: "{{ kraft_check_host }}"
      become: false
      environment: "{{ kraft_file_environment }}"
      register: kraft_tried
      until: kraft_is_answered | bool
      retries: "{{ kraft_retries }}"
      delay: "{{ kraft_delay }}"
      failed_when: false

    - name: Read the next file
      ansible.builtin.slurp:
        src: "{{ kraft_copy.path }}/next.properties"
      delegate_to: "{{ kraft_check_host }}"
      become: false
      register: kraft_content
      no_log: true
      when: kraft_writes_file and kraft_tried.verdict == 'open'

    - name: Write the next file on this host
      ansible.builtin.shell:
        cmd: umask 077 && base64 -d >{{ kraft_next_file | quote }}
        stdin: "{{ kraft_content.content }}"
      changed_when: false
      no_log: true
      when: kraft_writes_file and kraft_tried.verdict == 'open'
  always:
    - name: Delete the copy
      ansible.builtin.file:
        path: "{{ kraft_copy.path }}"
        state: absent
      delegate_to: "{{ kraft_check_host }}"
      become: false
      changed_when: false
