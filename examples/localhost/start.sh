#!/bin/sh
# Starts three Raft servers on this machine, and passes its arguments on to each of them.
peers=n1=127.0.0.1:17001,n2=127.0.0.1:17002,n3=127.0.0.1:17003
mkdir -p data
for i in 1 2 3; do
    raftkv --id "n$i" --port "700$i" --data "data/n$i" --peers "$peers" "$@" &
done
wait
