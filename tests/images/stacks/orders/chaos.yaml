name: orders through a power loss
duration: 2m
cluster: {compose: compose.yaml}
workload: {service: tests}
timeline: [{at: 1500ms, power-off: db, for: 1s}]
expect: [command succeeds]
