name: ZooKeeper
port: [$ZOOKEEPER_CLIENT_PORT, $ZOO_PORT_NUMBER@bitnami, --clientPort, 2181]
keys_client:
  command: [sever-client-zookeeper]
  answers: [ready, role]
  on_node: true
  environment: {HOST: "{address}", PORT: "{port.client}"}
workload: {kind: unique-keys, clients: 3, rate: 30, timeout: 5s}
power_advice: ZooKeeper loses writes in a power loss if forceSync is no.
detect:
  images: [zookeeper, cp-zookeeper]
  programs: [zkServer.sh]
  joins: [$ZOO_SERVERS, $ZOOKEEPER_SERVERS]
  processes: [java org.apache.zookeeper.server.quorum.QuorumPeerMain,
              java org.apache.zookeeper.server.ZooKeeperServerMain]
  identify: [sever-client-zookeeper, identify]
