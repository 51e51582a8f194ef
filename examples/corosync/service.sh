#!/bin/sh
# Runs a web server only while this node has a quorum, like Pacemaker's no-quorum-policy=stop.
has_quorum() { corosync-quorumtool -s >/dev/null 2>&1; }

while true; do
    until has_quorum; do sleep 0.2; done
    echo "The node has a quorum, so the service starts."
    python3 -m http.server 8080 &
    while has_quorum; do sleep 0.2; done
    echo "The node has lost its quorum, so the service stops."
    kill $!
    wait
done
