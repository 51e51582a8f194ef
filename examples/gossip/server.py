#!/usr/bin/env python3
"""A replicated set of words, which stands for your own server in the tutorial and a guide.

Usage: server.py ADDRESS[:PORT],... [PORT]

POST adds its body to the set, and GET lists the set. Each server keeps its words only in memory,
and copies those of its peers five times a second. It knows nothing about Sever."""
import http.client
import http.server
import sys
import threading
import time

PORT = int(sys.argv[2]) if len(sys.argv) > 2 else 8000
words: set[str] = set()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"words: {' '.join(sorted(words))}\n".encode())

    def do_POST(self) -> None:
        words.update(self.rfile.read(int(self.headers["Content-Length"])).decode().split())
        self.do_GET()

    def log_message(self, *arguments: object) -> None:
        """The requests of the peers would fill the log."""


def copy_from(peer: str) -> None:
    while True:
        connection = http.client.HTTPConnection(peer, None if ":" in peer else PORT, timeout=0.5)
        try:
            connection.request("GET", "/")
            words.update(connection.getresponse().read().decode().split()[1:])
        except (OSError, http.client.HTTPException) as error:
            print(f"cannot reach {peer}: {error}")
        connection.close()
        time.sleep(0.2)


server = http.server.ThreadingHTTPServer(("", PORT), Handler)
for address in sys.argv[1].split(","):
    threading.Thread(target=copy_from, args=[address], daemon=True).start()
server.serve_forever()
