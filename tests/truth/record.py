"""The record of one run: a file of JSON lines, in which the servers note what they did."""
import fcntl
import json
import os
import threading
import time


class Record:
    """A `with` block excludes all other threads and nodes, and has the latest `events`."""

    def __init__(self, run_directory, records, node):
        # A search deletes run directories and shrinking reuses their names, so the record lies
        # in `records`, if that is given. The first node that starts chooses its name.
        link = f'{run_directory}/record'
        try:
            if records:
                os.symlink(f'{records}/{time.monotonic_ns():020}', link)
        except FileExistsError:
            pass
        # Sever takes a file that every node opens for appending for a log, and not for a bypass.
        self.file = os.open(link, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o644)
        self.offset = 0
        self.lock = threading.Lock()
        self.node = node
        self.events = []
        self.partial_line = b''

    def __enter__(self):
        self.lock.acquire()
        fcntl.flock(self.file, fcntl.LOCK_EX)
        self.refresh()

    def __exit__(self, *exception):
        fcntl.flock(self.file, fcntl.LOCK_UN)
        self.lock.release()

    def refresh(self):
        added = os.pread(self.file, os.fstat(self.file).st_size - self.offset, self.offset)
        self.offset += len(added)
        *lines, self.partial_line = (self.partial_line + added).split(b'\n')
        self.events += map(parse, lines)

    def add(self, event, **fields):
        fields = {'event': event, 'node': self.node, 'at': time.monotonic()} | fields
        os.write(self.file, json.dumps(fields).encode() + b'\n')

    def find(self, event, node=None):
        return [each for each in self.events
                if each['event'] == event and node in (None, each['node'])]


def parse(line):
    """Skips the beginning of another event, which a kill may have left before this one."""
    return json.loads(line[line.rindex(b'{"event"'):])
