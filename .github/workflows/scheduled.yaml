# Runs the tests that take too long for every push.
name: scheduled
on:
  schedule: [{cron: "41 2 * * 1"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  test:
    strategy:
      fail-fast: false
      matrix: {targets: [test-virtual, virtual truth, virtual test-dist]}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with: {persist-credentials: false}
      - name: Allow user namespaces
        run: .github/actions/sever/install.sh allow_user_namespaces
      # The kernel is not cached, so that the job fails if its source can no longer be downloaded.
      - name: Run the tests on Debian 12
        env:
          TARGETS: ${{ matrix.targets }}
        run: >-
          docker run --rm --init --privileged --shm-size 1g --env CI --volume "$PWD:/checkout:ro"
          debian:12 sh -c "cp -r /checkout /sever && cd /sever && .ci/deps build test &&
          make -j$(nproc) && make $TARGETS"
  # The test cluster needs cgroup v1, which GitHub's own runners lack. Set the repository variable
  # KUBERNETES_RUNNER to the label of a Debian 12 runner with cgroup v1, sudo, make and micromamba.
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
