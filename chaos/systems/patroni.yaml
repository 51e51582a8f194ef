name: PostgreSQL with Patroni
from: postgres
login:
  - {user: $PATRONI_SUPERUSER_USERNAME, password: $PATRONI_SUPERUSER_PASSWORD}
  - {user: postgres, password: $PATRONI_SUPERUSER_PASSWORD}
  - {user: postgres, password: $PGPASSWORD_SUPERUSER}
  - {user: postgres}
failover: true
advice: >-
  Patroni promotes a standby that lacks the latest commits unless synchronous_mode is on. PostgreSQL
  itself loses commits if fsync or synchronous_commit is off.
detect:
  images: [patroni, spilo-14, spilo-15, spilo-16, spilo-17, spilo-18]
  programs: [patroni]
  joins: [$PATRONI_ETCD3_HOSTS, $PATRONI_ETCD_HOSTS, $ETCD3_HOSTS, $ETCD_HOSTS]
  processes: [patroni, patroni.py]
  coordinators: [etcd, consul, zookeeper]
  formed: [sever-client-patroni]
