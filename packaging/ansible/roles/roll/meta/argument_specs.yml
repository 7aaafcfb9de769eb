argument_specs:
  main:
    short_description: Restart the nodes of the play in the order of the gate
    options:
      kraft_stage:
        description: The next stage of the migration, restart for an everyday restart, or upgrade 3.9 to raise the protocol.
        type: str
        default: brokers-migrated
      kraft_node:
        description: The node of this host, such as broker/7. Required.
        type: raw
      kraft_properties:
        description: The properties file of Kafka.
        type: str
        default: /etc/kafka/server.properties
      kraft_restart:
        description: The shell command that restarts Kafka on this host.
        type: str
        default: systemctl restart kafka
      kraft_at_once:
        description: How many brokers may restart at the same time, if they share no partition. Replaces at-once in the config file.
        type: int
        default: 1
      kraft_any_order:
        description: Whether the play restarts one node at a time, in its own order. The default is true if it has serial 1.
        type: raw
      kraft_args:
        description: How kraft-check reaches the cluster, with one item for each word.
        type: list
        elements: str
        default: []
      kraft_check_host:
        description: The host on which kraft-check asks the cluster.
        type: str
        default: localhost
      kraft_check_executable:
        description: The path of kraft-check on that host.
        type: str
        default: kraft-check
      kraft_retries:
        description: How often to ask again for something that can change by itself, such as a replica that isn't in sync.
        type: int
        default: 60
      kraft_delay:
        description: The seconds between two retries.
        type: float
        default: 15
      kraft_without_interruption:
        description: Fail if clients couldn't use a topic while the node is down. Otherwise, the role prints these topics.
        type: bool
        default: false
      kraft_strict:
        description: Refuse a change that isn't part of the step, and a file that the node doesn't use.
        type: bool
        default: false
      kraft_accept:
        description: The ids of findings that you have checked yourself, separated by commas, such as only-changes-of-step.
        type: str
        default: ""
      kraft_soak:
        description: The soak period before finalizing, such as 72h. 0 waives it. Required unless the config file has soak.
        type: raw
      kraft_soak_proof:
        description: With kraft_soak, the snapshot on kraft_check_host from the start of that period.
        type: raw
      kraft_try_on_host:
        description: If this host has kraft-check, and kraft_args work there, try the disks, keystores and connections.
        type: bool
        default: true
      kraft_host_executable:
        description: The path of kraft-check on this host.
        type: str
        default: kraft-check
      kraft_tries_controller:
        description: Only try the present file of a controller that takes part in a migration, and restart nothing.
        type: bool
        default: false
      kraft_timeout:
        description: How long the restarted node may take. After that, the play stops.
        type: str
        default: 15m
      kraft_stable_for:
        description: How long the cluster must stay healthy after an everyday restart.
        type: str
        default: 20s
      kraft_leaders_back:
        description: Whether an everyday restart waits until the restarted brokers lead their partitions again.
        type: bool
        default: false
      kraft_resume_file:
        description: A file on kraft_check_host, with which an interrupted everyday restart continues. The role creates and deletes it.
        type: raw
