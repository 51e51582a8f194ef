name: ci
on:
  push: {branches: [main]}
  pull_request:
  workflow_call:
permissions: {contents: read}
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - name: Allow user namespaces
        run: .github/actions/sever/install.sh allow_user_namespaces
      # The tests create namespaces and mounts. They use a copy, because git refuses to work in a
      # repository that belongs to another user.
      - name: Run .ci/run on Debian 12
        run: >-
          docker run --rm --init --privileged --shm-size 1g --env CI --volume "$PWD:/checkout:ro"
          debian:12 sh -c 'cp -r /checkout /sever && /sever/.ci/run'
  action:
    strategy:
      matrix: {root: [false, true]}
    runs-on: ubuntu-24.04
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
