#!/usr/bin/env python3
"""lin-kv: every request is forwarded to the lin-kv service.

With `wrong`, reads are served from the node's own memory.
"""
from node import WRONG, Body, Node

node = Node()
written: dict[int, int] = {}


@node.on
async def read(request: Body) -> Body:
    if WRONG and request["key"] in written:
        return {"value": written[request["key"]]}
    return await node.ask("lin-kv", request)


@node.on
async def write(request: Body) -> Body:
    written[request["key"]] = request["value"]
    return await node.ask("lin-kv", request)


@node.on
async def cas(request: Body) -> Body:
    return await node.ask("lin-kv", request)


node.run()
