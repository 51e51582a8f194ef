#!/bin/bash
# Starts one server that demands TLS, and has a self-signed certificate.
#   usage: tests/systems/tls.sh mariadb|mariadb-account|rabbitmq
set -eu
export PATH=/usr/lib/rabbitmq/bin:$PATH:/usr/sbin HOME=$PWD
openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=other 2>/dev/null

start_mariadb() { # REQUIREMENT OPTION...
    mariadb-install-db --no-defaults --datadir="$PWD/data" --innodb-log-file-size=4M --skip-test-db
    echo "alter user root@localhost identified by '' require $1;" >init.sql
    exec mariadbd --no-defaults --user="$(id -un)" --datadir="$PWD/data" --socket=socket \
        --innodb-log-file-size=4M --init-file="$PWD/init.sql" --bind-address=127.0.0.1 \
        --ssl-cert="$PWD/cert.pem" --ssl-key="$PWD/key.pem" "${@:2}"
}

start_rabbitmq() {
    export RABBITMQ_MNESIA_BASE=$PWD/data RABBITMQ_LOG_BASE=$PWD/log RABBITMQ_NODENAME=r@localhost
    export RABBITMQ_CONFIG_FILE=$PWD/tls.conf RABBITMQ_ENABLED_PLUGINS_FILE=$PWD/plugins
    export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none'
    echo '[].' >plugins
    printf '%s\n' 'listeners.tcp = none' 'listeners.ssl.default = 5671' \
        "ssl_options.certfile = $PWD/cert.pem" "ssl_options.keyfile = $PWD/key.pem" \
        'ssl_options.verify = verify_none' 'ssl_options.fail_if_no_peer_cert = false' >tls.conf
    exec rabbitmq-server
}

case $1 in
mariadb) start_mariadb none --require-secure-transport=ON ;;
mariadb-account) start_mariadb ssl ;;
rabbitmq) start_rabbitmq ;;
esac
