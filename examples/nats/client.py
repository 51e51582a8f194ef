#!/usr/bin/python3
"""A client of NATS JetStream's key-value store for `sever run`.

Usage: client.py ADDRESS [TIMEOUT]

It speaks the NATS text protocol and needs only Python's standard library. A bucket is a stream that
keeps one message for each subject. A write publishes a message, and a read asks the stream's leader
for the last message of a subject. A set has one key for each element. With TIMEOUT, reads and
writes give up after so many seconds.
"""
import base64
import json
import socket
import sys
import uuid
from typing import Any

STREAM = "KV_sever"
SUBJECT = "$KV.sever"
NO_MESSAGE_FOUND, STREAM_NOT_FOUND = 10037, 10059  # error codes of the JetStream API
INDEFINITE, UNAVAILABLE = 0, 11  # Code 11 promises Sever that the operation did not happen.
TIMEOUT = float(sys.argv[2]) if len(sys.argv) > 2 else None

Message = dict[str, Any]


class RequestError(Exception):
    """The arguments are the error code for Sever and a description."""


class Connection:
    """A connection to one server, with one request in flight."""

    def __init__(self, address: str) -> None:
        self.socket = socket.create_connection((address, 4222))
        self.file = self.socket.makefile("rwb")
        self.server: str = json.loads(self.file.readline()[len("INFO "):])["server_name"]
        self.inbox = f"_INBOX.{uuid.uuid4().hex}"
        self.requests = 0
        options = json.dumps({"verbose": False, "headers": True, "no_responders": True})
        self.send(f"CONNECT {options}\r\nSUB {self.inbox}.* 1\r\n")

    def send(self, text: str) -> None:
        self.file.write(text.encode())
        self.file.flush()

    def request(self, subject: str, payload: str, timeout: float | None = None) -> Message:
        """Publishes the payload and returns the reply. Without a timeout, Sever's own applies."""
        self.requests += 1
        reply_to = f"{self.inbox}.{self.requests}"
        self.socket.settimeout(timeout)
        self.send(f"PUB {subject} {reply_to} {len(payload)}\r\n{payload}\r\n")
        while words := self.file.readline().decode().split():
            if words[0] == "PING":
                self.send("PONG\r\n")
            if words[0] not in ("MSG", "HMSG"):
                continue
            body = self.file.read(int(words[-1]) + 2)
            if words[1] != reply_to:
                continue
            if body.startswith(b"NATS/1.0 503"):
                raise RequestError(UNAVAILABLE, "no responders")
            reply: Message = json.loads(body[int(words[-2]) if words[0] == "HMSG" else 0:])
            return reply
        raise ConnectionError("the server closed the connection")


def checked(reply: Message) -> Message:
    if "error" in reply:
        raise RequestError(INDEFINITE, reply["error"]["description"])
    return reply


def handle(nats: Connection, request: Message) -> Message:
    """Performs one request of Sever and returns the fields of the response."""
    subject = f"{SUBJECT}.k{request.get('key')}"
    match request["type"]:
        case "read":
            reply = nats.request(f"$JS.API.STREAM.MSG.GET.{STREAM}",
                                 json.dumps({"last_by_subj": subject}), TIMEOUT)
            if reply.get("error", {}).get("err_code") == NO_MESSAGE_FOUND:
                return {"value": None}
            return {"value": int(base64.b64decode(checked(reply)["message"]["data"]))}
        case "write":
            checked(nats.request(subject, str(request["value"]), TIMEOUT))
        case "add":
            checked(nats.request(f"{SUBJECT}.{request['element']}", "", TIMEOUT))
        case "final":
            reply = nats.request(f"$JS.API.STREAM.INFO.{STREAM}", '{"subjects_filter": ">"}', 5)
            if reply.get("error", {}).get("err_code") == STREAM_NOT_FOUND:
                return {"value": []}
            subjects = checked(reply)["state"].get("subjects", {})
            return {"value": [int(name.split(".")[-1]) for name in subjects]}
        case "ready":
            checked(nats.request("$JS.API.INFO", "", timeout=1))
        case "setup":
            bucket = {"name": STREAM, "subjects": [f"{SUBJECT}.>"], "num_replicas": 3,
                      "max_msgs_per_subject": 1, "discard": "new", "storage": "file"}
            checked(nats.request(f"$JS.API.STREAM.CREATE.{STREAM}", json.dumps(bucket), timeout=5))
        case "role":
            info = checked(nats.request(f"$JS.API.STREAM.INFO.{STREAM}", "", timeout=1))
            leads = info["cluster"].get("leader") == nats.server
            return {"role": "leader" if leads else "follower"}
        case other:
            raise RequestError(UNAVAILABLE, f"this client does not implement {other}")
    return {}


def main() -> None:
    nats: Connection | None = None
    for message in map(json.loads, sys.stdin):
        request = message["body"]
        response: Message = {"type": f"{request['type']}_ok"}
        try:
            if request["type"] != "init":
                nats = nats or Connection(sys.argv[1])
                response |= handle(nats, request)
        except RequestError as error:
            response = {"type": "error", "code": error.args[0], "text": error.args[1]}
        except (OSError, ValueError) as error:
            nats, response = None, {"type": "error", "code": INDEFINITE, "text": str(error)}
        response["in_reply_to"] = request["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": response}),
              flush=True)


if __name__ == "__main__":
    main()
