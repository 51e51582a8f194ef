# Every node accepts writes, so there are no roles.
name: MariaDB Galera
from: mariadb
client:
  ready: |
    eval "$FUNCTIONS"
    state=$(sql "show status like 'wsrep_local_state_comment'" --skip-column-names) || exit
    case $state in *Synced) ;; *) fail "the node is not synced: $state" ;; esac
  add: eval "$FUNCTIONS"; sql "insert into $table values ({value})"
  final: |
    eval "$FUNCTIONS"
    sql "set wsrep_sync_wait = 1; select n from $table" --skip-column-names
  role: ~
# A write blocks for 5 s (evs.suspect_timeout) when a node fails.
workload: {timeout: 10s}
keys_client: {answers: [ready, setup]}
bootstrap_options: [--wsrep-new-cluster]
after_total_outage: an operator has to bootstrap the cluster from its most advanced node
failover: true
advice: >-
  Galera usually loses commits because pc.ignore_quorum or pc.ignore_sb allowed a split brain, or
  because a restarted node bootstrapped a new cluster with --wsrep-new-cluster.
power_advice: >-
  Galera also loses commits if all nodes lose power with an innodb_flush_log_at_trx_commit other
  than 1.
detect:
  images: [mariadb, mariadb-galera]
  unless: ~
  sentinels: [garbd]
  joins: [--wsrep-cluster-address, --wsrep-cluster-name, $MARIADB_GALERA_CLUSTER_ADDRESS,
          $MARIADB_GALERA_CLUSTER_NAME]
  identify: [sever-client-mysql, identify, galera]
