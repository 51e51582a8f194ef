"""A healthy web server on port 8080 that uses Redis in one of several ways.

    usage: web.py BEHAVIOUR REDIS_HOST"""
import contextlib
import http.server
import socket
import sys
import threading
import time


def query(command: str) -> None:
    with socket.create_connection((sys.argv[2], 6379), 2) as link:
        link.sendall(f'{command}\r\n'.encode())
        if not link.recv(999).endswith(b'\n'):
            raise OSError('the connection ended')


def query_until_answered(command: str) -> None:
    while True:
        with contextlib.suppress(OSError):
            return query(command)
        time.sleep(0.1)


class Behaviour:
    def serve_page(self) -> None:
        """Raises OSError if the page cannot be served."""

    def work_in_background(self) -> None:
        """Runs in a thread of its own."""


class OptionalCache(Behaviour):
    """Serves every page, and leaves the cache alone for two minutes after an error."""
    retry_at = 0.0

    def serve_page(self) -> None:
        try:
            if time.monotonic() >= self.retry_at:
                query('GET banner')
        except OSError:
            self.retry_at = time.monotonic() + 120


class Breaker(Behaviour):
    """Rejects all requests for ten seconds after every tenth error."""
    errors, closes_at = 0, 0.0

    def serve_page(self) -> None:
        if time.monotonic() < self.closes_at:
            raise OSError('the circuit breaker is open')
        try:
            query('GET title')
        except OSError:
            self.errors += 1
            if self.errors % 10 == 0:
                self.closes_at = time.monotonic() + 10
            raise


class HoldingProxy(Behaviour):
    def serve_page(self) -> None:
        query_until_answered('GET title')


class Importer(Behaviour):
    def work_in_background(self) -> None:
        for row in range(24):
            query_until_answered(f'SET row{row} x')
            time.sleep(0.25)


class Poller(Behaviour):
    def serve_page(self) -> None:
        query('GET title')

    def work_in_background(self) -> None:
        while True:
            with contextlib.suppress(OSError):
                query('LPOP outbox')
            time.sleep(2)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        try:
            behaviour.serve_page()
            self.send_response(200)
        except OSError:
            self.send_response(503)
        self.end_headers()


behaviour = {kind.__name__: kind for kind in Behaviour.__subclasses__()}[sys.argv[1]]()
server = http.server.ThreadingHTTPServer(('', 8080), Handler)
threading.Thread(target=behaviour.work_in_background, daemon=True).start()
server.serve_forever()
