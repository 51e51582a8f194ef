#!/bin/bash
# Three RabbitMQ nodes, as in "A Cluster on a Single Machine". Package: rabbitmq-server.
# MODE sets cluster_partition_handling, and TICK sets net_ticktime, whose default in RabbitMQ is 60.
# A policy mirrors all classic queues.
export PATH=/usr/lib/rabbitmq/bin:$PATH HOME=$PWD
export RABBITMQ_MNESIA_BASE=$PWD/data RABBITMQ_LOG_BASE=$PWD/log RABBITMQ_CONFIG_FILE=$PWD/localhost.conf RABBITMQ_ENABLED_PLUGINS_FILE=$PWD/plugins
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -kernel net_ticktime ${TICK:-8}" RABBITMQ_SCHEDULER_BIND_TYPE=u
export RABBITMQ_CTL_ERL_ARGS='+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none'
echo '[].' >plugins
[ -e .erlang.cookie ] || { echo example >.erlang.cookie; chmod 400 .erlang.cookie; }
cat >localhost.conf <<END
cluster_partition_handling = ${MODE:-ignore}
cluster_formation.peer_discovery_backend = classic_config
cluster_formation.classic_config.nodes.1 = r1@localhost
cluster_formation.classic_config.nodes.2 = r2@localhost
cluster_formation.classic_config.nodes.3 = r3@localhost
log.console = true
END
for i in 1 2 3; do RABBITMQ_NODE_PORT=567$i RABBITMQ_NODENAME=r$i@localhost rabbitmq-server & done
for i in 1 2 3; do until (: </dev/tcp/127.0.0.1/567$i) 2>/dev/null; do sleep 1; done; done
rabbitmqctl -n r1@localhost set_policy ha '.*' '{"ha-mode":"all","ha-sync-mode":"automatic"}'
wait
