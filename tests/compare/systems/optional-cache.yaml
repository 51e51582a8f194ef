# A server backs off from its failed cache for longer than the run lasts, and serves every page.
name: optional cache
duration: 12s
cluster:
  network: lab
  nodes: [db, web]
  overrides:
    db: {command: redis-server --protected-mode no, ports: {redis: 6379}}
    web: {command: "python3 {experiment_dir}/web.py OptionalCache db", ports: {http: 8080}, after: [db]}
probes:
  page: {get: "http://{address}:8080/", nodes: [web], every: 250ms, timeout: 3s}
timeline: [{at: 4s, kill: db, for: 2s}]
expect: [no node crashes, serves again, availability at least 99%, recovers within 3s]
