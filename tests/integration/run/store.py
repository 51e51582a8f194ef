"""A single-process store for all workloads. The mode `wrong` gives each checker an error to find.

store.py serve KIND right|wrong|busy ADDRESS PORT    busy: refuses each fifth dequeue
store.py ask ADDRESS PORT              runs a client program that forwards requests"""
import itertools
import json
import socket
import socketserver
import sys
import threading
import time


class Store:
    def __init__(self, kind, way):
        self.kind, self.wrong, self.busy = kind, way == 'wrong', way == 'busy'
        self.elements, self.queue, self.logs, self.registers = [], [], {}, {}
        self.accounts = {key: 100 for key in range(1, 6)}
        self.count = itertools.count(1)

    def add(self, body):
        self.elements.append(body['element'])
        return {}

    def read(self, body):
        if self.kind == 'bank':
            return {'value': list(self.accounts.values())}
        if self.kind == 'kv':
            return {'value': self.registers.get(body['key'])}
        return {'value': self.elements[self.wrong:]}  # The wrong store omits the first one.

    def write(self, body):
        self.registers[body['key']] = body['value']
        return {}

    def append(self, body):
        self.registers[body['key']] = (self.registers.get(body['key'], '') +
                                       body['value'] * (1 + self.wrong))
        return {}

    def transfer(self, body):
        if self.accounts[body['from']] < body['amount']:
            return {'type': 'error', 'code': 22, 'text': 'declined'}
        self.accounts[body['from']] -= 0 if self.wrong else body['amount']
        self.accounts[body['to']] += body['amount']
        return {}

    def enqueue(self, body):
        self.queue += [body['value']] * (1 + self.wrong)
        return {}

    def dequeue(self, body):
        if self.busy and next(self.count) % 5 == 0:
            return {'type': 'error', 'code': 11, 'text': 'busy'}
        return {'value': self.queue.pop(0) if self.queue else None}

    def send(self, body):
        log = self.logs.setdefault(body['key'], [])
        log.append(body['msg'])
        return {'offset': len(log) - 1}

    def poll(self, body):
        (key, offset), = body['offsets'].items()
        found = list(enumerate(self.logs.get(key, [])))[offset:]
        return {'msgs': {key: found[:1] + found[1 + self.wrong:]}}

    def generate(self, body):
        return {'id': 'id %d' % (next(self.count) // (1 + self.wrong))}

    def echo(self, body):
        return {'echo': body['echo'] + self.wrong}

    def txn(self, body):
        steps = []
        for function, key, value in body['txn']:
            place = (self.side, key)
            if function == 'w':
                self.registers[place] = value
            elif self.kind == 'long-fork' or not self.wrong:
                value = self.registers.get(place)
            steps.append([function, key, value])
        return {'txn': steps}

    def answer(self, message):
        body = message['body']  # In a long fork, every second client sees the other branch.
        self.side = self.kind == 'long-fork' and self.wrong and message['src'][-1] in '13579'
        said = {'type': body['type'] + '_ok', 'in_reply_to': body['msg_id']}
        said.update(getattr(self, body['type'], lambda body: {})(body))
        return {'src': message['dest'], 'dest': message['src'], 'body': said}


def serve(kind, way, address, port):
    store, lock = Store(kind, way), threading.Lock()

    class Client(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                with lock:
                    answer = store.answer(json.loads(line))
                self.wfile.write(json.dumps(answer).encode() + b'\n')

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True

    Server((address, int(port)), Client).serve_forever()


def connect(address, port):
    """Waits for the server, which starts at the same time as its client."""
    while True:
        try:
            return socket.create_connection((address, int(port)))
        except ConnectionRefusedError:
            time.sleep(0.02)


def ask(address, port):
    server = connect(address, port)
    answers = server.makefile()
    for line in sys.stdin:
        server.sendall(line.encode())
        print(answers.readline(), end='', flush=True)


{'serve': serve, 'ask': ask}[sys.argv[1]](*sys.argv[2:])
