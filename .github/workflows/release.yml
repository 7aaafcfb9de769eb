# Tests, builds and publishes a version: git tag v0.8.0 && git push origin v0.8.0
name: release
on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  weekly:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      actions: read # for the runs of that workflow
    steps:
      - name: Require that the last run of the workflow weekly has passed
        run: |
          result=$(gh run list --workflow weekly.yml --status completed --limit 1 --json conclusion --jq '.[0].conclusion')
          [ "$result" = success ] || { echo "::error::Repair the slices that failed, and start the workflow weekly again."; exit 1; }
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}

  slices:
    needs: weekly
    uses: ./.github/workflows/slices.yml
    permissions:
      contents: read

  full:
    needs: slices
    uses: ./.github/workflows/ci.yml
    with:
      packaged: true
    permissions:
      contents: read

  publish:
    needs: [full, slices]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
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
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          pattern: packages-*
          path: tested
      - name: Collect the packages that the slices have tested
        run: |
          mkdir dist
          for packages in tested/*; do
            cat "$packages/SHA256SUMS" >>dist/SHA256SUMS
            mv "$packages"/kraft* dist
          done
          (cd dist && sha256sum --check SHA256SUMS)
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
