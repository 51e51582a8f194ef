"""A payment service. It appends each charge to the file `ledger`.

    python3 bank.py PORT [CERTIFICATE]
"""
import http.server
import ssl
import sys
import threading

seen_keys: set[str] = set()
lock = threading.Lock()


class Bank(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    wbufsize = -1  # Each response is sent in one piece.

    def do_POST(self) -> None:
        key = self.headers['Idempotency-Key']
        with lock, open('ledger', 'a') as ledger:
            if self.path == '/charge' and key not in seen_keys:
                ledger.write('charged\n')
            if key:
                seen_keys.add(key)
        self.send_response(200)
        self.send_header('Content-Length', '2')
        self.end_headers()
        self.wfile.write(b'ok')


server = http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[1])), Bank)
if len(sys.argv) > 2:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[2])
    server.socket = context.wrap_socket(server.socket, server_side=True,
                                        do_handshake_on_connect=False)
print('The bank listens on port', server.server_port, flush=True)
server.serve_forever()
