# Copy this file to .github/workflows/sever.yaml. Replace OWNER/REPOSITORY with the repository that
# has Sever's source, and REF with a tag or a commit. chaos/doc/CI.md describes the action.
on: [push, pull_request]
permissions: {contents: read}
jobs:
  chaos:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: make # Replace this with the commands that build your servers.
      - uses: OWNER/REPOSITORY/.github/actions/sever@REF
        with:
          args: test chaos-tests --no-skips
