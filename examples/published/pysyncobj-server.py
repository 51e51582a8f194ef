"""Serves a set over HTTP, which PySyncObj replicates and stores in the working directory.

Usage: pysyncobj-server.py ADDRESS PEERS
"""
import sys
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from pysyncobj import (SyncObj, SyncObjConf, SyncObjException,  # type: ignore[import-not-found]
                       replicated_sync)

ADDRESS, PEERS = sys.argv[1], sys.argv[2].split(",")
TIMEOUT_S = 1


class Store(SyncObj):  # type: ignore[misc]
    def __init__(self) -> None:
        settings = SyncObjConf(journalFile="journal", fullDumpFile="dump", connectionRetryTime=0.5)
        others = [f"{peer}:4321" for peer in PEERS if peer != ADDRESS]
        super().__init__(f"{ADDRESS}:4321", others, settings)
        self.elements: list[str] = []

    @replicated_sync  # type: ignore[untyped-decorator]
    def add(self, element: str) -> str:
        self.elements.append(element)
        return element

    @replicated_sync  # type: ignore[untyped-decorator]
    def read(self) -> str:
        """Reads go through the log, so that they are never stale."""
        return " ".join(self.elements)


class Handler(BaseHTTPRequestHandler):
    def perform(self) -> object:
        if self.command == "PUT":
            return store.add(self.path[1:], timeout=TIMEOUT_S)
        if self.path == "/role":
            return f"{'leader' if store._isLeader() else 'follower'} {store.raftCurrentTerm}"
        return store.read(timeout=TIMEOUT_S)

    def respond(self) -> None:
        try:
            status, body = 200, self.perform()
        except SyncObjException as error:
            status, body = 500, error.errorCode
        with suppress(ConnectionError):
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(str(body).encode())

    do_GET = do_PUT = respond


store = Store()
ThreadingHTTPServer((ADDRESS, 8080), Handler).serve_forever()
