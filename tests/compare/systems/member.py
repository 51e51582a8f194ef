"""Serves on port 8080 while it hears a majority of its group, and leaves the group on SIGTERM.

    usage: member.py NAME [--fence]

With --fence, a member that has lost the majority stays silent and refuses requests for good."""
import http.server
import os
import signal
import socket
import sys
import threading
import time

NAMES = ['n1', 'n2', 'n3']
TIMEOUT_S = 1.5
heard_at = dict.fromkeys(NAMES, -TIMEOUT_S)
is_serving = False
link = socket.socket(type=socket.SOCK_DGRAM)
link.bind(('', 7000))


def announce(word: str) -> None:
    for name in NAMES:
        link.sendto(f'{word} {sys.argv[1]}'.encode(), (name, 7000))


def listen() -> None:
    while True:
        word, name = link.recv(99).decode().split()
        if word == 'leaving':
            heard_at.pop(name, None)
        else:
            heard_at[name] = time.monotonic()


def leave(*_: object) -> None:
    announce('leaving')
    os._exit(0)


def has_majority() -> bool:
    recent = [time.monotonic() - at < TIMEOUT_S for at in list(heard_at.values())]
    return 2 * sum(recent) > len(recent)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200 if is_serving else 503)
        self.end_headers()


signal.signal(signal.SIGTERM, leave)
for task in listen, http.server.HTTPServer(('', 8080), Handler).serve_forever:
    threading.Thread(target=task, daemon=True).start()
while True:
    announce('alive')
    was_serving, is_serving = is_serving, has_majority()
    if '--fence' in sys.argv and was_serving and not is_serving:
        threading.Event().wait()
    time.sleep(0.1)
