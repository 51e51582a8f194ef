name: etcd
driver: etcd
port: 2379
login:
  - {user: root, password: $ETCD_ROOT_PASSWORD}
advice: >-
  etcd usually loses writes because it runs with --unsafe-no-fsync, or because its data is on a tmpfs.
detect:
  images: [etcd]
  programs: [etcd]
  joins: [--initial-cluster, $ETCD_INITIAL_CLUSTER]
