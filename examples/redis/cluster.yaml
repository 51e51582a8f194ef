# Redis Cluster: an isolated master soon stops, and loses the writes that it accepted until then.
#
# Three masters share the keys, and each has a replica. From 4 s to 16 s a network partition
# isolates the master that holds the test's set. Like the master in sentinel.yaml, it keeps
# acknowledging writes from its own clients. But a cluster master that cannot reach a majority of
# the masters for 3 s (cluster-node-timeout) refuses requests with CLUSTERDOWN, and its replica
# takes over. Only the writes acknowledged in those 3 s are lost, however long the partition lasts.
#
# Clients of the other nodes also wait, because they are redirected to the isolated master. The
# client here is redis-cli -c, because Sever's built-in Redis driver does not follow redirections.
#
# The `once` command joins the six servers into a cluster after they have started.
name: redis, cluster
seed: 1
duration: 24s
cluster:
  network: lab
  system: client
  client:
    # A failover is possible only when every replica is connected and in sync.
    ready: redis-cli -h {address} info replication |
      grep -E 'connected_slaves:1|master_link_status:up'
    add: redis-cli -c -e -h {address} sadd s {value}
    final: redis-cli -c -e -h {address} smembers s
    # The leader is the master that holds the key s, which is in the first third of the slots.
    role: redis-cli -h {address} cluster nodes | grep -q 'myself.* 0-5460' &&
      echo leader || echo follower
    refused: CLUSTERDOWN|Could not connect
  nodes: 6
  command: [redis-server, --dir, "{dir}", --protected-mode, "no", --save, "",
            --cluster-enabled, "yes", --cluster-node-timeout, "3000",
            --repl-diskless-sync-delay, "0"]
  once: [redis-cli, --cluster, create, --cluster-replicas, "1", --cluster-yes,
         "{address.n1}:6379", "{address.n2}:6379", "{address.n3}:6379",
         "{address.n4}:6379", "{address.n5}:6379", "{address.n6}:6379"]
  ports: {client: 6379}
  ready: {within: 60s}
workload:
  kind: set
  clients: 12
  rate: 30                      # low, because each operation starts a process
  timeout: 5s                   # longer than the failover takes
timeline:
  - {at: 4s, isolate: leader, name: machine}
  - {at: 16s, heal: machine}
expect:
  - acknowledged writes lost at least 1
  - new leader within 10s
  - minority stops within 8s
