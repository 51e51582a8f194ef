#!/bin/bash
# A sweep tests a server that polls an empty outbox in the background.
set -eu
redis-server --bind 127.0.0.1 --save '' >/dev/null &
until redis-cli ping >/dev/null 2>&1; do kill -0 $!; sleep 0.1; done
sever with --port 6379 --sweep --json ${1:+--deadline "$1"} \
    --server 'python3 web.py Poller 127.0.0.1' -- curl -fsS 127.0.0.1:8080
