name: Redis starts after a power loss
duration: 3s
# The default disk model only truncates appended data, which Redis repairs.
cluster: {compose: compose.yaml, disk: {names: posix}}
timeline: [{at: 1800ms, power-off: {node: redis, torn: true}, for: 100ms}]
expect: [no node crashes]
