name: Consul
port: [-http-port, 8500]
login:
  - {password: $CONSUL_HTTP_TOKEN}
keys_client:
  command: [sever-client-consul]
  answers: [ready, role]
  on_node: true
  environment: {HOST: "{address}", PORT: "{port.client}"}
vars: {reads: consistent}
workload: {kind: unique-keys, clients: 3, rate: 30, timeout: 5s}
advice: Consul usually loses writes because it runs with -dev, which keeps its data in memory.
detect:
  images: [consul]
  programs: [agent, consul]
  joins: [-retry-join, -join, --retry-join, --join]
  processes: [consul agent]
  identify: [sever-client-consul, identify]
  formed: [sever-client-consul, formed]
