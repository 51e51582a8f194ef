# Copy this file to .gitlab-ci.yml to run a suite of experiments on every push. Each experiment
# appears as a test in the merge request. To also search for failures with random faults, add a
# nightly pipeline schedule to the project.
#
# Build the image with `make image`, and push it to this project's container registry, which the job
# can read even if it is private. REGISTRY/GROUP/PROJECT is the value of CI_REGISTRY_IMAGE.
#     skopeo login REGISTRY
#     skopeo copy docker-archive:build/sever-image.tar:sever:latest docker://REGISTRY/GROUP/PROJECT/sever
#
# To add your cluster's programs, write a Dockerfile that begins with FROM
# REGISTRY/GROUP/PROJECT/sever.
.sever:
  image: $CI_REGISTRY_IMAGE/sever
  artifacts:
    when: always
    paths: [results]
    exclude: # What nodes write in container images may come from mounted files or from .env.
      - results/**/data/{root,volume-*,.dir,.sever-disk}/**/*
      - results/**/_volumes/**/*
    reports: {junit: results/junit.xml}

suite:
  extends: .sever
  rules: [{if: '$CI_PIPELINE_SOURCE == "push"'}]
  script:
    - sever test /usr/share/doc/sever/examples/split-brain --no-skips --out results

search:
  extends: .sever
  rules: [{if: '$CI_PIPELINE_SOURCE == "schedule"'}]
  script: # Each night has new seeds.
    - sever run /usr/share/doc/sever/examples/raftkv/chaos.yaml --time 30m --seed "$(date +%s)" --out results
