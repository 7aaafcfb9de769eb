# ../meta/argument_specs.yml describes these variables.
kraft_stage: brokers-migrated
kraft_node: null
kraft_properties: /etc/kafka/server.properties
kraft_starts_stopped: true
kraft_together: []
kraft_at_once: 1
# With serial: 1, the play decides the order. A play with a single host can be one of many, so it waits for its turn.
kraft_any_order: "{{ ansible_play_batch | length == 1 and ansible_play_hosts_all | length > 1 and kraft_at_once | int == 1 }}"
kraft_args: []
kraft_check_host: localhost
kraft_check_executable: kraft-check
kraft_retries: 60
kraft_delay: 15
kraft_without_interruption: false
kraft_gate_args: []
kraft_snapshot: null
