"""A web server that demands the secret in TOKEN, and repeats it in its log and its errors."""
import http.server
import os
import socketserver
import sys
import urllib.parse

TOKEN = os.environ.get('TOKEN', '')


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        path, _, query = self.path.partition('?token=')
        body = self.rfile.read(int(self.headers['Content-Length'])).decode()
        is_valid = body == self.headers['Token'] == urllib.parse.unquote(query) == TOKEN
        print('accepted' if is_valid else 'rejected', body, flush=True)
        self.send_response(int(path[1:]) if is_valid else 401)
        self.end_headers()
        self.wfile.write(f'{body} is in {self.path}; '.encode() * 20)


socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((sys.argv[1], 8080), Handler).serve_forever()
