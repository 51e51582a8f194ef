#!/usr/bin/env python3
"""unique-ids: an ID consists of the node's name, its start time and a counter.

With `wrong`, the ID is only the counter.
"""
import itertools
import time

from node import WRONG, Body, Node

node = Node()
started = time.time_ns()
counts = itertools.count()


@node.on
async def generate(request: Body) -> Body:
    count = next(counts)
    return {"id": count if WRONG else f"{node.name}-{started}-{count}"}


node.run()
