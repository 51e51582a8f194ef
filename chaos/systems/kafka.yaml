# The client finds the listener that the brokers share, so the port need not be that one.
name: Kafka
port: 9092
keys_client:
  command: [sever-client-kafka]
  answers: [ready, setup, role]
  on_node: true
  calls_others: true
  environment: {HOST: "{address}", PORT: "{port.client}"}
# "default" leaves a setting to the brokers. topic_settings takes words such as segment.ms=1000.
vars: {acks: all, replicas: all, min_insync_replicas: majority, flush_messages: default,
       topic_settings: default}
workload: {kind: unique-keys, clients: 3, rate: 30, timeout: 5s}
advice: >-
  In Kafka, a failover loses records unless acks is all, min.insync.replicas is at least 2, and
  unclean.leader.election.enable is false.
power_advice: >-
  Kafka does not sync a record before it acknowledges it, so a power loss of all replicas loses the
  latest ones unless flush.messages is 1 (--set flush_messages=1, or log.flush.interval.messages in
  the brokers).
detect:
  images: [kafka, kafka-native, cp-kafka, cp-server, confluent-local]
  programs: [kafka-server-start.sh, kafka-server-start, start-kafka.sh, run, run.sh]
  arbiters: [--process.roles controller, $KAFKA_PROCESS_ROLES controller,
             $KAFKA_CFG_PROCESS_ROLES controller]
  joins: [$KAFKA_CONTROLLER_QUORUM_VOTERS, $KAFKA_CFG_CONTROLLER_QUORUM_VOTERS,
          $KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, $KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
          --controller.quorum.voters, --controller.quorum.bootstrap.servers,
          $KAFKA_ZOOKEEPER_CONNECT, $KAFKA_CFG_ZOOKEEPER_CONNECT]
  coordinators: [zookeeper]
  processes: [java kafka.Kafka, kafka.Kafka]
  identify: [sever-client-kafka, identify]
  formed: [sever-client-kafka, formed]
