#!/usr/bin/env python3
"""g-counter, pn-counter: the sum is stored in seq-kv and updated by compare-and-set.

With `wrong`, it is updated by a plain write.
"""
from node import WRONG, Body, Node

node = Node()


async def change(delta: int) -> int:
    """Adds delta. The version makes every cas a write, which seq-kv applies to its latest state."""
    while True:
        old = (await node.ask("seq-kv", {"type": "read", "key": "sum"})).get("value", [0, 0])
        new = [old[0] + delta, f"{node.name}-{next(node.msg_ids)}"]
        write = {"type": "write", "key": "sum", "value": new}
        cas = {"type": "cas", "key": "sum", "from": old, "to": new, "create_if_not_exists": True}
        if (await node.ask("seq-kv", write if WRONG else cas, 3600))["type"] != "error":
            return int(new[0])


@node.on
async def add(request: Body) -> Body:
    await change(request["delta"])
    return {}


@node.on
async def read(request: Body) -> Body:
    return {"value": await change(0)}


node.run()
