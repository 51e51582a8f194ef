"""Tiny stores with one crash-consistency mistake each, and their corrected twins.

Usage: durability_stores.py STORE mistake|twin

A store keeps a set of numbers in the working directory. `PUT /7` on port 8080 adds 7, and `GET /`
lists the numbers. The first nine stores follow the classes of vulnerabilities in Pillai et al.,
"All File Systems Are Not Created Equal" (OSDI 2014), section 4.4.

Each store is a generator. It first loads `values`. Each `yield` then sends the pending response,
and returns the next number, which is already in `values`. A function that it yields is called
after the response.
"""
import os
import socket
import sys
import zlib

STORES = {}
values = []


def store(names, during):
    """Registers a store, with the disk's rules and the operation that expose its mistake."""
    def register(function):
        STORES[function.__name__] = function, names, during
    return register


def read(path):
    if not os.path.isfile(path):
        return b''
    with open(path, 'rb') as file:
        return file.read()


def load(data):
    values.extend(data.replace(b'\0', b' ').split())


def write(path, data, offset=0, flags=0):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags)
    os.pwrite(fd, data, offset)
    os.close(fd)


def save(path):
    write(path, b' '.join(values), flags=os.O_TRUNC)


def sync(*paths):
    for path in paths:
        fd = os.open(path, os.O_RDONLY)
        os.fsync(fd)
        os.close(fd)


def create(path):
    write(path, b'')
    sync(path, '.')


@store('ext4', 'rename')
def atomicity_across_calls(correct):
    """Replaces a file with two system calls."""
    load(read('set'))
    create('set')
    while True:
        yield
        save('new')
        sync('new')
        if not correct:
            os.unlink('set')
        os.rename('new', 'set')
        sync('.')


@store('posix', 'sync')
def append_atomicity(correct):
    """Assumes that a log never ends with a record whose contents were not written."""
    intact = read('log').split(b'\0')[0]
    load(intact)
    create('log')
    if correct:
        os.truncate('log', len(intact))
    while True:
        write('log', b'%16s' % (yield), flags=os.O_APPEND)
        sync('log')


@store('ext4', 'sync')
def overwrite_atomicity(correct):
    """Overwrites the only copy of a block that has a checksum."""
    def intact(block):
        return block[:-8].rstrip() if block[-8:] == b'%08x' % zlib.crc32(block[:-8]) else b''

    older, newer = sorted('ab', key=lambda path: len(intact(read(path))))
    load(intact(read(newer)))
    while True:
        yield
        if correct:
            older, newer = newer, older
        body = b' '.join(values).ljust(4088)
        write(newer, body + b'%08x' % zlib.crc32(body))
        sync(newer)


@store('posix', 'sync')
def rename_atomicity(correct):
    """Assumes that both halves of a move between directories become durable together."""
    for directory in 'ab':
        os.makedirs(directory, exist_ok=True)
    source, target = 'ab' if os.path.exists('a/log') else 'ba'
    load(read(f'{source}/log'))
    create(f'{source}/log')
    sync(source)
    if os.path.exists(f'{target}/log'):
        os.unlink(f'{target}/log')
    while True:
        write(f'{source}/log', b'%16s' % (yield), flags=os.O_APPEND | os.O_DSYNC)
        os.rename(f'{source}/log', f'{target}/log')
        sync(*((target, source) if correct else (source, target)))
        source, target = target, source


@store('posix', 'sync')
def ordering_of_file_flush(correct):
    """Points to a synced file whose name is not yet durable."""
    load(read(read('current').strip(b' \0')))
    create('current')
    while True:
        name = yield
        save(name)
        sync(*((name, '.') if correct else (name,)))
        write('current', b'%16s' % name)
        sync('current', '.')


@store('posix', 'rename')
def ordering_of_rename(correct):
    """Renames a file over the old one before its contents are durable."""
    load(read('set'))
    while True:
        yield
        save('new')
        if correct:
            sync('new')
        os.rename('new', 'set')
        sync('set', '.')


@store('posix', 'rename')
def ordering_of_unlink(correct):
    """Deletes the old file before the name of the new one is durable."""
    for name in os.listdir():
        load(read(name))
    while True:
        obsolete = os.listdir()
        name = yield
        write(name, b''.join(b'%16s' % value for value in set(values)))
        sync(*((name, '.') if correct else (name,)))
        for old in obsolete:
            os.unlink(old)
        sync('.')


@store('posix', 'write')
def durability_of_file_flush(correct):
    """Syncs a new file, but not its directory."""
    for name in os.listdir():
        load(read(name))
    while True:
        value = yield
        write(value, value)
        sync(*((value, '.') if correct else (value,)))


@store('ext4', 'write')
def durability_of_rename(correct):
    """Does not sync the directory after a rename."""
    load(read('set'))
    while True:
        yield
        save('new')
        sync('new')
        os.rename('new', 'set')
        if correct:
            sync('.')


@store('ext4', 'sync')
def response_before_sync(correct):
    """Syncs its log just after it has responded."""
    load(read('log'))
    while True:
        value = yield lambda: sync('log')
        write('log', b'%16s' % value, flags=os.O_APPEND)
        if correct:
            sync('log')


@store('ext4', 'write')
def preallocation(correct):
    """Writes to preallocated space, and syncs only the directory."""
    load(read('log'))
    log = os.open('log', os.O_WRONLY | os.O_CREAT)
    while True:
        value = yield
        end = os.fstat(log).st_size
        os.posix_fallocate(log, end, 512)
        os.pwrite(log, value, end)
        sync('log' if correct else '.')


@store('ext4', 'write')
def synchronous_header(correct):
    """Expects a header that is written with O_DSYNC to make the records durable too."""
    load(read('log')[4096:])
    while True:
        value = yield
        write('log', b'%16s' % value, 4096 + 16 * len(values), os.O_DSYNC if correct else 0)
        write('log', b'%16d' % len(values), 0, os.O_DSYNC)


def serve(updates):
    next(updates)
    server = socket.create_server(('', 8080))
    while True:
        afterwards = None
        with server.accept()[0] as client:
            try:
                request = client.recv(4096).split()
                adds = request[:1] == [b'PUT']
                if adds:
                    values.append(request[1][1:])
                    afterwards = updates.send(values[-1])
                body = b'' if adds else b' '.join(set(values))
                client.sendall(b'HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n' % len(body) + body)
            except ConnectionError:
                pass
        if afterwards:
            afterwards()


if __name__ == '__main__':
    serve(STORES[sys.argv[1]][0](sys.argv[2] == 'twin'))
