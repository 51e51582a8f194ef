name: probes of an adopted stack use its names
duration: 6s
cluster: {adopt: sentinel, ports: {client: 6379}}
probes:
  primary: {shell: redis-cli -e -h primary ping, every: 200ms}
timeline: [{at: 2s, restart: replica}]
expect: [serves again]
