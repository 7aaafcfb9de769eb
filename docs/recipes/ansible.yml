# Runs the next step only if a stage of the migration is complete.
#
#   ansible-playbook ansible.yml -e kraft_stage=brokers-migrated
#
# The module comes with the packages of kraft-check. In a checkout, install it once:
#
#   ansible-galaxy collection install ./packaging/ansible
---
- name: Next step of the migration
  hosts: localhost
  gather_facts: false
  vars:
    kraft_stage: brokers-migrated
    kraft_args: [-b, b1.example:9092, -C, c1.example:9093, --expect-brokers, 1-3]
    kraft_retries: 60
    kraft_delay: 15
  tasks:
    # Fails unless the stage is complete and the cluster is healthy. It only reads, so it also runs with --check.
    - name: Gate
      kraft_check.migration.kraft_check:
        command: stage {{ kraft_stage }} --health
        args: "{{ kraft_args }}"
      register: kraft
      until: not (kraft.retryable | default(false))
      retries: "{{ kraft_retries }}"
      delay: "{{ kraft_delay }}"

    - name: Next step
      ansible.builtin.debug:
        msg: "{{ kraft_stage }} is complete: restart, or finalize, here"
