# See also the variables of the role gate.
# The next stage of the migration, or restart for an everyday restart.
kraft_stage: brokers-migrated
# The node of this host, such as broker/7. Required.
kraft_node: null
kraft_args: []
kraft_check_host: localhost
kraft_check_executable: kraft-check
# The properties file of Kafka.
kraft_properties: /etc/kafka/server.properties
# Restarts Kafka on this host.
kraft_restart: systemctl restart kafka
# How long the restarted node may take. After that, the play stops.
kraft_timeout: 15m
# How long the cluster must stay healthy after an everyday restart.
kraft_stable_for: 20s
