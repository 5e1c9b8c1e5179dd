name: Test on Debian 12

on:
  workflow_call:
    inputs:
      part:
        description: A part of `scripts/test --all`. Without one, the stages of CI run.
        type: string
        default: ""

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      # Tests mount small disks and create networks. --init reaps the members that they kill.
      # Containers of the tests need a temporary directory that is not on an overlay file system.
      options: --privileged --init --volume /tmp --volume /var/tmp
    steps:
      - name: Install what the actions need
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends bzip2 ca-certificates curl git
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build earlier releases
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Test
        env:
          PART: ${{ inputs.part }}
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE" && .ci/run ${PART:+--all "$PART"}
