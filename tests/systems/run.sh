#!/bin/bash
# Runs the examples of the system files that have a client, each with a safe and an unsafe setting.
#   usage: tests/systems/run.sh BUILD
#
# The servers that Debian lacks are installed into BUILD/systems. Without micromamba, their examples
# are left out.
set -euo pipefail
build=$(realpath "$1")
tools=$build/systems
cd "$(dirname "$0")/../../examples"
export PATH=$build/bin:$PATH
status=0

run_example() {
    sever test --no-skips --out "$results/$1" "$1" || status=1
}

# Each server has its own environment, because MySQL's programs have the names of MariaDB's.
run_with_packages() {
    [ -d "$tools/$1/bin" ] ||
        micromamba create -q -y -p "$tools/$1" --override-channels -c conda-forge "${@:2}"
    PATH=$tools/$1/bin:$tools/node_modules/.bin:$PATH run_example "$1"
}

# Some servers have their own user, who may be unable to reach the build directory.
results=$(mktemp -d -t sever-systems.XXXXXX)
chmod 755 "$results"
for example in clickhouse galera mariadb rabbitmq; do run_example $example; done
if command -v micromamba >/dev/null; then
    [ -x "$tools/node_modules/.bin/mongosh" ] ||
        npm install --prefix "$tools" --ignore-scripts --omit=optional --no-audit mongosh@2
    run_with_packages minio minio-server
    run_with_packages mongodb mongodb=8.0
    run_with_packages mysql mysql-server=8.4 mysql-client=8.4
else
    echo "MinIO, MongoDB and MySQL were not tested, because micromamba is not installed." >&2
fi
if [ $status = 0 ]; then rm -rf "$results"; fi
exit $status
