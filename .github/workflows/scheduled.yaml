# Runs the whole of each suite of which a push takes only a slice.
name: scheduled
on:
  schedule: [{cron: "41 2 * * 1"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {runner: ubuntu-24.04, targets: ci ALL=1 STAGES="asan-unit asan tsan"}
          - {runner: ubuntu-24.04-arm, targets: ci ALL=1 STAGES="asan-unit asan tsan"}
          - {runner: ubuntu-24.04, targets: test-virtual}
          - {runner: ubuntu-24.04, targets: test-images}
          - {runner: ubuntu-24.04, targets: test-systems}
          - {runner: ubuntu-24.04, targets: virtual truth}
          - {runner: ubuntu-24.04, targets: virtual compare-release}
          - {runner: ubuntu-24.04, targets: virtual test-dist}
          - {runner: ubuntu-24.04-arm, targets: test-dist}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false, fetch-depth: 0}
      - uses: ./.github/actions/debian
        with:
          command: .ci/deps build test test-all; export WERROR=1 STRICT=1; make -j"$(nproc)"; make ${{ matrix.targets }}
          # One job builds the kernel, so that it fails if the source can no longer be downloaded.
          # Another needs no kernel, and would save an empty cache.
          cache-kernel: ${{ matrix.targets != 'test-virtual' && matrix.targets != 'test-systems' }}
  # The test cluster needs cgroup v1, which GitHub's own runners lack. Set the repository variable
  # KUBERNETES_RUNNER to the label of a Debian 12 runner with cgroup v1, sudo, make and micromamba.
  # Its PATH must have GCC 16 and Python 3.15, which .ci/toolchain can install.
  kubernetes:
    if: vars.KUBERNETES_RUNNER != ''
    runs-on: ${{ vars.KUBERNETES_RUNNER }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - run: sudo env "PATH=$PATH" make test-kubernetes
      - name: Remove the files that belong to root
        if: always()
        run: sudo git clean -dfqx
