# An importer continues after a fault and finishes its work, so its link falls silent.
name: finished transfer
duration: 12s
cluster:
  network: lab
  nodes: [db, web]
  overrides:
    db: {command: redis-server --protected-mode no, ports: {redis: 6379}}
    web: {command: "python3 {experiment_dir}/web.py Importer db", ports: {http: 8080}, after: [db]}
probes:
  page: {get: "http://{address}:8080/", nodes: [web], every: 250ms, timeout: 3s}
  ping: {shell: "redis-cli -e -h {address} ping", nodes: [db], every: 300ms, timeout: 3s}
timeline:
  - {at: 3s, pause: db, for: 1s}
  - {at: end, check: {command: [sh, -c, "redis-cli -h {address.db} dbsize | grep -qx 24"]}}
expect: [serves again, checks pass]
