# RabbitMQ: a node is isolated together with its replica of the queue.
#
# From 5 s to 30 s a network partition isolates n1. Each node has a replica of the queue, and a
# message is acknowledged only when other nodes have it too. At first, therefore, both sides block.
# After 5 s (net_ticktime) each side declares the other down. What happens next depends on the queue
# type.
#
# A quorum queue continues on the majority side. Clients of n1 wait until it has rejoined, and
# then find every acknowledged message. The client acknowledges a message only after receiving it,
# so a dequeue without a response loses nothing. If the partition drops that acknowledgement, the
# message is delivered again. Delivery is at least once, so the experiment does not expect "messages
# arrive once".
#
# Add --set queue=classic to test a classic queue, which the policy below mirrors in RabbitMQ 3.
# Each side then continues with its own replica, which is a split brain. n1 delivers messages that
# n2 and n3 also deliver, and acknowledges messages that they never see. When n1 rejoins the others,
# RabbitMQ discards its replica, with its messages.
#
# The experiment restarts n1 when the partition ends, as an operator would. The setting autoheal is
# meant to do that, but in RabbitMQ 3.10 it may restart the wrong node first, and a restarted node
# may then hang in Erlang's global name server.
#
# This example needs the Debian package rabbitmq-server.
name: rabbitmq, partition
seed: 1
duration: 60s
vars: {queue: quorum, verdict: pass, minority: pass}
matrix:
  - {}
  - {queue: classic, verdict: fail no acknowledged write lost, minority: fail minority stops within 1s}
expected: ["{var.verdict}", "{var.minority}"]
requires: [test -x /usr/lib/rabbitmq/bin/rabbitmq-server]
cluster:
  network: lab
  system: {from: rabbitmq, client: {environment: {QUEUE_TYPE: "{var.queue}"}}}
  nodes: 3
  files: [rabbitmq.conf]
  init: [sh, -c, "umask 077; echo secret > {dir}/.erlang.cookie"]   # shared by all nodes
  command: [/usr/lib/rabbitmq/bin/rabbitmq-server]
  environment:
    HOME: "{dir}"
    RABBITMQ_NODENAME: "rabbit@{name}"
    RABBITMQ_CONFIG_FILE: "{dir}/rabbitmq.conf"
    RABBITMQ_MNESIA_BASE: "{dir}"
    RABBITMQ_LOG_BASE: "{dir}"
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: +S 1 +sbwt none   # spinning threads delay a start on a busy machine
  once: [/usr/lib/rabbitmq/bin/rabbitmqctl, set_policy, mirror, "^sever$", '{"ha-mode": "all"}']
  start: one by one               # so that n2 and n3 find a cluster to join
  ready: {within: 600s}           # on a busy machine each node takes minutes
workload:
  kind: queue
  clients: 6
  rate: 60
  timeout: 10s                    # longer than the time for which both sides block
  mix: {enqueue: 60, dequeue: 40}
audit: {within: 90s}              # by default, a hung node would get as long as for its start
timeline:
  - {at: 5s, isolate: n1, name: cable}
  - {at: 29s, kill: n1}
  - {at: 30s, heal: cable}
  - {at: 32s, restart: n1}
expect:
  - no acknowledged write lost
  - minority stops within 1s
  - recovers within 60s           # this includes the start of n1
