# RabbitMQ: a node is isolated together with its replica of the queue.
#
# From 5 s to 30 s a network partition isolates n1. Each node has a replica of the queue, and a
# message is acknowledged only when other nodes have it too. At first, therefore, both sides block.
# After 5 s (net_ticktime) each side declares the other down. What happens next depends on the queue
# type.
#
# A quorum queue continues on the majority side. Clients of n1 wait until the partition heals, and
# then find every acknowledged message. The client acknowledges a message only after receiving it,
# so a dequeue without a response loses nothing. If the partition drops that acknowledgement, the
# message is delivered again. Delivery is at least once, so the experiment does not expect "messages
# arrive once".
#
# Add --set queue=classic to test a classic queue, which the policy below mirrors in RabbitMQ 3.
# Each side then continues with its own replica, which is a split brain. n1 delivers messages that
# n2 and n3 also deliver, and acknowledges messages that they never see. After the partition heals,
# RabbitMQ keeps one side's replica (autoheal) and discards the other, with its messages.
#
# With both queue types, autoheal restarts nodes, which are then unavailable for a few seconds.
# Occasionally, a restarted node of RabbitMQ 3.10 hangs in Erlang's global name server, and
# "recovers" then fails.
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
  - {at: 30s, heal: cable}
expect:
  - no acknowledged write lost
  - minority stops within 1s
  - recovers within 25s
