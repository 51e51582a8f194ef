"""A web application that keeps one connection to each store that its variables name.

Each request uses all of them. With RECONNECT=no, it never replaces a connection that has failed.
"""
import ctypes
import http.client
import http.server
import os
import socket


class Postgres:
    def __init__(self):
        self.library = ctypes.CDLL("libpq.so.5")
        self.library.PQconnectdb.restype = self.library.PQexec.restype = ctypes.c_void_p
        options = b"connect_timeout=2 tcp_user_timeout=2000 "
        options += b"keepalives_idle=1 keepalives_interval=1"
        self.connection = ctypes.c_void_p(self.library.PQconnectdb(options))

    def use(self):
        statement = b"create table if not exists visits (); insert into visits default values"
        result = ctypes.c_void_p(self.library.PQexec(self.connection, statement))
        status = self.library.PQresultStatus(result)
        self.library.PQclear(result)
        if status != 1:
            raise OSError("PostgreSQL has not stored the visit")

    def close(self):
        self.library.PQfinish(self.connection)


class Redis:
    def __init__(self):
        self.socket = socket.create_connection((os.environ["REDIS_HOST"], 6379), 2)
        self.replies = self.socket.makefile("rb")

    def use(self):
        self.socket.sendall(f"AUTH {os.environ['REDIS_KEY']}\r\nINCR visits\r\n".encode())
        if [self.replies.readline()[:1] for _ in range(2)] != [b"+", b":"]:
            raise OSError("Redis has not counted the visit")

    def close(self):
        self.replies.close()
        self.socket.close()


class Etcd(http.client.HTTPConnection):
    def __init__(self):
        super().__init__(os.environ["ETCD_HOST"], 2379, timeout=2)

    def use(self):
        self.request("POST", "/v3/kv/range", '{"key": "dGhlbWU="}')
        if b"header" not in self.getresponse().read():
            raise OSError("etcd has not returned the setting")


STORES = {"PGHOST": Postgres, "REDIS_HOST": Redis, "ETCD_HOST": Etcd}
connections, working = {}, set()


def use(name):
    try:
        if name not in connections:
            connections[name] = STORES[name]()
        connections[name].use()
        working.add(name)
        return True
    except (OSError, http.client.HTTPException) as error:
        print(error, flush=True)
        if name in connections and (os.environ.get("RECONNECT") != "no" or name not in working):
            connections.pop(name).close()
        return False


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if all(use(name) for name in STORES if name in os.environ) else 500)
        self.end_headers()

    def log_message(self, *_):
        pass


http.server.HTTPServer(("", 8000), Handler).serve_forever()
