"""usage: lossy_store.py PORT

A store that loses its writes in every kind of fault. A shared directory stands in for replication.
A node empties it when it starts, when a peer stays slow or silent, and when its clock jumps."""
import http.server
import socket
import sys
import threading
import time
from pathlib import Path

PORT = int(sys.argv[1])
DATA = Path('data')


def forget():
    for file in DATA.iterdir():
        file.unlink(missing_ok=True)


def is_prompt(peer):
    try:
        socket.create_connection(('127.0.0.1', peer), 0.04).close()
        return True
    except OSError:
        return False


def watch(peer):
    while not is_prompt(peer):
        time.sleep(0.1)
    offset, misses = time.time() - time.monotonic(), 0
    while True:
        time.sleep(0.1)
        misses = 0 if is_prompt(peer) else misses + 1
        if misses == 7 or abs(time.time() - time.monotonic() - offset) > 2:
            forget()
        offset = time.time() - time.monotonic()


class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, body):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self):
        value = self.rfile.read(int(self.headers['Content-Length']))
        temporary = Path(f'new-{PORT}-{threading.get_ident()}')
        temporary.write_bytes(value)
        temporary.rename(DATA / Path(self.path).name)
        self.reply(200, b'stored')

    def do_GET(self):
        try:
            self.reply(200, (DATA / Path(self.path).name).read_bytes())
        except FileNotFoundError:
            self.reply(404, b'absent')

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 16  # A paused node soon stops accepting connections.


DATA.mkdir(exist_ok=True)
forget()
for other in {7001, 7002, 7003} - {PORT}:
    threading.Thread(target=watch, args=(other,), daemon=True).start()
Server(('127.0.0.1', PORT), Handler).serve_forever()
