# Runs the full tier for every push and pull request. For a tag, the release workflow calls it.
name: ci
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      packaged:
        description: Whether this run has built the packages, whose binary the tests on real Kafka then use.
        type: boolean
        default: false

permissions: {}

jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        part: [lints, suite, consumers, kafka]
    steps:
      - uses: actions/checkout@9c091bb21b7c1c1d1991bb908d89e4e9dddfe3e0 # v7.0.0
        with:
          persist-credentials: false
      - if: inputs.packaged && matrix.part == 'kafka'
        uses: ./.github/actions/packaged-binary
      - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: |
            ~/.cache/kraft-check/jars-*
            ~/.cargo/bin/cargo-deny
            ~/.cargo/registry
            target/debug
          key: ${{ matrix.part }}-${{ hashFiles('Cargo.*', 'rust-toolchain.toml', 'tests/install.sh') }}
      # The hosts with sshd need root.
      - run: |
          sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" sh tests/run.sh full "$PART"
          sudo chown -R "$USER" ~/.cargo target
        env:
          CARGO_INCREMENTAL: 0
          PART: ${{ matrix.part }}

  # An operator can run kraft-check and roll.sh on a Mac.
  macos:
    runs-on: macos-15
    timeout-minutes: 40
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@9c091bb21b7c1c1d1991bb908d89e4e9dddfe3e0 # v7.0.0
        with:
          persist-credentials: false
      - run: sh quickstart.sh
