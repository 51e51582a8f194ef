#!/bin/bash
# Four MinIO servers. Package (conda-forge): minio-server. SYNC=off selects MinIO's default, which
# does not sync directories. MINIO_CI_CD lets the drives share a disk with the system.
export MINIO_ROOT_USER=example MINIO_ROOT_PASSWORD=example-password MINIO_FS_OSYNC=${SYNC:-on}
export MINIO_BROWSER=off MINIO_UPDATE=off MINIO_CI_CD=on
host=127.0.0.1
# In a container, MinIO refuses a loopback address.
[ ! -e /.dockerenv ] || read -r host _ < <(hostname -I)
drives=()
for i in 1 2 3 4; do drives+=("http://$host:900$i$PWD/data/$i"); done
for i in 1 2 3 4; do minio server --quiet --address "$host:900$i" "${drives[@]}" & done
wait
