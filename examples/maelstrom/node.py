"""The message loop and RPC helpers that the nodes in this directory share.

A handler receives the body of a request and returns the fields of its response. Each node has one
well-known bug, which the argument `wrong` turns on.
"""
import asyncio
import itertools
import json
import sys
from typing import Any, Awaitable, Callable

Body = dict[str, Any]
Handler = Callable[[Body], Awaitable[Body]]
WRONG = "wrong" in sys.argv[1:]


class Node:
    def __init__(self) -> None:
        self.name = ""
        self.all: list[str] = []
        self.handlers: dict[str, Handler] = {"init": self.init}
        self.msg_ids = itertools.count(1)
        self.waiting: dict[int, asyncio.Future[Body]] = {}
        self.tasks: set[asyncio.Future[Any]] = set()

    async def init(self, request: Body) -> Body:
        self.name, self.all = request["node_id"], request["node_ids"]
        return {}

    def on(self, handler: Handler) -> Handler:
        """Registers a function as the handler of the message type with the same name."""
        self.handlers[handler.__name__] = handler
        return handler

    def send(self, dest: str, body: Body) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": body}), flush=True)

    async def ask(self, dest: str, body: Body, seconds: float = 5) -> Body:
        """Sends a request and returns the response, or error 0 after a timeout."""
        msg_id = next(self.msg_ids)
        answer = self.waiting[msg_id] = asyncio.Future()
        self.send(dest, {**body, "msg_id": msg_id})
        await asyncio.wait([answer], timeout=seconds)
        self.waiting.pop(msg_id, None)
        return answer.result() if answer.done() else {"type": "error", "code": 0}

    def tell_others(self, body: Body, again: bool = True) -> None:
        """Sends a message to every other node. With `again`, retries until it is acknowledged."""
        async def tell(other: str) -> None:
            while (await self.ask(other, body, 0.5))["type"] == "error" and again:
                pass
        for other in self.all:
            if other != self.name:
                self.spawn(tell(other))

    def spawn(self, work: Awaitable[Any]) -> None:
        task = asyncio.ensure_future(work)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    async def answer(self, src: str, request: Body) -> None:
        members = await self.handlers[request["type"]](request)
        self.send(src, {"type": request["type"] + "_ok", **members,
                        "in_reply_to": request["msg_id"]})

    async def serve(self) -> None:
        lines = asyncio.StreamReader(limit=1 << 24)
        await asyncio.get_running_loop().connect_read_pipe(
            lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
        async for line in lines:
            message = json.loads(line)
            body = message["body"]
            if "in_reply_to" not in body:
                self.spawn(self.answer(message["src"], body))
            elif body["in_reply_to"] in self.waiting:
                self.waiting.pop(body["in_reply_to"]).set_result(body)

    def run(self) -> None:
        asyncio.run(self.serve())
