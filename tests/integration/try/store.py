"""usage: store.py PORT [BEHAVIOUR...]

A key-value store for `sever try`. Port 7001 leads, and the others forward each request to it."""
import contextlib
import http.server
import os
import socket
import sys
import threading
import time
import urllib.request

PORTS = (7001, 7002, 7003)
port = int(sys.argv[1])
behaviours = sys.argv[2:]
path = f'store-{port}.dat'
is_restart = os.path.exists(path)
data = {}
was_written = threading.Event()
lock = threading.Lock()
is_stuck = threading.Event()
journal = open(path, 'a')


def load(name):
    with open(name) as file:
        data.update(line.split() for line in file if line.endswith('\n'))


def ask(peer, key, body=None, timeout=1):
    try:
        response = urllib.request.urlopen(f'http://127.0.0.1:{peer}{key}', body, timeout)
        return response.read().decode()
    except OSError:
        return None


def put(key, value):
    was_written.set()
    if 'hoards' in behaviours and is_stuck.is_set():
        data[key] = value
        return 'kept here'
    if port != PORTS[0]:
        return ask(PORTS[0], key, value.encode())
    with lock:
        print(key, value, file=journal, flush=True)
        data[key] = value
    return 'stored'


def get(key):
    if key == '/ping':
        return 'pong'
    if port == PORTS[0] or is_stuck.is_set():
        return data.get(key)
    value = ask(PORTS[0], key)
    if not value and 'caches' in behaviours:
        return data.get(key)
    if value:
        data[key] = value
    return value


class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, text):
        is_broken = is_restart and 'breaks' in behaviours
        self.send_response(500 if text is None or is_broken else 200)
        self.end_headers()
        self.wfile.write(b'error' if text is None or is_broken else text.encode())

    def do_GET(self):
        self.reply(get(self.path))

    def do_POST(self):
        length = int(self.headers['Content-Length'])
        body = self.rfile.read(length)
        if len(body) == length:  # A follower may be killed between its headers and its body.
            self.reply(put(self.path, body.decode()))

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 512  # With a full queue, a stalled server would seem to be cut off.


def await_leader():
    while not ask(PORTS[0], '/ping'):
        time.sleep(0.1)


def reaches_leader():
    """Only three seconds of silence count, and not a slow leader or a few lost packets."""
    for _ in range(6):
        with contextlib.suppress(OSError), socket.create_connection(('127.0.0.1', PORTS[0]), 0.5):
            return True
    return False


def watch_leader():
    await_leader()
    while reaches_leader():
        if 'lags' in behaviours:  # A replica also has the keys that nobody has read from it.
            load(f'store-{PORTS[0]}.dat')
        time.sleep(0.1)
    if 'exits' in behaviours:
        os._exit(70)
    is_stuck.set()
    await_leader()
    # A replica that lags catches up when the load ends, so that the final audit need not wait.
    while 'lags' in behaviours and was_written.wait(3):
        was_written.clear()
    is_stuck.clear()


if is_restart and 'forgets' not in behaviours:
    load(path)
if {'exits', 'lags', 'hoards'} & set(behaviours) and port != PORTS[0]:
    threading.Thread(target=watch_leader).start()
if 'joins' in behaviours:
    peers = socket.create_server(('127.0.0.1', port + 1000))
    if port == PORTS[-1] and not is_restart:
        time.sleep(4)
Server(('127.0.0.1', port), Handler).serve_forever()
