# Four runners search with new seeds every night, and a last job merges their results into one
# verdict. Install this file as github.yaml describes. All parts must test the same programs, so if
# your build is not reproducible, do it once in an earlier job.
on:
  schedule: [{cron: "17 3 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  search:
    runs-on: ubuntu-24.04
    # One part may be unknown although all of them together pass, so only the last job decides.
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        part: ["01", "02", "03", "04"] # Their number is also in --parts below.
    steps:
      - uses: actions/checkout@v6
      - uses: OWNER/REPOSITORY/.github/actions/sever@REF
        with:
          virtual: true
          artifact: part-${{ matrix.part }}
          args: >-
            run chaos-tests/random.yaml --virtual --time 30m --keep-going --out results
            --seed ${{ github.run_number }}${{ matrix.part }}000000
  verdict:
    needs: search
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    steps:
      - uses: OWNER/REPOSITORY/.github/actions/sever@REF
        with: {virtual: true}
      - uses: actions/download-artifact@v8
        with: {pattern: "part-*", path: results}
      - run: sever report results/part-* --parts 4 --out results/merged
      # merged/index.html links to the reports of the parts, so the artifact includes them.
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with: {name: search, path: results, overwrite: true}
