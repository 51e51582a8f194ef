#!/usr/bin/python3
"""Serves a set of numbers from an SQLite database over HTTP, on port 8080.

Usage: server.py DATABASE JOURNAL_MODE SYNCHRONOUS

`PUT /7` adds 7 in a transaction of its own, and `GET /` lists all numbers. `GET /role` tells
Sever that the node is the leader.
"""
import socketserver
import sqlite3
import sys
from http.server import BaseHTTPRequestHandler

database = sqlite3.connect(sys.argv[1], isolation_level=None)


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        database.execute("INSERT INTO numbers VALUES (?)", [int(self.path[1:])])
        self.respond("")

    def do_GET(self) -> None:
        if self.path == "/role":
            self.respond("leader")
        else:
            self.respond("".join(f"{n}\n" for n, in database.execute("SELECT n FROM numbers")))

    def respond(self, body: str) -> None:
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


def main() -> None:
    database.execute(f"PRAGMA journal_mode = {sys.argv[2]}")
    database.execute(f"PRAGMA synchronous = {sys.argv[3]}")
    database.execute("CREATE TABLE IF NOT EXISTS numbers (n INTEGER PRIMARY KEY)")
    if (problems := database.execute("PRAGMA integrity_check").fetchall()) != [("ok",)]:
        sys.exit(f"The database is corrupt: {problems}")
    socketserver.TCPServer.allow_reuse_address = True
    socketserver.TCPServer(("", 8080), Handler).serve_forever()


if __name__ == "__main__":
    main()
