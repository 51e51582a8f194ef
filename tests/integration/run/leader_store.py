"""A store whose first node leads for good. usage: leader_store.py NAME LEADER_HOST BEHAVIOUR

The followers refuse requests or redirect them to LEADER_HOST, and all responses are JSON."""
import http.server
import json
import sys

NAME, LEADER_HOST, BEHAVIOUR = sys.argv[1:4]
DATA = {}


class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, content, location=None):
        body = json.dumps(content).encode()
        self.send_response(status)
        if location:
            self.send_header('Location', location)
        self.send_header('Content-Length', len(body))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        if self.path == '/role':
            self.reply(200, {'id': NAME, 'role': 'leader' if NAME == 'n1' else 'follower'})
        elif NAME != 'n1' and BEHAVIOUR == 'refuse':
            self.reply(503, {'error': 'not leader'})
        elif NAME != 'n1':
            self.reply(307, {}, f'http://{LEADER_HOST}:8000{self.path}')
        else:
            if self.command == 'PUT':
                DATA[self.path] = int(body)
            self.reply(200, {'entry': {'revision': 99999, 'value': DATA.get(self.path)}})

    do_PUT = do_GET

    def log_message(self, *arguments):
        pass


print(NAME, 'has started')
http.server.HTTPServer(('', 8000), Handler).serve_forever()
