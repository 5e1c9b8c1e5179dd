name: All tests

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: # as in tests/suite/tiers.py
          - linters
          - slow
          - features
          - clients
          - etcd
          - releases
          - recovery
          - applications
          - judges-etcd
          - judges-kubernetes
          - judges-porcupine
          - judges-kernel
          - soak
          - planted
          - sanitizers
          - fuzzers
          - seeds
          - sweeps
          - files
          - overload
          - containers-packages
          - containers-kubeadm
          - containers-helm
          - containers-operations
          - containers-upgrades
          - machines-debian-12
          - machines-debian-13
          - machines-libraries
          - machines-docker
          - tsan-1
          - tsan-2
          - tsan-3
          - arm64
    uses: ./.github/workflows/test.yaml
    with:
      part: ${{ matrix.part }}
