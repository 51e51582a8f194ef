# pg_auto_failover issue 1025: a primary never comes back. This experiment fails.
#
# The primary is cut off just before the standby enters maintenance, and stops itself. After the
# partition, the monitor assigns it a state that it cannot reach.
# The primary polls the monitor every second. If the partition begins during a poll, pg_autoctl
# blocks instead of stopping the primary, and the run passes.
#
# This example needs the Debian packages pg-auto-failover-cli and postgresql-15-auto-failover.
name: pg_auto_failover, a partition during maintenance
duration: 100s
expected: [fail recovers within 30s]
cluster:
  network: lab
  system: postgres
  nodes: [a, b, monitor]
  without_clients: {monitor: voting}
  first: monitor
  start: one by one
  user: postgres
  command: >-
    pg_autoctl create postgres --run --name {name} --hostname {address} --auth trust --no-ssl
    --pg-hba-lan --monitor postgres://autoctl_node@{address.monitor}/pg_auto_failover
  overrides:
    monitor:
      command: pg_autoctl create monitor --run --hostname {address} --auth trust --no-ssl
  once: [sh, -c, "pg_autoctl show state | grep 'secondary.*secondary'"]   # A failover is possible.
  restart: [3, 12]                # pg_autoctl exits if it starts while the monitor is unreachable.
  environment: {PGDATA: "{dir}/pg", HOME: "{dir}", XDG_RUNTIME_DIR: /run/postgresql}
  private: [/run, /dev/shm]
  ports: {client: 5432}
  leader: "role:primary"
  ready: {within: 120s}
workload: {kind: set, clients: 4, rate: 12, timeout: 3s, mix: {add: 3, read: 1}}
timeline:
  - {at: 3.5s, isolate: a, for: 65s}      # The primary stops itself after about 50 s.
  - at: 3.7s
    run:
      node: monitor
      command: [psql, pg_auto_failover, -c, "select pgautofailover.start_maintenance(2)"]
audit: {within: 5s}
expect: [recovers within 30s]
