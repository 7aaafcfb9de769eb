# Builds the packages, and runs slices with their binary, each in a job of its own. The workflows release and weekly call it.
name: slices
on:
  workflow_call:
    inputs:
      seed:
        description: Runs all slices with this seed, instead of those that a release needs.
        type: string
        default: ""

permissions: {}

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
    outputs:
      slices: ${{ steps.list.outputs.slices }}
    steps:
      - uses: actions/checkout@9c091bb21b7c1c1d1991bb908d89e4e9dddfe3e0 # v7.0.0
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          only=release
          [ -z "$SEED" ] || only=
          slices=$(sh tests/run.sh slices "$only" | grep -v '^packages-' | jq --raw-input --null-input --compact-output '[inputs]')
          echo "slices=$slices" >>"$GITHUB_OUTPUT"
        env:
          SEED: ${{ inputs.seed }}

  # Without a cache. The release publishes these files, so that users get what was tested.
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    strategy:
      matrix:
        slice: [packages-x86_64, packages-aarch64]
    steps:
      - uses: actions/checkout@9c091bb21b7c1c1d1991bb908d89e4e9dddfe3e0 # v7.0.0
        with:
          persist-credentials: false
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" sh tests/run.sh release "$SLICE"
        env:
          SLICE: ${{ matrix.slice }}
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: ${{ matrix.slice }}
          path: dist/
          if-no-files-found: error

  slice:
    needs: [list, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        slice: ${{ fromJSON(needs.list.outputs.slices) }}
    steps:
      - uses: actions/checkout@9c091bb21b7c1c1d1991bb908d89e4e9dddfe3e0 # v7.0.0
        with:
          persist-credentials: false
      - uses: ./.github/actions/packaged-binary
      - uses: actions/cache/restore@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: |
            ~/.cache/kraft-check/jars-*
            ~/.cargo/bin/cargo-deny
            ~/.cargo/registry
            target/debug
          key: kafka-${{ hashFiles('Cargo.*', 'rust-toolchain.toml', 'tests/install.sh') }}
      # Samba and the installation of packages need root, and so do namespaces on Ubuntu.
      - run: |
          [ -n "$KRAFT_CHECK_TEST_SEED" ] || unset KRAFT_CHECK_TEST_SEED
          sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" sh tests/run.sh release "$SLICE"
        env:
          SLICE: ${{ matrix.slice }}
          KRAFT_CHECK_TEST_SEED: ${{ inputs.seed }}
