# Changes one line of a rule at a time, and lists the changes that `cargo quick` doesn't notice. Each week tries another
# shard. A release doesn't wait for it.
name: mutants
on:
  schedule:
    - cron: "17 3 * * 3"
  workflow_dispatch:

permissions: {}

jobs:
  shard:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@9c091bb21b7c1c1d1991bb908d89e4e9dddfe3e0 # v7.0.0
        with:
          persist-credentials: false
      - run: cargo install cargo-mutants --locked --version '^27'
      - run: |
          shards=100
          week=$(($(date +%s) / (7 * 24 * 3600)))
          cargo mutants --in-place --sharding round-robin --shard "$((week % shards))/$shards"
