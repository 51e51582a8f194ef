name: MariaDB
from: mysql
port: [--port, $MARIADB_PORT_NUMBER@bitnami, $MYSQL_TCP_PORT, 3306]
login:
  - {user: $MARIADB_ROOT_USER, password: $MARIADB_ROOT_PASSWORD}
  - {user: root, password: $MARIADB_ROOT_PASSWORD, unless: $MARIADB_RANDOM_ROOT_PASSWORD}
  - {user: root, password: $MYSQL_ROOT_PASSWORD, unless: $MYSQL_RANDOM_ROOT_PASSWORD}
  - {user: $MARIADB_USER, password: $MARIADB_PASSWORD, database: $MARIADB_DATABASE}
  - {user: $MYSQL_USER, password: $MYSQL_PASSWORD, database: $MYSQL_DATABASE}
  - {user: root}
client:
  environment:
    SOURCES: show all slaves status
    PROGRAM: mariadb                # Before version 10.4, it is called mysql.
keys_client: {}                     # It needs neither of these variables.
failover: false
advice: >-
  MariaDB usually loses commits because innodb_flush_log_at_trx_commit is 0, or because a replica
  took over before it had received them.
power_advice: >-
  With a binary log, MariaDB loses commits in a power loss unless sync_binlog is 1, and the default
  is 0. An innodb_flush_log_at_trx_commit of 2 loses them too.
detect:
  images: [mariadb]
  programs: [mariadbd, mysqld]
  unless: [--wsrep-cluster-address]
  joins: [$MARIADB_MASTER_HOST]
  identify: [sever-client-mysql, identify, mariadb]
