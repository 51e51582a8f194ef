# Copy this file to .gitlab-ci.yml to run an experiment on every push. Each expectation appears as a
# test in the merge request.
#
# Build the image with `make image`, and push it to your registry:
#     skopeo copy docker-archive:build/sever-image.tar:sever:latest docker://registry.example.com/sever
#
# To add your cluster's programs, write a Dockerfile that begins with FROM
# registry.example.com/sever.
split-brain:
  image: registry.example.com/sever
  script:
    - sever run /usr/share/doc/sever/examples/split-brain/three.yaml --out results
  artifacts:
    when: always
    paths: [results]
    reports: {junit: results/junit.xml}
