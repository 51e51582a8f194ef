#!/usr/bin/env python3
"""broadcast: a node sends each new value to all others, and retries until they acknowledge it.

With `wrong`, it does not retry.
"""
from node import WRONG, Body, Node

node = Node()
values: set[int] = set()


@node.on
async def topology(request: Body) -> Body:
    return {}


@node.on
async def broadcast(request: Body) -> Body:
    values.add(request["message"])
    node.tell_others({"type": "gossip", "message": request["message"]}, again=not WRONG)
    return {}


@node.on
async def gossip(request: Body) -> Body:
    values.add(request["message"])
    return {}


@node.on
async def read(request: Body) -> Body:
    return {"messages": sorted(values)}


node.run()
