#!/bin/bash
# Three NATS servers with JetStream. Package: nats-server. By default, JetStream can lose acknowledged
# messages in a power loss. SYNC=always prevents that, but needs version 2.10, as in Debian 13.
echo "jetstream {${SYNC:+sync_interval: $SYNC}}" >nats.conf
for i in 1 2 3; do
  # With a route to itself, version 2.10 sometimes finds no peers for a stream.
  routes=nats://127.0.0.1:622$((i % 3 + 1)),nats://127.0.0.1:622$(((i + 1) % 3 + 1))
  nats-server -c nats.conf -sd data/$i -n s$i -a 127.0.0.1 -p 422$i --cluster_name c --cluster nats://127.0.0.1:622$i --routes $routes &
done
wait
