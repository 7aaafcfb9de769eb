# ../meta/argument_specs.yml describes these variables.
kraft_stage: brokers-migrated
kraft_node: null
kraft_properties: /etc/kafka/server.properties
kraft_restart: systemctl restart kafka
kraft_at_once: 1
# With serial: 1, the play decides the order. A play with a single host can be one of many, so it waits for its turn.
kraft_any_order: "{{ ansible_play_batch | length == 1 and ansible_play_hosts_all | length > 1 and kraft_at_once | int == 1 }}"
kraft_args: []
kraft_check_host: localhost
kraft_check_executable: kraft-check
kraft_retries: 60
kraft_delay: 15
kraft_without_interruption: false
kraft_strict: false
kraft_accept: ""
kraft_soak: null
kraft_soak_proof: null
kraft_try_on_host: true
kraft_host_executable: kraft-check
kraft_tries_controller: false
kraft_timeout: 15m
kraft_stable_for: 20s
kraft_leaders_back: false
kraft_resume_file: null
