# An isolated member fences itself until an operator restarts it. The clients use the other two.
name: fenced minority
duration: 12s
cluster: {network: lab, nodes: 3, command: "python3 {experiment_dir}/member.py {name} --fence", ports: {http: 8080}}
workload: {side: majority}
probes:
  page: {get: "http://{address}:8080/", nodes: [n1, n2], every: 200ms}
timeline:
  - {at: 3s, isolate: n3, for: 4s}
  - {at: end, check: {command: [sh, -c, "curl -si {address.n3}:8080 | grep -q '^HTTP.* 503'"], needs_fault: true}}
expect: [serves again, no node crashes, checks pass]
