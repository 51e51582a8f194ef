# A verdict on containers that run already. In this folder (with a rootless engine, without sudo):
#
#   docker compose up -d
#   sudo sever run split.yaml                 # passes, as often as you like
#   BUG=half-quorum docker compose up -d
#   sudo sever run split.yaml                 # a split brain, caught
#   docker compose down
#
# However a run ends, the containers are left running and connected. Each run has keys of its own.
name: split brain in containers
duration: 16s
cluster:
  adopt: shop               # the compose project; its services are the nodes
  system: raftkv
  ports: {client: 6379}     # inside of the containers: it need not be published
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
