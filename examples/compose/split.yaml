# This experiment tests containers that are already running.
#
# Run these commands in this directory. With a rootless container runtime, leave out sudo.
#     docker compose up -d
#     sudo sever run split.yaml                 # passes, and can be repeated
#     BUG=half-quorum docker compose up -d
#     sudo sever run split.yaml                 # fails with a split brain
#     docker compose down
#
# However a run ends, it leaves the containers running and connected. Each run uses its own keys.
name: split brain in containers
duration: 16s
requires: # `sever test` skips this file unless the containers are running.
  - docker ps -q -f label=com.docker.compose.project=shop | grep -q . ||
    podman ps -q -f label=com.docker.compose.project=shop | grep -q .
cluster:
  adopt: shop               # the compose project; its services are the nodes
  system: raftkv
  ports: {client: 6379}     # the port inside the containers, which need not be published
workload: {kind: register, clients: 6, keys: 3, rate: 200}
timeline:
  - {at: 1s, kill: follower}
  - {at: 3s, restart: follower}
  - {at: 7s, isolate: leader}
  - {at: 12s, heal: all}
expect:
  - linearizable
  - minority stops within 2s
  - new leader within 3s
  - recovers within 3s
