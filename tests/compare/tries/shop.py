"""Keeps its carts in memory, so it rightly returns 404 for them after a restart."""
import http.server

carts = set()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        carts.add(self.path)
        self.do_GET()

    def do_GET(self):
        self.send_response(200 if self.path in carts else 404)
        self.end_headers()

    def log_message(self, *_):
        pass


http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
