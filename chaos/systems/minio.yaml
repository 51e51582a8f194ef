# Each element is an object. Not every image of MinIO has a client, so the requests come from the
# host's curl, which can sign them from version 7.75 on.
name: MinIO
port: [--address, $MINIO_ADDRESS, $MINIO_API_PORT_NUMBER@bitnami, 9000]
login:
  - {user: $MINIO_ROOT_USER, password: $MINIO_ROOT_PASSWORD}
  - {user: $MINIO_ACCESS_KEY, password: $MINIO_SECRET_KEY}
  - {user: minioadmin, password: minioadmin}
client:
  environment:
    SERVER: "{address}:{port.client}"
    FUNCTIONS: |
      # All requests have an empty body, and this is its SHA-256.
      empty=e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
      send() {
        printf '%s:%s' "$SEVER_USER" "$SEVER_PASSWORD" | sed 's/["\\]/\\&/g; s/.*/user = "&"/' |
          curl -q -sS --config - --noproxy '*' --aws-sigv4 "aws:amz:$region:s3" -X "$1" \
            -H "x-amz-content-sha256: $empty" -H 'Content-Length: 0' -w '\nHTTP %{http_code}' \
            "http://$SERVER/sever$2"
      }
      # Sets $response. A server that has another region names it, and is asked again.
      request() {
        region=us-east-1
        response=$(send "$@") || return
        case $response in *AuthorizationHeaderMalformed*'<Region>'*)
          region=${response#*<Region>} && region=${region%%<*}
          response=$(send "$@") || return
        esac
        case $response in *'HTTP 200' | *BucketAlreadyOwnedByYou*) return 0 ;; esac
        printf '%s\n' "$response" | sed -n 's|.*<Code>\(.*\)</Code><Message>\([^<]*\).*|\1: \2|p; $p' |
          paste -s -d ' ' - >&2
        return 1
      }
  # This succeeds once enough drives are online for a write.
  ready: {get: "http://{address}:{port.client}/minio/health/cluster"}
  setup: eval "$FUNCTIONS"; request PUT ""
  add: eval "$FUNCTIONS"; request PUT /{value}
  final: |
    eval "$FUNCTIONS"
    query=list-type=2
    while request GET "?$query" || exit; do
      keys=$(printf '%s\n' "$response" | tr '<' '\n' | sed -n 's/^Key>//p')
      echo "$keys"
      case $response in *'<IsTruncated>true'*) ;; *) break ;; esac
      query="list-type=2&start-after=$(echo "$keys" | tail -n 1)"
    done
  refused: '^curl: \(7\)|^(XMinioServerNotInitialized|RequestTimeTooSkewed)'
workload: {kind: set, clients: 3, rate: 10, timeout: 10s}
keys_client:
  command: [sever-client-s3]
  answers: [ready, setup]
  on_node: true
  environment: {HOST: "{address}", PORT: "{port.client}"}
vars: {region: us-east-1}
power_advice: >-
  MinIO does not sync the directory of a new object, so a power loss can lose the latest ones unless
  MINIO_FS_OSYNC is on.
advice: In a cluster of MinIO, an overwrite that fails can delete the previous object.
detect:
  images: [minio]
  programs: [server]
  joins: ["http://", $MINIO_VOLUMES, $MINIO_DISTRIBUTED_NODES@bitnami]
  processes: [minio server]
  identify: [sever-client-s3, identify]
