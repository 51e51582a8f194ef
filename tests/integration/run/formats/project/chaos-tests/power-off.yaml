# All nodes lose power, and with it the data that they have not synced.
format: 11
name: power-off
cluster:
  network: localhost
  nodes: {db: [7001]}
  procfile: Procfile
  allow: []
  system: redis
  leader: "role:master"
  rehearse: true
  data: {db: .}
  synced_start: true
workload: {kind: unique-keys, clients: 1, rate: 20}
paths: {files: ., programs: ., marker: Procfile}
audit: {each_fault: true}
duration: 1.7s
timeline:
  - {at: 500ms, power-off: all, for: 1s}
expect:
  - no acknowledged write lost
  - no node crashes
  - serves again
  - if tested, recovers within 15s
