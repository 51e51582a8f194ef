# Copy this file to .github/workflows/sever.yaml to run a suite of experiments on every push, and
# to search for failures with random faults every night. Failures become annotations, the report
# becomes the job summary, and all result files are kept as an artifact.
#
# Set it up once. OWNER is the user or organization that owns the repository, in lower case.
#  1. Build the image with `make image`.
#  2. Push it. The password is a personal access token (classic) with the scope write:packages.
#         skopeo login ghcr.io
#         skopeo copy docker-archive:build/sever-image.tar:sever:latest docker://ghcr.io/OWNER/sever
#  3. A new package is private, and no workflow can read it yet. Open its "Package settings" on
#     GitHub, and add this repository under "Manage Actions access" with the role Read.
#
# To add your cluster's programs, write a Dockerfile that begins with FROM ghcr.io/OWNER/sever.
#
# For an experiment with `network: lab`, replace --user "$(id -u)" below with these options:
#     --cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined
name: sever
on:
  push:
  schedule: [{cron: "17 3 * * *"}]
jobs:
  chaos:
    runs-on: ubuntu-latest
    permissions: {contents: read, packages: read}
    env:
      IMAGE: ghcr.io/${{ github.repository_owner }}/sever
      SUITE: /usr/share/doc/sever/examples/split-brain # or your own directory, such as tests/chaos
      SEARCH: /usr/share/doc/sever/examples/raftkv/chaos.yaml # an experiment with a random nemesis
    steps:
      - uses: actions/checkout@v4
      - name: Pull the image
        env:
          TOKEN: ${{ secrets.GITHUB_TOKEN }}
        run: |
          echo "$TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          image=${IMAGE,,} # An image name must be in lower case.
          docker pull "$image" || {
            echo "::error::Cannot pull $image: add this repository under 'Manage Actions access' in the package's settings."
            exit 1
          }
          docker tag "$image" sever
      - name: Run the experiments
        run: |
          # The cluster's output is untrusted: the runner would obey a ##[command] anywhere in it.
          token=$(cat /proc/sys/kernel/random/uuid)
          echo "::stop-commands::$token"
          trap 'echo "::$token::"' EXIT
          if [ "$GITHUB_EVENT_NAME" = schedule ]; then
            set -- run "$SEARCH" --time 30m --seed "$(date +%s)" # Each night has new seeds.
          else
            set -- test "$SUITE" --no-skips
          fi
          docker run --rm --user "$(id -u)" --volume "$PWD:/work" --workdir /work sever \
            sever "$@" --out results 2>&1
      - name: Report the results
        if: always()
        run: |
          report=results/report.txt
          # A search has a report only for a seed that did not pass. A run that did not start has none.
          [ -f "$report" ] || report=$(grep -ls '^verdict: fail' results/seed-*/report.txt | sed 1q)
          [ -n "$report" ] || exit 0
          # GitHub drops a summary of more than 1 MiB. Keep the end, which has the verdict.
          sed 's/^/    /' "$report" | tail -c 1000000 | sed '1s/^ */    /' >>"$GITHUB_STEP_SUMMARY"
          sed -nE '/^(FAIL|UNKNOWN|UNEXPECTED PASS|NO EFFECT|CANNOT RUN) /{s/%/%25/g; s/^/::error::/p}' "$report"
      - uses: actions/upload-artifact@v4
        if: always()
        with: {name: sever, path: results}
