"""Elects the first node that it hears. usage: election.py NAME PEERS [careless]

PEERS are addresses. A careless node leads even if it hears no majority."""
import http.server
import socket
import sys
import threading
import time

NAME, PEERS, IS_CARELESS = sys.argv[1], sys.argv[2].split(','), 'careless' in sys.argv
SOCKET = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
SOCKET.bind(('', 7000))
HEARD, BEGAN = {}, time.monotonic()


def find_role():
    now = time.monotonic()
    alive = {name for name, at in HEARD.copy().items() if now - at < 0.8} | {NAME}
    may_lead = now - BEGAN > 0.8 and (IS_CARELESS or 2 * len(alive) > len(PEERS))
    return 'leader' if may_lead and min(alive) == NAME else 'follower'


def send_heartbeats():
    role = None
    while True:
        for peer in PEERS:
            SOCKET.sendto(NAME.encode(), (peer, 7000))
        if role != (role := find_role()):
            print(NAME, 'is now', role)
        time.sleep(0.1)


def receive_heartbeats():
    while True:
        name = SOCKET.recv(64).decode()
        HEARD[name] = time.monotonic()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = find_role().encode()
        self.send_response(200)
        self.send_header('Content-Length', len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments):
        pass


for job in send_heartbeats, receive_heartbeats:
    threading.Thread(target=job, daemon=True).start()
http.server.HTTPServer(('', 8000), Handler).serve_forever()
