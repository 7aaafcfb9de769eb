# Tests, builds and publishes a version: git tag v0.5.0 && git push origin v0.5.0
name: release
on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  full:
    uses: ./.github/workflows/ci.yml
    permissions:
      contents: read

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
          slices=$(sh tests/run.sh slices | jq --raw-input --null-input --compact-output '[inputs]')
          echo "slices=$slices" >>"$GITHUB_OUTPUT"

  slice:
    needs: list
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
      # The packages are built without a cache, in the job publish.
      - uses: actions/cache/restore@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: |
            ~/.cache/kraft-check/jars-*
            ~/.cargo/bin/cargo-deny
            ~/.cargo/registry
            target/debug
          key: kafka-${{ hashFiles('Cargo.*', 'rust-toolchain.toml', 'tests/install.sh') }}
      # Samba and the installation of packages need root, and so do namespaces on Ubuntu.
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" sh tests/run.sh release "$SLICE"
        env:
          SLICE: ${{ matrix.slice }}

  publish:
    needs: [full, slice]
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    permissions:
      contents: write # for the release
      attestations: write # for the proof that this workflow built the packages
      id-token: write # for the same proof
    steps:
      - uses: actions/checkout@9c091bb21b7c1c1d1991bb908d89e4e9dddfe3e0 # v7.0.0
        with:
          persist-credentials: false
      - name: Require the version of the tag in Cargo.toml and CHANGELOG.md
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -Fqx "version = \"$version\"" Cargo.toml
          awk -v version="$version" '/^## / { found = $2 == version; next } found' CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          test -s "$RUNNER_TEMP/notes.md"
      - run: |
          sudo apt-get update -q
          sudo apt-get install -qy rpm umoci python3-venv musl-tools gcc-aarch64-linux-gnu libc6-dev-arm64-cross
      - run: sh packaging/build.sh
      - name: Add the address to the install script
        run: |
          address=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME
          sed "s|^address=\$|address=$address|" packaging/install.sh >dist/install.sh
          grep -Fqx "address=$address" dist/install.sh
      - uses: actions/attest@59d89421af93a897026c735860bf21b6eb4f7b26 # v4.1.0
        with:
          subject-path: dist/*
      - run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --title "$GITHUB_REF_NAME" --notes-file "$RUNNER_TEMP/notes.md"
        env:
          GH_TOKEN: ${{ github.token }}
