# Copy this file to .gitlab-ci.yml to run the saved tests on every push. Each experiment
# appears as a test in the merge request. To also search for failures with random faults, add a
# nightly pipeline schedule to the project.
#
# Set SEVER_REPOSITORY and SEVER_REF in the project's CI/CD variables to the URL of Sever's source
# and to a tag. To save the time of the installation, move it into an image of your own.
.sever:
  image: {name: "mambaorg/micromamba:2-debian12-slim", docker: {user: root}}
  timeout: 1h
  before_script:
    - apt-get update && apt-get install -y curl git make
    - git clone --depth 1 --branch "$SEVER_REF" "$SEVER_REPOSITORY" /tmp/sever
    - /tmp/sever/.ci/toolchain /opt/toolchain gcc && export PATH=/opt/toolchain/bin:$PATH # GCC 16
    - make -C /tmp/sever clients && make -C /tmp/sever install
    - make # Replace this with the commands that build your servers.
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
    - sever test chaos-tests --no-skips --out results

search:
  extends: .sever
  rules: [{if: '$CI_PIPELINE_SOURCE == "schedule"'}]
  script: # Each night has new seeds.
    - sever run chaos-tests/random.yaml --time 30m --seed "$(date +%s)" --out results
