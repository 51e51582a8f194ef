# pg_auto_failover under random faults: no commit is lost, and the cluster recovers.
#
# Two nodes hold the data, and a monitor decides which of them is the primary. The monitor serves
# no clients, but it votes: a primary that reaches neither it nor the standby stops.
#
# This example needs the Debian packages pg-auto-failover-cli and postgresql-15-auto-failover.
name: pg_auto_failover, random faults
seed: 1
duration: 70s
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
nemesis: {interval: 5s, quiet: 42s}
expect: [no acknowledged write lost, recovers within 40s]
