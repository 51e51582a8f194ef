#!/usr/bin/python3
"""Puts two caches with a time to live in front of a client. Usage: cache.py SECONDS CLIENT..."""
import itertools
import json
import subprocess
import sys
import time
from typing import Any

ttl = float(sys.argv[1])
client = subprocess.Popen(sys.argv[2:], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
Cache = dict[int, tuple[float, Any]]  # maps a key to its expiry time and value
caches: list[Cache] = [{}, {}]


def forward(message: dict[str, Any]) -> dict[str, Any]:
    """Forwards a request to the client and returns its response."""
    assert client.stdin and client.stdout
    print(json.dumps(message), file=client.stdin, flush=True)
    answer: dict[str, Any] = json.loads(client.stdout.readline())["body"]
    return answer


def read(kept: Cache, key: int, message: dict[str, Any]) -> dict[str, Any]:
    """Serves a read from the cache until the entry expires."""
    now = time.monotonic()
    if now < kept.get(key, (0, None))[0]:
        return {"type": "read_ok", "value": kept[key][1]}
    answer = forward(message)
    if answer["type"] == "read_ok":
        kept[key] = now + ttl, answer["value"]
    return answer


for cache, message in zip(itertools.cycle(caches), map(json.loads, sys.stdin)):  # alternately
    body = message["body"]
    if body["type"] == "read":
        answer = read(cache, body["key"], message)
    else:
        cache.pop(body.get("key"), None)  # the other cache is not invalidated
        answer = forward(message)
    answer["in_reply_to"] = body["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
