# Renders server.properties on every host, and restarts each node in its turn. See ../templates.md.
---
- name: Configure Kafka
  hosts: kafka_brokers:kafka_controllers
  # Each host waits for its own turn, so it must not wait for the other hosts.
  strategy: free
  gather_facts: false
  become: true
  vars:
    kafka_file: "{{ kafka_properties | default('/etc/kafka/server.properties') }}"
    kafka_wait: --wait --timeout 24h --no-progress 15m
    # --strict refuses any change that isn't part of the step.
    kafka_gate_flags: >-
      --strict --installed-as {{ kafka_file | quote }}
      {{ '--accept ' ~ kafka_accept if kafka_accept is defined else '' }}
      {{ '--' ~ kafka_delivery if kafka_delivery is defined else kafka_wait }}
  tasks:
    - name: Render the file, if the node will work with it
      ansible.builtin.template:
        src: server.properties.j2
        dest: "{{ kafka_file }}"
        follow: true
        backup: true
        validate: >-
          {{ kraft_recipes | default('/usr/share/kraft-check') }}/check-file.sh {{ kafka_phase }} {{ kafka_node }} %s {{ kafka_gate_flags }}
      # The file can have passwords.
      diff: false

    - name: Ask whether the node must restart for this phase
      ansible.builtin.command: >-
        kraft-check gate {{ kafka_phase }} {{ kafka_node }} --server-properties {{ kafka_file | quote }} {{ kafka_gate_flags }} -o lines
      register: kafka_gate
      changed_when: false
      failed_when: kafka_gate.rc not in [0, 4]
      when: kafka_phase not in ['zookeeper', 'quorum-provisioned'] and kafka_delivery is not defined

    - name: Take the step
      when: kafka_gate is not skipped and kafka_gate.rc == 0
      block:
        - name: Show the answer and the warnings
          ansible.builtin.debug:
            msg: "{{ kafka_gate.stdout_lines | select('match', 'answer|warning|not-tried') | list }}"

        - name: Restart Kafka
          ansible.builtin.command: "{{ kafka_restart | default('systemctl restart kafka') }}"
          changed_when: true

        - name: Wait until the node has taken the step
          ansible.builtin.command: kraft-check stage {{ kafka_phase }} {{ kafka_node }} --wait
          changed_when: false
