# A watchdog promotes the standby. The old primary refuses writes after its restart, and replication
# does not resume.
name: promoted standby
duration: 13s
cluster:
  network: lab
  nodes: [primary, standby]
  ports: {client: 6379}
  overrides:
    primary:
      command:
        - sh
        - -c
        - |
          if mkdir started; then replicas=0; else replicas=1; fi
          exec redis-server --protected-mode no --repl-diskless-sync-delay 0 --min-replicas-to-write $replicas
    standby:
      command: redis-server --protected-mode no --replicaof primary 6379
      also:
        watchdog:
          - sh
          - -c
          - |
            until redis-cli role | grep -qx connected; do sleep 0.3; done
            while redis-cli role | grep -qx connected; do sleep 0.3; done
            redis-cli replicaof no one
            exec sleep infinity
probes:
  write:
    shell: redis-cli -e -h {address.standby} incr n || redis-cli -e -h {address.primary} incr n
    nodes: [standby]
    every: 300ms
    timeout: 3s
timeline:
  - {at: 5s, kill: primary, for: 3s}
  - {at: end, check: {command: [sh, -c, "redis-cli -h {address.standby} role | grep -q master"], needs_fault: true}}
expect: [recovers within 4s, checks pass]
