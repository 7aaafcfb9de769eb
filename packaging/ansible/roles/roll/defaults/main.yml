# See also the variables of the role gate.
# The next stage of the migration, or restart for an everyday restart.
kraft_stage: brokers-migrated
# The node of this host, such as broker/7. Required.
kraft_node: null
# How many brokers may restart at the same time, if they share no partition.
kraft_at_once: 1
kraft_args: []
kraft_retries: 60
kraft_delay: 15
kraft_without_interruption: false
kraft_check_host: localhost
kraft_check_executable: kraft-check
# If this host has kraft-check, and kraft_args work there, it tries the disks, keystores and connections of the next file.
kraft_try_on_host: true
kraft_host_executable: kraft-check
# Only tries the present file of a controller that takes part in a migration, and restarts nothing.
kraft_tries_controller: false
# The properties file of Kafka.
kraft_properties: /etc/kafka/server.properties
# Restarts Kafka on this host.
kraft_restart: systemctl restart kafka
# How long the restarted node may take. After that, the play stops.
kraft_timeout: 15m
# How long the cluster must stay healthy after an everyday restart.
kraft_stable_for: 20s
# Whether an everyday restart waits until the restarted brokers lead their partitions again.
kraft_leaders_back: false
# A file on kraft_check_host, with which an interrupted everyday restart continues. The role creates and deletes it.
kraft_resume_file: null
