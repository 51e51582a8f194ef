# A proxy holds requests while its backend restarts, and answers each within its timeout.
# That wait counts as downtime, so the promise is a latency, and not an availability.
name: held requests
duration: 12s
cluster:
  network: lab
  nodes: [db, web]
  overrides:
    db: {command: redis-server --protected-mode no, ports: {redis: 6379}}
    web: {command: "python3 {experiment_dir}/web.py HoldingProxy db", ports: {http: 8080}, after: [db]}
probes:
  page: {get: "http://{address}:8080/", nodes: [web], every: 250ms, timeout: 10s}
timeline: [{at: 3s, kill: db, for: 3s}]
expect: [100% of probes within 8s]
