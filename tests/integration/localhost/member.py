"""member.py PORT is a server whose TCP and UDP port evaluate what a test sends."""
import http.server
import os
import select
import socket
import sys
import threading
import time
import urllib.parse


def reach(port, host='127.0.0.1', udp=False, timeout=1):
    """Returns the port that answers, 'refused' or 'silent'."""
    family, kind, _, _, address = socket.getaddrinfo(
        host, port, type=socket.SOCK_DGRAM if udp else socket.SOCK_STREAM)[0]
    with socket.socket(family, kind) as client:
        client.settimeout(timeout)
        try:
            client.connect(address)
            client.send(b'GET /PORT HTTP/1.0\r\n\r\n')
            return int((client.recv(99) if udp else client.makefile('rb').read()).split()[-1])
        except ConnectionRefusedError:
            return 'refused'
        except TimeoutError:
            return 'silent'


def store(path, syncs):
    with open(path, 'w') as file:
        file.write('x' * 100000)
        file.flush()
        if syncs:
            os.fsync(file.fileno())


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        answer = str(eval(urllib.parse.unquote(self.path[1:]) or 'PORT'))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(answer.encode())

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6


def greet(peer):
    while True:
        try:
            reach(peer, udp=True, timeout=0.05)  # A longer wait could outlast a short partition.
        finally:
            time.sleep(0.1)


def serve(port):
    global PORT
    server = Server((os.environ.get('HOST', '::'), port), Handler)
    PORT = server.server_port
    for peer in os.environ.get('PEERS', '').split():
        threading.Thread(target=greet, args=(int(peer),), daemon=True).start()
    datagrams = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    datagrams.bind(server.server_address)
    print('serving', PORT, flush=True)
    # Tests take the first response to mean that both ports are open.
    threading.Thread(target=server.serve_forever, daemon=True).start()
    while True:
        # If a signal arrives just before a wait, Python runs its handler only after that wait.
        if select.select([datagrams], [], [], 0.5)[0]:
            datagrams.sendto(b'%d' % PORT, datagrams.recvfrom(99)[1])


if __name__ == '__main__':
    if 'daemon' in sys.argv and (os.fork() or os.setsid() or os.fork()):
        os._exit(0)
    serve(int(sys.argv[1]))
