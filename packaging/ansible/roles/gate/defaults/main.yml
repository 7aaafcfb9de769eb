# The stage that the next steps lead to, or rollback.
kraft_stage: brokers-migrated
# Only this node, such as broker/7.
kraft_node: null
# Nodes that are down together during an everyday restart, such as [broker/4, broker/7]. Replaces kraft_node.
kraft_together: []
# How many brokers may restart at the same time. Replaces at-once in the config file of kraft-check.
kraft_at_once: 1
# How kraft-check reaches the cluster.
kraft_args: []
# Where kraft-check is installed.
kraft_check_host: localhost
kraft_check_executable: kraft-check
# How long to wait for something that can change by itself, such as a replica that isn't in sync yet.
kraft_retries: 60
kraft_delay: 15
# Fail if clients couldn't use a topic while kraft_node is down. Otherwise, the role only prints these topics.
kraft_without_interruption: false
# A file on kraft_check_host for what kraft-check has read.
kraft_snapshot: null
