name: clock skew in images
duration: 1m
cluster: {compose: compose.yaml}
workload:
  service: client
  command:
    - sh
    - -ec
    - for name in jvm musl; do test $(( ($(nc $name 7000) - $(date +%s) + 30) / 60 )) = 60; done
timeline: [{at: 0s, clock: {node: [jvm, musl], offset: 1h}}]
expect: [command succeeds]
