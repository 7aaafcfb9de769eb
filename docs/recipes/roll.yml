# Takes all brokers to the next stage of the migration, one at a time. Stops at the first failure, so at most one broker is down.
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
# List the brokers in the inventory in the order of their ids, each with its node:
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
#
# To finalize the migration, use the controllers with kraft_stage=finalized, and without kraft_at_once. This can't be undone. Set
# soak and soak-proof in the config file of kraft-check first, so that the gate stays closed for a soak period of some days.
---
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

- name: Take each broker to the next stage
  hosts: kafka_brokers
  serial: "{{ 1 if kraft_at_once | default(1) | int == 1 else '100%' }}"
  max_fail_percentage: 0
  gather_facts: false
  become: true
  vars:
    kraft_args: [--cluster, production]
  roles:
    - kraft_check.migration.roll
