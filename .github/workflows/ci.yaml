name: ci
on:
  push: {branches: [main]}
  pull_request:
  workflow_call:
permissions: {contents: read}
jobs:
  ci:
    strategy:
      fail-fast: false
      matrix: {runner: [ubuntu-24.04, ubuntu-24.04-arm]}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      # The history selects the slice of the long suites, and contains the release to compare with.
      - uses: actions/checkout@v6
        with: {persist-credentials: false, fetch-depth: 0}
      - uses: ./.github/actions/debian
        with: {command: .ci/run}
  action:
    strategy:
      fail-fast: false
      matrix: {runner: [ubuntu-24.04, ubuntu-24.04-arm], root: [false, true]}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - uses: ./.github/actions/sever
        with:
          args: test examples/split-brain/shutdown.yaml examples/raftkv/power-loss.yaml --no-skips
          root: ${{ matrix.root }}
      - name: Run the archive with glibc 2.35, the oldest that it supports
        if: ${{ !matrix.root }}
        run: >-
          docker run --rm --init --volume "$(dirname "$(dirname "$(command -v sever)")"):/sever:ro"
          ubuntu:22.04 /sever/bin/sever run /sever/examples/split-brain/shutdown.yaml
