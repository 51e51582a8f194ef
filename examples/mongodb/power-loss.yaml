# MongoDB: majority writes survive a power loss only if they wait for the journal.
#
# By default, a write with the concern "majority" returns when most nodes have synced it. With
# `writeConcernMajorityJournalDefault: false`, it is enough that they have it in memory. That
# survives the failure of one node, but not a power loss of the whole replica set, which here has
# a single member. The journal is synced twice a second, so the writes since then are lost.
#     sever run power-loss.yaml                       # pass
#     sever run power-loss.yaml --set journal=false   # fail
#     sever test power-loss.yaml                      # checks both verdicts
#
# Needs (conda-forge): mongodb; and (npm): mongosh
name: mongodb, power loss
duration: 28s
vars: {journal: "true", verdict: pass}
matrix:
  - {}
  - {journal: "false", verdict: fail no acknowledged write lost}
expected: ["{var.verdict}"]
requires: [command -v mongod, command -v mongosh]
cluster:
  network: lab
  system: mongodb
  nodes: 1
  command: [mongod, --dbpath, "{dir}", --bind_ip_all, --nounixsocket, --replSet, trial, --quiet,
            --oplogSize, 10, --wiredTigerCacheSizeGB, 0.25, --journalCommitInterval, 500]
  environment: {HOME: "{dir}"}
  once:
    - mongosh
    - --eval
    - >-
      rs.initiate({_id: "trial", writeConcernMajorityJournalDefault: {var.journal},
      members: "{peers}".split(",").map((host, _id) => ({_id, host}))})
  peers: "{address}"
  ready: {within: 3m}
workload: {kind: set, clients: 3, rate: 30, timeout: 5s}
timeline:                         # a single power loss may come at a harmless moment
  - {at: 4s, power-off: all, for: 100ms}
  - {at: 16s, power-off: all, for: 100ms}
expect:
  - no acknowledged write lost
  - no node crashes
