#!/usr/bin/python3
"""A RabbitMQ client for `sever run`. The queue is named after its type."""
import json
import os
import sys
from typing import Any

import pika  # type: ignore[import]
from pika.exceptions import AMQPError, UnroutableError  # type: ignore[import]

QUEUE = os.environ["QUEUE"]
TYPE = {"quorum": "quorum", "mirrored": "classic"}[QUEUE]
LASTING = pika.BasicProperties(delivery_mode=2)
channel: Any = None  # opened on first use


class NoConnection(Exception):
    """The request was never sent, so it had no effect."""


def connect() -> Any:
    """Opens a channel with publisher confirms."""
    try:
        made = pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1])).channel()
        made.confirm_delivery()
    except (OSError, AMQPError) as error:
        raise NoConnection(repr(error)) from error
    return made


def do(type: str, value: int = 0, **_: Any) -> dict[str, Any]:
    """Performs one operation. The response to type X has type X_ok."""
    global channel
    if type != "init":
        channel = channel or connect()
    match type:
        case "setup":
            channel.queue_declare(QUEUE, durable=True, arguments={"x-queue-type": TYPE})
        case "enqueue":
            channel.basic_publish("", QUEUE, str(value).encode(), LASTING, mandatory=True)
        case "dequeue":  # an unacknowledged message is requeued
            got, _properties, body = channel.basic_get(QUEUE)
            if got:
                channel.basic_ack(got.delivery_tag)
            return {"type": "dequeue_ok", "value": body and int(body)}
    return {"type": f"{type}_ok"}


for message in map(json.loads, sys.stdin):
    try:
        answer = do(**message["body"])
    except (NoConnection, UnroutableError) as error:  # code 11: the operation had no effect
        answer = {"type": "error", "code": 11, "text": str(error)}
    except (OSError, AMQPError) as error:  # a nack or a lost connection; code 0: unknown outcome
        channel, answer = None, {"type": "error", "code": 0, "text": repr(error)}
    answer["in_reply_to"] = message["body"]["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
