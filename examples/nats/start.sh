#!/bin/bash
# Three NATS servers with JetStream. Package: nats-server.
for i in 1 2 3; do
  nats-server -js -sd data/$i -n s$i -a 127.0.0.1 -p 422$i --cluster_name c --cluster nats://127.0.0.1:622$i \
    --routes nats://127.0.0.1:6221,nats://127.0.0.1:6222,nats://127.0.0.1:6223 &
done
wait
