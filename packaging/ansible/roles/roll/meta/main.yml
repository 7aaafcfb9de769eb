galaxy_info:
  author: kraft-check contributors
  description: Takes brokers or controllers to the next stage of the migration, one at a time or round by round.
  license: Apache-2.0
  min_ansible_version: "2.15"
dependencies: []
