# Both clients publish persistent messages to a durable queue and wait for the confirmation. They
# acknowledge a message only after receiving it, so a message may arrive twice, but must not be lost.
# The one in Erlang needs nothing but RabbitMQ itself, so it also works without librabbitmq.
name: RabbitMQ
port: [--listeners.tcp.default, $RABBITMQ_NODE_PORT, $RABBITMQ_NODE_PORT_NUMBER@bitnami, 5672]
login:
  # The database is the virtual host.
  - {user: $RABBITMQ_DEFAULT_USER, password: $RABBITMQ_DEFAULT_PASS,
     database: $RABBITMQ_DEFAULT_VHOST}
  - {user: $RABBITMQ_DEFAULT_USER, password: $RABBITMQ_DEFAULT_PASS}
  - {user: guest, password: $RABBITMQ_DEFAULT_PASS}
  - {user: $RABBITMQ_DEFAULT_USER, password: guest}
  - {user: --default_user, password: --default_pass, database: --default_vhost}
  - {user: --default_user, password: --default_pass}
  - {user: $RABBITMQ_USERNAME, password: $RABBITMQ_PASSWORD, database: $RABBITMQ_VHOST,
     if: $BITNAMI_APP_NAME}
  - {user: $RABBITMQ_USERNAME, password: $RABBITMQ_PASSWORD, if: $BITNAMI_APP_NAME}
  - {user: user, password: $RABBITMQ_PASSWORD, if: $BITNAMI_APP_NAME}
  - {user: guest, password: guest, database: $RABBITMQ_DEFAULT_VHOST}
  - {user: guest, password: guest}
client:
  on_node: true
  answers: [ready, setup]
  command: >-
    erl +S 1 +SDio 1 +sbwt none +Q 1024 +fnl -boot no_dot_erlang -noshell -eval
    '{ok, Tokens, _} = erl_scan:string(os:getenv("AMQP") ++ os:getenv("PROGRAM")),
    {ok, Program} = erl_parse:parse_exprs(Tokens), erl_eval:exprs(Program, []).'
  environment:
    HOST: "{address}"
    PORT: "{port.client}"
    ERL_CRASH_DUMP_SECONDS: "0"
    AMQP: bundled:rabbitmq_connection.erl
    PROGRAM: bundled:rabbitmq_requests.erl
workload: {kind: queue, clients: 3, rate: 20, timeout: 10s, mix: {enqueue: 60, dequeue: 40}}
keys_client:
  command: [sever-client-amqp]
  answers: [ready, setup]
  queue: true
  on_node: true
  environment: {HOST: "{address}", PORT: "{port.client}"}
vars: {queue: sever, queue_type: quorum}
advice: >-
  A quorum queue usually loses messages because a node came back without its data, for example under
  another host name. A classic queue can also lose them if ha-mode mirrors it and
  cluster_partition_handling restarts one side of a partition.
power_advice: >-
  A classic queue of RabbitMQ can lose confirmed messages in a power loss.
detect:
  images: [rabbitmq]
  programs: [rabbitmq-server]
  joins: [--cluster_formation.classic_config.nodes.1, $RABBITMQ_CLUSTER_NODE_NAME]
  processes: [beam.smp rabbit]
  identify: [sever-client-amqp, identify]
