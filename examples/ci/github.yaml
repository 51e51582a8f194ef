# Copy this file to .github/workflows/sever.yaml to run an experiment on every push. Failed
# expectations become annotations, the report becomes the job summary, and all result files are kept
# as an artifact.
#
# Build the image with `make image`, and push it to your registry:
#     skopeo copy docker-archive:build/sever-image.tar:sever:latest docker://ghcr.io/OWNER/sever
#
# To add your cluster's programs, write a Dockerfile that begins with FROM ghcr.io/OWNER/sever.
name: sever
on: push
jobs:
  split-brain:
    runs-on: ubuntu-latest
    env:
      IMAGE: ghcr.io/OWNER/sever
      EXPERIMENT: /usr/share/doc/sever/examples/split-brain/three.yaml # or your own, such as tests/split.yaml
    steps:
      - uses: actions/checkout@v4
      - name: Run the experiment
        run: |
          # The cluster's output is untrusted: the runner would obey a ##[command] anywhere in it.
          token=$(cat /proc/sys/kernel/random/uuid)
          echo "::stop-commands::$token"
          trap 'echo "::$token::"' EXIT
          docker run --rm --user "$(id -u)" --volume "$PWD:/work" --workdir /work "$IMAGE" \
            sever run "$EXPERIMENT" --out results 2>&1
      - name: Report the results
        if: always()
        run: |
          [ -f results/report.txt ] || exit 0 # the run did not start, and has printed why
          # GitHub drops a summary of more than 1 MiB. Keep the end, which has the verdict.
          sed 's/^/    /' results/report.txt | tail -c 1000000 | sed '1s/^ */    /' >>"$GITHUB_STEP_SUMMARY"
          sed -nE '/^(FAIL|UNKNOWN|NO EFFECT|CANNOT RUN) /{s/%/%25/g; s/^/::error::/p}' results/report.txt
      - uses: actions/upload-artifact@v4
        if: always()
        with: {name: sever, path: results}
