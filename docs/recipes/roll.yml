# Takes all nodes to the next stage of the migration, in the order of the gate. Stops at the first failure.
# It rewrites server.properties. If a template owns that file, its next run would undo the step, so use template.yml instead.
#
#   ansible-playbook -i inventory.yml roll.yml -e kraft_stage=brokers-in-migration
#   ansible-playbook -i inventory.yml roll.yml -e kraft_stage=brokers-migrated
#
# With -e kraft_at_once=5, up to five brokers that share no partition restart in each round. Set --forks to at least this number.
#
# For an everyday rolling restart, use kraft_stage=restart. The play prints the topics that each restart interrupts. To stop it
# before such a restart, add -e kraft_without_interruption=true.
#
# The roles come with the packages of kraft-check. In a checkout, install them once:
#
#   ansible-galaxy collection install ./packaging/ansible
#
# kraft-check runs on the Ansible controller, and reads the addresses and the expected brokers from its config file: see README.md.
# List each host in the inventory with its node:
#
#   kafka_brokers:
#     hosts:
#       b1.example: {kraft_node: broker/1}
#       b2.example: {kraft_node: broker/2}
#       b3.example: {kraft_node: broker/3}
#   kafka_controllers:
#     hosts:
#       c1.example: {kraft_node: controller/3001, kraft_properties: /etc/kafka/controller.properties}
#
# Install kraft-check and its config file on these hosts, too. Each host then tries its next file before it restarts. The old
# file stays next to the new one. --check --diff previews the changes of all hosts.
#
# If Kafka's file isn't /etc/kafka/server.properties, or its service isn't kafka, also set kraft_properties and kraft_restart there.
# A host with kraft-check refuses a kraft_restart that would miss its node, or stop another one.
#
# If a file has a change that isn't part of the step, the play stops before that restart. To consent, as for an everyday restart
# after an edit, add -e kraft_accept=only-changes-of-step.
#
# The last step can't be undone, so it needs a soak period. Save its proof once all brokers run KRaft, and finalize when the period
# has ended. Instead of the two variables, you can set soak and soak-proof in the config file of kraft-check.
#
#   kraft-check status --cluster production --snapshot soak.json
#   ansible-playbook -i inventory.yml roll.yml -e kraft_soak=72h -e kraft_soak_proof="$PWD/soak.json" -e kraft_stage=finalized
---
# Ansible reports success for a play without hosts.
- name: Check the inventory
  hosts: all,localhost
  gather_facts: false
  any_errors_fatal: true
  vars:
    kraft_groups: &groups >-
      {{ {'finalized': 'kafka_controllers', 'restart': 'kafka_controllers:kafka_brokers'}[kraft_stage | default('')]
         | default('kafka_brokers') }}
  tasks:
    - name: Require a host for this step
      ansible.builtin.assert:
        that: query('inventory_hostnames', kraft_groups) | intersect(ansible_play_hosts_all) | length > 0
        fail_msg: This step restarts {{ kraft_groups }}, but no host matches. Check the inventory and --limit.
        quiet: true
      run_once: true

- name: Try the files of the controllers before the first broker restarts
  hosts: "{{ 'kafka_controllers' if kraft_stage | default('') == 'brokers-in-migration' else '!all' }}"
  serial: 1
  max_fail_percentage: 0
  gather_facts: false
  become: true
  vars:
    kraft_args: [--cluster, production]
  tasks:
    - name: Try the file of this controller
      ansible.builtin.include_role:
        name: kraft_check.migration.roll
      vars:
        kraft_tries_controller: true

- name: Take each node to the next stage
  hosts: *groups
  max_fail_percentage: 0
  gather_facts: false
  become: true
  vars:
    kraft_args: [--cluster, production]
    kraft_strict: true
    # Each task then needs one command over ssh instead of five. Remove this line if sudo has requiretty.
    ansible_pipelining: true
  roles:
    - kraft_check.migration.roll
