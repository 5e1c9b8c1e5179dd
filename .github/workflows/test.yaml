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
          go-version: "1.27"
          cache: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - if: inputs.part == 'applications'
        uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - if: inputs.part == 'applications'
        name: Install Maven
        run: |
          curl -fsS https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz | tar -xz -C /opt
          echo /opt/apache-maven-3.10.3/bin >> "$GITHUB_PATH"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install GCC, CMake and Python
        run: scripts/toolchain ${{ inputs.part == 'arm64' && '--arm64' || '' }} >> "$GITHUB_PATH"
      - name: Test
        env:
          PART: ${{ inputs.part }}
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE" && .ci/run ${PART:+--all "$PART"}
