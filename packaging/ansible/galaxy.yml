namespace: kraft_check
name: migration
version: 0.8.0
readme: README.md
authors: [kraft-check contributors]
description: Migrates Kafka clusters from ZooKeeper to KRaft, with kraft-check as the judge of every step.
license: [Apache-2.0]
