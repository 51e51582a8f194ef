"""A small mock of the Kubernetes API server.

    python3 kubernetes_mock.py SOCKET

It serves any namespaced collection on a Unix socket, prints "ready", and exits when its standard
input ends. A test may also import it. It supports create, get, delete, merge patches, JSON patches,
the status subresource, paginated lists, watches, and selectors of the forms a=b and a in (b,c).

Tests control it with these requests:

    POST /mock/fail      {"match": TEXT, "status": 429, "headers": {...}, "times": 1} fails requests
                         whose "METHOD PATH" contains TEXT. The status 0 closes the connection.
    POST /mock/bookmark  sends a bookmark to every watch.
    POST /mock/drop      breaks every watch. With {"compact": true}, the history is lost too.
    POST /mock/settings  changes "page" (the largest page), "token" and "skew" (in seconds).
    GET /mock/requests   returns {"requests": ["METHOD PATH", ...]}.
"""
import copy
import http.server
import json
import re
import socketserver
import sys
import threading
import time
import urllib.parse
import uuid

PATH = re.compile(r"/(?:api/v1|apis/[^/]+/[^/]+)(?:/namespaces/([^/]+))?/([^/]+)"
                  r"(?:/([^/]+))?(/status)?$")
TERM = re.compile(r"([\w./-]+)(?:=([\w.-]*)| in \(([^)]*)\))(?:,|$)")


class Refusal(Exception):
    def __init__(self, code, message):
        self.status = {"kind": "Status", "code": code, "message": message}


def merge(target, patch):
    if not isinstance(patch, dict):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for key, value in patch.items():
        result[key] = merge(result.get(key), value)
        if value is None:
            del result[key]
    return result


def apply_operations(target, operations):
    for operation in operations:
        *parents, key = operation["path"].split("/")[1:]
        parent = target
        for name in parents:
            parent = parent[name]
        if operation["op"] != "test":
            parent[key] = operation["value"]
        elif parent.get(key) != operation["value"]:
            raise Refusal(422, "the server rejected our request due to an error in our request")
    return target


def matcher(namespace, query):
    labels, field = query.get("labelSelector", ""), query.get("fieldSelector")
    if TERM.sub("", labels):
        raise Refusal(400, f"unable to parse requirement: {labels}")

    def matches(item):
        if not item or namespace not in (None, item["metadata"]["namespace"]):
            return False
        if field:
            path, value = field.split("=")
            section, key = path.split(".")
            if item.get(section, {}).get(key) != value:
                return False
        return all(item["metadata"].get("labels", {}).get(key) in (values or value).split(",")
                   for key, value, values in TERM.findall(labels))
    return matches


class Store:
    """Holds the objects, and the history of their changes. Callers hold `changed`."""

    def __init__(self):
        self.changed = threading.Condition()
        self.objects = {}
        self.history = [None]  # The index is the resourceVersion.
        self.oldest = self.drops = 0
        self.failures, self.requests = [], []
        self.settings = {"page": 1000, "token": None, "skew": 0}
        self.stalled_kinds = set()  # Their watches stay open, but get no events.

    def put(self, key, new):
        """Stores an object under (kind, namespace, name), or deletes it if `new` is None."""
        with self.changed:
            old = self.objects.pop(key, None)
            if new:
                new = copy.deepcopy(new)
                created = time.gmtime(time.time() + self.settings["skew"])
                meta = new.setdefault("metadata", {})
                meta.update(namespace=key[1], name=key[2], resourceVersion=str(len(self.history)))
                meta.setdefault("uid", str(uuid.uuid4()))
                meta.setdefault("creationTimestamp", time.strftime("%Y-%m-%dT%H:%M:%SZ", created))
                meta["generation"] = (old["metadata"]["generation"] if old else 0) + (
                    not old or old.get("spec") != new.get("spec"))
                self.objects[key] = new
            self.history.append((key[0], old, new))
            self.changed.notify_all()
            return new or old

    def change(self, method, key, status, body):
        old = self.objects.get(key)
        if method == "POST":
            if old:
                raise Refusal(409, f'{key[0]} "{key[2]}" already exists')
            return self.put(key, body)
        if not old:
            raise Refusal(404, f'{key[0]} "{key[2]}" not found')
        if method != "PATCH":
            return old if method == "GET" else self.put(key, None)
        new = (apply_operations if isinstance(body, list) else merge)(copy.deepcopy(old), body)
        if any(new["metadata"][k] != old["metadata"][k] for k in ("uid", "resourceVersion")):
            raise Refusal(409, "the object has been modified")
        return self.put(key, {**old, "status": new.get("status")} if status else new)

    def page(self, kind, matches, query):
        version, start = map(int, query.get("continue", f"{len(self.history) - 1}/0").split("/"))
        if version < self.oldest:
            raise Refusal(410, "the continue parameter is too old")
        items = [item for key, item in sorted(self.objects.items())
                 if key[0] == kind and matches(item)]
        end = start + min(int(query.get("limit", 1000)), self.settings["page"])
        return {"items": items[start:end], "metadata": {
            "resourceVersion": str(version),
            "continue": f"{version}/{end}" if end < len(items) else ""}}

    def event(self, version, kind, matches):
        stamp = {"metadata": {"resourceVersion": str(version)}}
        if not self.history[version]:
            return {"type": "BOOKMARK", "object": stamp}
        changed_kind, old, new = self.history[version]
        if changed_kind != kind or not (matches(old) or matches(new)):
            return None
        name = "DELETED" if not matches(new) else "MODIFIED" if matches(old) else "ADDED"
        return {"type": name, "object": merge(new or old, stamp)}

    def control(self, command, body):
        if command == "fail":
            self.failures += [body] * body.get("times", 1)
        elif command == "settings":
            self.settings.update(body)
        elif command == "bookmark":
            self.history.append(None)
        elif command == "drop":
            self.drops += 1
            if body.get("compact"):
                self.oldest = len(self.history)
                self.history.append(None)
        self.changed.notify_all()
        return {"requests": list(self.requests)}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *arguments):
        pass

    def date_time_string(self, timestamp=None):
        return super().date_time_string(time.time() + self.server.store.settings["skew"])

    def respond(self, status, body, headers=()):
        data = json.dumps(body).encode()
        self.send_response(status)
        for name, value in {**dict(headers), "Content-Length": len(data)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    def convert(self, item):
        if "/brief/" not in self.path:
            return item
        return merge(item, {"apiVersion": "sever.internal/brief", "status": {"hosts": None}})

    def send_event(self, event):
        line = json.dumps(event).encode() + b"\n"
        for piece in (line[:20], line[20:]):  # A chunk need not be a whole event.
            self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))

    def watch(self, kind, matches, version, drops):
        store = self.server.store
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        self.close_connection = True
        if version < store.oldest:
            self.send_event({"type": "ERROR", "object": Refusal(410, "too old").status})
            self.wfile.write(b"0\r\n\r\n")
            return
        while True:
            version += 1
            with store.changed:
                store.changed.wait_for(lambda: version < len(store.history) or store.drops > drops)
                if store.drops > drops:
                    return
                event = store.event(version, kind, matches)
            if event and kind not in store.stalled_kinds:
                self.send_event({**event, "object": self.convert(event["object"])})

    def decide(self, store, path, query, body):
        """Returns a function that sends the response once the store is unlocked."""
        if path.startswith("/mock/"):
            result = store.control(path[6:], body)
            return lambda: self.respond(200, result)
        request = f"{self.command} {urllib.parse.unquote(self.path)}"
        store.requests.append(request)
        failure = next((f for f in store.failures if f["match"] in request), None)
        if failure:
            store.failures.remove(failure)
            self.close_connection = not failure["status"]
            return lambda: failure["status"] and self.respond(
                failure["status"], failure.get("body", {"message": "the mock refuses"}),
                failure.get("headers", ()))
        token = store.settings["token"]
        if token and self.headers["Authorization"] != f"Bearer {token}":
            raise Refusal(401, "Unauthorized")
        if not PATH.match(path):
            raise Refusal(404, "the server could not find the requested resource")
        namespace, kind, name, status = PATH.match(path).groups()
        matches, drops = matcher(namespace, query), store.drops
        if "watch" in query:
            return lambda: self.watch(kind, matches, int(query["resourceVersion"]), drops)
        if self.command == "GET" and not name:
            result = store.page(kind, matches, query)
            result["items"] = [self.convert(item) for item in result["items"]]
        else:
            key = (kind, namespace, name or body["metadata"]["name"])
            result = store.change(self.command, key, status, body)
        return lambda: self.respond(201 if self.command == "POST" else 200, result)

    def serve(self):
        url = urllib.parse.urlsplit(self.path)
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        try:
            with self.server.store.changed:
                send = self.decide(self.server.store, url.path,
                                   dict(urllib.parse.parse_qsl(url.query)), body)
            send()
        except Refusal as refusal:
            self.respond(refusal.status["code"], refusal.status)

    do_GET = do_POST = do_PATCH = do_DELETE = serve


def start(address, store, tls=None):
    """Serves the store on a Unix socket's path or a (host, port) pair, and returns the server."""
    unix = isinstance(address, str)

    class Server(socketserver.ThreadingUnixStreamServer if unix
                 else socketserver.ThreadingTCPServer):
        daemon_threads = True
        request_queue_size = 256

        def handle_error(self, request, client_address):
            if not isinstance(sys.exc_info()[1], OSError):  # Clients may disconnect at any time.
                super().handle_error(request, client_address)

    server = Server(address, Handler)
    server.store = store
    if tls:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


if __name__ == "__main__":
    start(sys.argv[1], Store())
    print("ready", flush=True)
    sys.stdin.read()
