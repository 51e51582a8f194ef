#!/bin/bash
# Only the node that holds a lock opens its port. The pair is ready as soon as that leader serves.
set -eu
export SEVER_URL=unix:lab/severd.sock
sever wrap --json --out lab --nodes 2 --port 8080 --role 'http://{address}:8080/role' -- \
    flock "$PWD/lock" sh -c 'echo leader >role; exec busybox httpd -f -p 8080' >started &
trap 'kill $!; wait' EXIT
until [ -s started ]; do kill -0 $!; sleep 0.1; done
severctl wait leader >&2
severctl wait ready ${1:+--within "$1"} >&2
cat started
