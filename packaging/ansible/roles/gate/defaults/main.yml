# ../meta/argument_specs.yml describes these variables.
kraft_stage: brokers-migrated
kraft_node: null
kraft_together: []
kraft_at_once: 1
kraft_args: []
kraft_check_host: localhost
kraft_check_executable: kraft-check
kraft_retries: 60
kraft_delay: 15
kraft_without_interruption: false
kraft_gate_args: []
kraft_snapshot: null
