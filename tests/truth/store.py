"""The data types of all workloads. Each key holds the list of everything written to it."""
import json

OK, MISMATCH, ERROR, REFUSED = 200, 409, 500, 503
ACCOUNTS, BALANCE = (1, 2), 100
GARBAGE, INVENTED = 'gArBaGe', 987654321
# The client had to wait for its connection. Sever may have abandoned such a request meanwhile.
DELAYED_HEADER = 'Delayed: yes'


class Operation:
    """Executes one request on the state that the earlier operations have produced."""

    def __init__(self, earlier, kind, name, arguments):
        self.earlier, self.kind = earlier, kind
        self.status, self.keys_read, self.wrote = OK, [], []
        self.result = getattr(self, name)(*arguments)

    def values(self, key):
        self.keys_read.append(key)
        writes = [write for each in self.earlier for write in each['wrote']] + self.wrote
        return [value for written, value in writes if written == key]

    def read(self, key=0):
        if self.kind == 'bank':
            return [sum(self.values(account)) for account in ACCOUNTS]
        values = self.values(key)
        if self.kind in ('set', 'list-append'):
            return values
        if self.kind == 'counter':
            return sum(values)
        if self.kind == 'kv':
            return ''.join(values)
        return values[-1] if values else None

    def write(self, key, value):
        self.wrote.append([key, value])

    final, append = read, write

    def remove(self, key):
        self.write(key, None)

    def cas(self, key, old, new):
        if self.read(key) == old:
            self.write(key, new)
        else:
            self.status = MISMATCH

    def add(self, value):
        self.write(0, value)

    enqueue = add

    def dequeue(self):
        taken = self.values('taken')
        for value in self.values(0):
            if value not in taken:
                self.write('taken', value)
                return value

    def send(self, key, value):
        self.write(key, value)
        return len(self.values(key)) - 1

    def poll(self, key, offset):
        return [list(entry) for entry in enumerate(self.values(key))][offset:]

    def setup(self):
        self.wrote = [[account, BALANCE] for account in ACCOUNTS if not self.values(account)]

    def transfer(self, source, target, amount):
        if sum(self.values(source)) >= amount:
            self.wrote = [[source, -amount], [target, amount]]
        else:
            self.status = REFUSED

    def txn(self, text):
        steps = json.loads(text)
        for step in steps:
            if step[0] == 'r':
                step[2] = self.read(step[1])
            else:
                self.write(*step[1:])
        return steps

    def generate(self):
        return self.send(0, 1) + 1

    def acquire(self, key, owner):
        """A release may overtake its acquisition, which is then refused."""
        released = self.values('released')
        if owner in released or set(self.values(key)) - set(released):
            self.status = MISMATCH
            return None
        return self.send(key, owner) + 1

    def release(self, key, owner):
        self.write('released', owner)

    def echo(self, value):
        return value


def damage(result, name, replacement):
    """Replaces one value in a result, if it has any."""
    if name == 'txn':
        return [[action, key, damage(value, 'read' if action == 'r' else action, replacement)]
                for action, key, value in result]
    if name not in ('read', 'final', 'poll', 'dequeue', 'echo') or result == []:
        return result
    if isinstance(result, list):
        return result[:-1] + [damage(result[-1], name, replacement)]
    return replacement
