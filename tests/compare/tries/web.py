"""Returns 200 while the services on ports 7002 and 7003 respond, and 503 otherwise."""
import http.client
import http.server


def is_serving(port):
    service = http.client.HTTPConnection('127.0.0.1', port, timeout=1.5)
    try:
        service.request('GET', '/web.py')
        return service.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        service.close()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if is_serving(7002) and is_serving(7003) else 503)
        self.end_headers()

    def log_message(self, *_):
        pass


http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
