# Copy this file to .gitlab-ci.yml to run an experiment on every push. Each expectation appears as a
# test in the merge request.
#
# Build the image with `make image`, and push it to this project's container registry, which the job
# can read even if it is private. REGISTRY/GROUP/PROJECT is the value of CI_REGISTRY_IMAGE.
#     skopeo login REGISTRY
#     skopeo copy docker-archive:build/sever-image.tar:sever:latest docker://REGISTRY/GROUP/PROJECT/sever
#
# To add your cluster's programs, write a Dockerfile that begins with FROM
# REGISTRY/GROUP/PROJECT/sever.
split-brain:
  image: $CI_REGISTRY_IMAGE/sever
  script:
    - sever run /usr/share/doc/sever/examples/split-brain/three.yaml --out results
  artifacts:
    when: always
    paths: [results]
    reports: {junit: results/junit.xml}
