#!/usr/bin/env python3
"""A service that quotes prices and charges orders. It appends each charge to the file `ledger`."""
import contextlib
import socketserver
import sys

keys: set[str] = set()


def answer(verb: str, key: str = "") -> str:
    if verb == "price":
        return "5 euros"
    if not key or key not in keys:
        keys.add(key)
        with open("ledger", "a") as ledger:
            ledger.write("charged\n")
    return "paid"


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        with contextlib.suppress(OSError):
            for line in self.rfile:
                self.wfile.write(answer(*line.decode().split()).encode() + b"\n")


socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer.daemon_threads = True
with socketserver.ThreadingTCPServer(("127.0.0.1", int(sys.argv[1])), Handler) as server:
    print("listening on port", server.server_address[1], flush=True)
    server.serve_forever()
