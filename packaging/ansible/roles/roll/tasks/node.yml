# The restart command can return before the node has stopped, so an everyday restart is compared with a snapshot.
- name: Create a file for the state before the restart
  ansible.builtin.tempfile:
    prefix: kraft-check-
  register: kraft_before
  delegate_to: "{{ kraft_check_host }}"
  become: false
  changed_when: false
  when: kraft_stage == 'restart'

- name: Wait for the turn of this node
  ansible.builtin.include_role:
    name: kraft_check.migration.gate
  vars:
    kraft_snapshot: "{{ kraft_before.path | default(none) }}"
    kraft_together: "{{ kraft_round if not kraft_is_alone | bool else [] }}"
  when: kraft_is_alone | bool or kraft_stage == 'restart'

- name: Confirm the turn of this node
  ansible.builtin.include_tasks: turn.yml
  when: not kraft_is_alone | bool and kraft_stage != 'restart'

- name: Take the node to the next stage
  when: kraft_gate.verdict == 'open'
  block:
    - name: Try the next properties file
      ansible.builtin.include_tasks: next_file.yml

    - name: Read the owner and the mode of the properties file
      ansible.builtin.stat:
        path: "{{ kraft_properties }}"
        follow: true
        get_checksum: false
      register: kraft_former

    # The diff of this module would print secrets.
    - name: Replace the properties file, and keep a copy
      ansible.builtin.copy:
        src: "{{ kraft_next.path }}"
        dest: "{{ kraft_properties }}"
        remote_src: true
        follow: true
        backup: true
        owner: "{{ kraft_former.stat.uid }}"
        group: "{{ kraft_former.stat.gid }}"
        mode: "{{ kraft_former.stat.mode }}"
      diff: false
      when: kraft_tried.verdict == 'open'

    - name: Restart Kafka
      ansible.builtin.command: "{{ kraft_restart }}"
      changed_when: true
      when: kraft_tried.verdict == 'open'

    - name: Wait until the node has taken the step
      kraft_check.migration.kraft_check:
        command: wait {{ kraft_stage }}
        only: "{{ kraft_node }}"
        args: "{{ kraft_args + ['--timeout', kraft_timeout] }}"
        executable: "{{ kraft_check_executable }}"
      delegate_to: "{{ kraft_check_host }}"
      become: false
      when: not ansible_check_mode and kraft_stage != 'restart'

    - name: Wait until the node has restarted, and the cluster is healthy
      kraft_check.migration.kraft_check:
        command: wait health
        only: "{{ kraft_node }}"
        args: "{{ kraft_args + ['--timeout', kraft_timeout, '--stable-for', kraft_stable_for, '--restarted-since', kraft_before.path] }}"
        executable: "{{ kraft_check_executable }}"
      delegate_to: "{{ kraft_check_host }}"
      become: false
      when: not ansible_check_mode and kraft_stage == 'restart'
  always:
    - name: Delete the temporary file
      ansible.builtin.include_tasks: clean_up.yml

- name: Delete the state before the restart
  ansible.builtin.file:
    path: "{{ kraft_before.path }}"
    state: absent
  delegate_to: "{{ kraft_check_host }}"
  become: false
  changed_when: false
  when: kraft_before.path is defined

- name: Mark this node as finished
  ansible.builtin.set_fact:
    kraft_progress: "{{ kraft_progress | combine({'pending': false}) }}"
  when: not kraft_is_alone | bool and kraft_gate.verdict in ['open', 'done']
