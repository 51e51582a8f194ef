scope: demo
name: "{name}"
etcd3: {host: "{address}:2379"}
restapi: {listen: "{address}:8008", connect_address: "{address}:8008"}
bootstrap:
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 3, postgresql: {use_pg_rewind: true}}
  initdb: [encoding: UTF8, locale: C.UTF-8, data-checksums]
postgresql:
  listen: "0.0.0.0:5432"
  connect_address: "{address}:5432"
  data_dir: "{dir}/main"
  pgpass: "{dir}/pgpass"
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
  parameters: {unix_socket_directories: "{dir}"}
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
