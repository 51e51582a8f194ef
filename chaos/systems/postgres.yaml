name: PostgreSQL
driver: postgres
port: [--port, -p, $PGPORT, $POSTGRESQL_PORT_NUMBER@bitnami, 5432]
login:
  # The application's database may have settings of its own, such as synchronous_commit.
  # In Bitnami's image, only the user postgres may create tables in every database.
  - {user: postgres, password: $POSTGRESQL_POSTGRES_PASSWORD, database: $POSTGRESQL_DATABASE,
     if: $BITNAMI_APP_NAME}
  - {user: postgres, password: $POSTGRESQL_POSTGRES_PASSWORD, if: $BITNAMI_APP_NAME}
  - {user: $POSTGRESQL_USERNAME, password: $POSTGRESQL_PASSWORD, database: $POSTGRESQL_DATABASE,
     if: $BITNAMI_APP_NAME}
  - {user: postgres, password: $POSTGRESQL_PASSWORD, database: $POSTGRESQL_DATABASE,
     if: $BITNAMI_APP_NAME}
  - {user: postgres, password: $POSTGRESQL_PASSWORD, if: $BITNAMI_APP_NAME}
  # Without POSTGRES_DB, the official image names the database after the user.
  - {user: $POSTGRES_USER, password: $POSTGRES_PASSWORD, database: $POSTGRES_DB}
  - {user: $POSTGRES_USER, password: $POSTGRES_PASSWORD, database: $POSTGRES_USER,
     unless: $BITNAMI_APP_NAME}
  - {user: $POSTGRES_USER, password: $POSTGRES_PASSWORD}
  - {user: postgres, password: $POSTGRES_PASSWORD, database: $POSTGRES_DB}
  - {user: postgres, password: $POSTGRES_PASSWORD}
  - {user: $POSTGRES_USER, database: $POSTGRES_DB}
  - {user: $POSTGRES_USER, database: $POSTGRES_USER, unless: $BITNAMI_APP_NAME}
  - {user: $POSTGRES_USER}
  - {user: postgres, database: $POSTGRES_DB}
failover: false
advice: >-
  PostgreSQL usually loses commits because fsync or synchronous_commit is off, because its data is on
  a tmpfs, or because a standby took over that was not in synchronous_standby_names.
detect:
  images: [postgres, postgresql, postgresql-repmgr, example-postgres, postgis, pgvector,
           pgvecto-rs, timescaledb, timescaledb-ha, pgautoupgrade, citus]
  programs: [postgres]
  joins: [$POSTGRESQL_MASTER_HOST@bitnami, $REPMGR_PRIMARY_HOST, --primary_conninfo, pg_basebackup]
