# MinIO: a power loss can lose the latest object unless MINIO_FS_OSYNC is on.
#
# MinIO syncs a new object in a temporary directory, renames it, and responds. By default, it does
# not sync the new name, which becomes durable only with the file system's next commit.
#     sever run power-loss.yaml                   # pass
#     sever run power-loss.yaml --set osync=off   # fail
#     sever test power-loss.yaml                  # checks both verdicts
#
# Needs (conda-forge): minio-server; and (Debian): curl
name: minio, power loss
duration: 24s
vars: {osync: "on", verdict: pass}
matrix:
  - {}
  - {osync: "off", verdict: fail no acknowledged write lost}
expected: ["{var.verdict}"]
requires: [command -v minio, command -v curl]
cluster:
  network: lab
  system: minio
  nodes: 1
  command: [minio, server, "{dir}/data"]
  environment:
    MINIO_FS_OSYNC: "{var.osync}"
    MINIO_BROWSER: "off"
    MINIO_UPDATE: "off"
    HOME: "{dir}"
  ready: {within: 3m}
workload: {kind: set, clients: 3, rate: 10, timeout: 10s}
timeline:                         # a single power loss may come at a harmless moment
  - {at: 2s, power-off: all, for: 100ms}
  - {at: 9s, power-off: all, for: 100ms}
  - {at: 16s, power-off: all, for: 100ms}
expect:
  - no acknowledged write lost
  - no node crashes
