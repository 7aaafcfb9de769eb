name: packaged-binary
description: Lets the tests on real Kafka run the binary of the packages that this run has built.
runs:
  using: composite
  steps:
    - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
      with:
        name: packages-x86_64
        path: ${{ runner.temp }}/packages
    - shell: bash
      run: |
        cd "$RUNNER_TEMP/packages"
        tar --strip-components=1 -xf kraft-check-*-x86_64.tar.gz
        echo "KRAFT_CHECK_TEST_BINARY=$PWD/kraft-check" >>"$GITHUB_ENV"
