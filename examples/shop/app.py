#!/usr/bin/env python3
"""A shop with a pool of connections to the bank. README.md lists the values of DEFECT."""
import http.server
import os
import socket
import sys
import threading
import uuid

BANK = ("127.0.0.1", int(os.environ.get("BANK_PORT", "8400")))
DEFECT = os.environ.get("DEFECT")
TIMEOUT_S = 0.5

idle: list[socket.socket] = []
places = threading.Semaphore(2)


def acquire() -> socket.socket:
    if not places.acquire(timeout=TIMEOUT_S):
        raise TimeoutError("the pool is exhausted")
    try:
        if idle:
            return idle.pop()
        connection = socket.create_connection(BANK, None if DEFECT == "connect" else TIMEOUT_S)
    except OSError:
        places.release()
        raise
    connection.settimeout(TIMEOUT_S)
    return connection


def read_line(connection: socket.socket) -> str:
    line = b""
    while not line.endswith(b"\n"):
        byte = connection.recv(1)
        if not byte:
            raise ConnectionError("the bank closed the connection")
        line += byte
    return line.decode().strip()


def ask_once(request: str) -> str:
    connection = acquire()
    try:
        connection.sendall(request.encode() + b"\n")
        reply = read_line(connection)
    except OSError as error:
        if DEFECT == "late" and isinstance(error, TimeoutError):
            idle.append(connection)
        else:
            connection.close()
        if DEFECT != "leak":
            places.release()
        raise
    idle.append(connection)
    places.release()
    return reply


def ask(request: str) -> str:
    try:
        return ask_once(request)
    except OSError as error:
        if DEFECT == "crash" and isinstance(error, ConnectionResetError):
            sys.excepthook(type(error), error, error.__traceback__)
            os._exit(1)
        return ask_once(request)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        key = "" if DEFECT == "retry" else uuid.uuid4().int
        try:
            status, body = 200, f"{ask('price')}: {ask(f'charge {key}')}\n"
        except OSError as error:
            status, body = 503, f"{error}\n"
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body.encode())


port = int(os.environ.get("PORT", "3000"))
http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler).serve_forever()
