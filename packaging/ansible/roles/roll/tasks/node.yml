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
    kraft_gate_args: "{{ kraft_decisions + kraft_soak_args + kraft_resume_args + ['--repeated-on-hosts'] }}"
    # Somebody else can have stopped the node on purpose.
    kraft_starts_stopped: "{{ kraft_unfinished.stat.exists }}"
    kraft_snapshot: "{{ kraft_before.path | default(none) }}"
    kraft_together: "{{ kraft_round if not kraft_is_alone | bool else [] }}"
  when: kraft_is_alone | bool or kraft_stage == 'restart'

# The gate that tries the file also confirms the turn of the node.
- name: Take the node to the next stage
  when: kraft_is_due | bool
  block:
    - name: Try the next properties file
      ansible.builtin.import_tasks: next_file.yml

    - name: Replace the file, and restart Kafka
      ansible.builtin.import_tasks: restart.yml
      when: kraft_tried.verdict == 'open'
  always:
    - name: Delete the temporary file
      ansible.builtin.import_tasks: clean_up.yml

- name: Wait until the node is back
  ansible.builtin.import_tasks: await_node.yml
  when: kraft_is_due | bool and kraft_tried.verdict in ['open', 'done']

- name: Note that the restart has ended
  ansible.builtin.import_tasks: unmark.yml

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
  when: not kraft_is_alone | bool and kraft_tried.verdict in ['open', 'done']
