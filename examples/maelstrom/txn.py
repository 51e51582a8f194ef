#!/usr/bin/env python3
"""txn-rw-register: an always-available store with read committed isolation.

A transaction runs atomically on the node that receives it. Of two writes to a key, the one with
the later Lamport timestamp wins on every node. With `wrong`, transactions interleave.
"""
import asyncio

from node import WRONG, Body, Node

node = Node()
values: dict[int, int] = {}
stamps: dict[int, tuple[int, str]] = {}
clock = 0


@node.on
async def txn(request: Body) -> Body:
    global clock
    clock += 1
    for step in request["txn"]:
        function, key, value = step
        if function == "r":
            step[2] = values.get(key)
        else:
            values[key], stamps[key] = value, (clock, node.name)
        if WRONG:
            await asyncio.sleep(0.001)
    node.tell_others({"type": "replicate", "txn": request["txn"], "stamp": (clock, node.name)})
    return {"txn": request["txn"]}


@node.on
async def replicate(request: Body) -> Body:
    global clock
    stamp = (request["stamp"][0], request["stamp"][1])
    clock = max(clock, stamp[0])
    for function, key, value in request["txn"]:
        if function == "w" and stamp >= stamps.get(key, stamp):
            values[key], stamps[key] = value, stamp
    return {}


node.run()
