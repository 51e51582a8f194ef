# Two of three members leave cleanly. The last one is then the whole group, and may serve.
name: clean leave
duration: 21s
cluster: {network: lab, nodes: 3, command: "python3 {experiment_dir}/member.py {name}", ports: {http: 8080}}
workload: {side: all}
probes:
  page: {get: "http://{address}:8080/", every: 200ms}
timeline:
  - {at: 2s, isolate: n3, for: 5s}
  - {at: 9s, stop: n3, for: 7s}
  - {at: 10s, stop: n2, for: 6s}
expect: [minority stops within 3s]
