# Runs all slices every week, with a new seed. While its last run has failed, nothing is released.
name: weekly
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions: {}

jobs:
  seed:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      seed: ${{ steps.clock.outputs.seed }}
    steps:
      - id: clock
        run: echo "seed=$(date +%s)" >>"$GITHUB_OUTPUT"

  slices:
    needs: seed
    uses: ./.github/workflows/slices.yml
    with:
      seed: ${{ needs.seed.outputs.seed }}
    permissions:
      contents: read
