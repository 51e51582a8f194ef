#!/usr/bin/python3
"""A ZooKeeper client for `sever run`. Key 1 is stored in the znode /k1."""
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from typing import Any

from kazoo.client import KazooClient  # type: ignore[import-not-found]
from kazoo.exceptions import (BadVersionError, NodeExistsError,  # type: ignore[import-not-found]
                              NoNodeError)
from kazoo.handlers.threading import KazooTimeoutError  # type: ignore[import-not-found]

TIMEOUT_S = 2  # seconds to wait for a response from ZooKeeper
# These errors mean that the operation had no effect. Any other is code 0: unknown outcome.
CODES = {RuntimeError: 11, NoNodeError: 20, NodeExistsError: 21, BadVersionError: 22}


@cache
def get_session(client: str) -> KazooClient:
    """Returns the client's own session, which reconnects automatically.

    In a shared session, a blocked write would delay all reads behind it."""
    zk = KazooClient(sys.argv[1], timeout=4, connection_retry={"max_tries": -1, "max_delay": 1})
    zk.start_async().wait(TIMEOUT_S)
    return zk


def read(zk: KazooClient, path: str) -> tuple[int, int]:
    """Returns this server's value and version. A sync first catches up with the leader."""
    try:
        if os.environ["SYNC"] == "1":
            zk.sync_async(path).get(timeout=TIMEOUT_S)
        data, stat = zk.get_async(path).get(timeout=TIMEOUT_S)
    except KazooTimeoutError:
        raise RuntimeError("no answer to a read")
    return int(data), stat.version


def write(zk: KazooClient, path: str, value: int, version: int = -1) -> None:
    """Writes if the znode has this version. -1 matches any version. Creates a missing znode."""
    data = str(value).encode()
    try:
        zk.set_async(path, data, version).get(timeout=TIMEOUT_S)
    except NoNodeError:
        zk.create_async(path, data).get(timeout=TIMEOUT_S)


def do(zk: KazooClient, type: str, key: int = 0, value: int = 0, **more: int) -> dict[str, Any]:
    """Performs one operation. The response to type X has type X_ok."""
    path = f"/k{key}"
    if not zk.connected:
        raise RuntimeError("no session")
    match type:
        case "read":
            return {"type": "read_ok", "value": read(zk, path)[0]}
        case "write":
            write(zk, path, value)
        case "cas":
            found, version = read(zk, path)
            if found != more["from"]:
                return {"type": "cas_ok", "swapped": False}
            write(zk, path, more["to"], version)
        case "role":
            info = dict(line.split(": ") for line in zk.command(b"srvr").splitlines())
            return {"type": "role_ok", "role": info["Mode"], "term": int(info["Zxid"], 16) >> 32}
    return {"type": f"{type}_ok"}


def answer(src: str, dest: str, body: dict[str, Any]) -> None:
    """Handles one request. Other requests run concurrently."""
    try:
        response = {"type": "init_ok"} if body["type"] == "init" else do(get_session(src), **body)
    except Exception as error:
        text = str(error) or type(error).__name__
        response = {"type": "error", "code": CODES.get(type(error), 0), "text": text}
    response["in_reply_to"] = body["msg_id"]
    print(json.dumps({"src": dest, "dest": src, "body": response}) + "\n", end="", flush=True)


with ThreadPoolExecutor(64) as pool:
    for line in sys.stdin:
        pool.submit(answer, **json.loads(line))
