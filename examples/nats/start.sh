#!/bin/bash
# Three NATS servers with JetStream. Package: nats-server. By default, JetStream can lose acknowledged
# messages in a power loss. SYNC=always prevents that, but needs version 2.10, as in Debian 13.
# After some starts, that version finds "no suitable peers" for any stream. Start it again then.
echo "jetstream {${SYNC:+sync_interval: $SYNC}}" >nats.conf
for i in 1 2 3; do
  nats-server -c nats.conf -sd data/$i -n s$i -a 127.0.0.1 -p 422$i --cluster_name c --cluster nats://127.0.0.1:622$i \
    --routes nats://127.0.0.1:6221,nats://127.0.0.1:6222,nats://127.0.0.1:6223 &
done
wait
