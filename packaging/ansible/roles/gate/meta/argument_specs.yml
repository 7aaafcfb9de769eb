argument_specs:
  main:
    short_description: Wait until the next step on a Kafka cluster may be taken
    options:
      kraft_stage:
        description: The gate, such as a stage of the migration, restart or rollback.
        type: str
        default: brokers-migrated
      kraft_node:
        description: Only this node, such as broker/7.
        type: raw
      kraft_properties:
        description: The properties file on the host of the play. If the node is down, its log directories show whether it is starting.
        type: str
        default: /etc/kafka/server.properties
      kraft_starts_stopped:
        description: Whether the gate of a step of the migration or of an upgrade may open for a node that is down.
        type: bool
        default: true
      kraft_together:
        description: Nodes that are down together during an everyday restart. Replaces kraft_node.
        type: list
        elements: str
        default: []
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
      kraft_gate_args:
        description: Further flags of the gate, such as --soak, which the stage finalized needs.
        type: list
        elements: str
        default: []
      kraft_snapshot:
        description: A file on kraft_check_host for what kraft-check has read.
        type: raw
