name: NATS JetStream
port: [--port, -p, 4222]
login:
  - {user: --user, password: --pass}
  - {password: --auth}
keys_client:
  command: [sever-client-nats]
  answers: [ready, setup]
  on_node: true
  environment: {HOST: "{address}", PORT: "{port.client}"}
vars: {replicas: all}
workload: {kind: unique-keys, clients: 3, rate: 30, timeout: 5s}
power_advice: >-
  JetStream acknowledges a message before it syncs it, so a power loss can lose the latest ones unless
  sync_interval is 'always'. That setting exists from version 2.10 on.
detect:
  images: [nats]
  programs: [nats-server]
  joins: [--routes, -routes, --cluster_name]
  processes: [nats-server]
  identify: [sever-client-nats, identify]
