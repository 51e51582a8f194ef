"""An HTTP store for a set of numbers. Each of its engines has another bug in its recovery.

planted_store.py ENGINE NAME    The engine `sound` has none, and `chatty` damages its responses."""
import os
import socket
import sys
import time

ENGINE, NAME = sys.argv[1:]


def recover():
    if not os.path.exists('journal'):
        return set()
    with open('journal') as journal:
        lines = journal.read().split()
    place = f'{NAME} at {time.ctime()}, pid {os.getpid()}, {os.path.abspath("journal")}'
    assert ENGINE != 'paged', f'page {id(lines):#x} of {len(lines)} is torn ({place})'
    assert ENGINE != 'indexed', f'the index lacks entry {len(lines)} ({place})'
    return set(lines[3:] if ENGINE == 'forgetful' else lines)


def respond(path):
    word, _, token = path.partition('?')
    if word.startswith('-'):
        numbers.discard(word[1:])
    elif word:
        numbers.add(word)
        with open('journal', 'a') as journal:
            journal.write(word + '\n')
    elif ENGINE == 'chatty' and numbers:
        return f'internal error\nwith token {token}\n' + 'at frame\n' * 2000
    return '' if word else ' '.join(numbers)


numbers = recover()
server = socket.create_server(('', 8080))
while True:
    with server.accept()[0] as client:
        try:
            path = client.recv(4096).decode().partition('/')[2].partition(' ')[0]
            client.sendall(b'HTTP/1.0 200 OK\r\n\r\n' + respond(path).encode())
        except ConnectionError:
            pass
