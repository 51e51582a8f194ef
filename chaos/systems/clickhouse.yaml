# The client sends HTTP requests with bash, which the images have for their entry point. It starts
# much faster than clickhouse-client, and keeps the password out of the command line.
#
# By default, the table is local to one server. To test a replicated table, set the client's
# TABLE_CLUSTER to the name of a cluster that has one shard and defines the macro "replica".
name: ClickHouse
port: [$CLICKHOUSE_HTTP_PORT@bitnami, 8123]
login:
  - {user: $CLICKHOUSE_ADMIN_USER, password: $CLICKHOUSE_ADMIN_PASSWORD}
  - {user: default, password: $CLICKHOUSE_ADMIN_PASSWORD}
  - {user: $CLICKHOUSE_USER, password: $CLICKHOUSE_PASSWORD}
  - {user: default, password: $CLICKHOUSE_PASSWORD}
  - {user: $CLICKHOUSE_USER}
  - {user: default}
client:
  on_node: true
  environment:
    HOST: "{address}"
    PORT: "{port.client}"
    QUERY: |
      # An image first runs a temporary server, which listens only on 127.0.0.1.
      if ! { command exec 3<>"/dev/tcp/$HOST/$PORT"; } 2>/dev/null; then
        echo "not sent: the connection failed" >&2
        exit 1
      fi
      # The images admit a user without a password only on loopback.
      if [[ -z $SEVER_PASSWORD && $HOST != 127.* ]]; then
        { command exec 4<>"/dev/tcp/127.0.0.1/$PORT"; } 2>/dev/null && exec 3<&4
      fi
      printf '%s\r\n' "POST /?wait_end_of_query=1$2 HTTP/1.0" "X-ClickHouse-User: $SEVER_USER" \
        "X-ClickHouse-Key: $SEVER_PASSWORD" "Content-Length: ${#1}" '' >&3
      printf %s "$1" >&3
      response=$(cat <&3) || exit
      body=${response#*$'\r\n\r'}
      if [[ $response != HTTP/1.?\ 200* ]]; then
        # An old server refuses a setting that it does not know, before it runs the query.
        [[ -z $2 || $body != *'Code: 115'* ]] || exec bash -c "$QUERY" query "$1"
        body=${body#*DB::Exception: }
        echo "${body:-the server closed the connection}" >&2
        exit 1
      fi
      echo "$body"
  ready: bash -c "$QUERY" query 'select 1'
  setup: |
    on= engine=MergeTree
    if [ -n "${TABLE_CLUSTER-}" ]; then
      on="on cluster '$TABLE_CLUSTER'" engine="ReplicatedMergeTree('/sever/set', '{{replica}}')"
    fi
    bash -c "$QUERY" query \
      "create table if not exists sever_set $on (n Int64) engine = $engine order by n"
  # A profile may let the server acknowledge an asynchronous insert before it stores it.
  add: >-
    bash -c "$QUERY" query "insert into sever_set values ({value})"
    '&async_insert=0&wait_for_async_insert=1'
  # Only the closing bracket shows that the response is complete.
  final: |
    [ -z "${TABLE_CLUSTER-}" ] || bash -c "$QUERY" query 'system sync replica sever_set' || exit
    list=$(bash -c "$QUERY" query 'select groupArray(n) from sever_set') || exit
    case $list in *]) echo "$list" ;; *) echo "the response is incomplete" >&2; exit 1 ;; esac
  refused: ^not sent
workload: {kind: set, clients: 3, rate: 10, timeout: 5s}
keys_client:
  command: [sever-client-clickhouse]
  answers: [ready]
  on_node: true
  environment: {HOST: "{address}", PORT: "{port.client}"}
vars: {replicas: all}
power_advice: >-
  By default, ClickHouse does not sync inserts, so a power loss loses them. The MergeTree settings
  fsync_after_insert, fsync_part_directory and min_rows_to_fsync_after_merge change that.
detect:
  images: [clickhouse-server, clickhouse]
  programs: [clickhouse-server, server]
  processes: [clickhouse-server, clickhouse server]
  identify: [sever-client-clickhouse, identify]
  coordinators: [zookeeper]
