#!/usr/bin/env python3
"""kafka: the first node stores the logs, and the others forward requests to it.

With `wrong`, each node keeps its own logs.
"""
from node import WRONG, Body, Node

node = Node()
logs: dict[str, list[tuple[int, int]]] = {}
committed: dict[str, int] = {}


async def serve(request: Body) -> Body:
    if node.name != node.all[0] and not WRONG:
        return await node.ask(node.all[0], request)
    if request["type"] == "send":
        log = logs.setdefault(request["key"], [])
        log.append((len(log), request["msg"]))
        return {"offset": len(log) - 1}
    if request["type"] == "poll":
        return {"msgs": {key: logs.get(key, [])[at:] for key, at in request["offsets"].items()}}
    if request["type"] == "commit_offsets":
        committed.update(request["offsets"])
        return {}
    return {"offsets": {key: committed[key] for key in request["keys"] if key in committed}}


for name in "send", "poll", "commit_offsets", "list_committed_offsets":
    node.handlers[name] = serve


node.run()
