"""A fault that the nodes' traffic has bypassed is unknown, and an intact one keeps its verdict."""
import json
from pathlib import Path

import pytest
from harness import PASS, UNKNOWN, sever
from localhost import prepare

REQUIRES = ['namespaces', 'curl']
TOOLS = '''
import http.server, os, socket, socketserver, threading, time
socketserver.TCPServer.allow_reuse_address = True
def repeat(action):
    def loop():
        while not time.sleep(0.05):
            try:
                action()
            except OSError:
                pass
    threading.Thread(target=loop).start()
def serve(host, port):
    server = socketserver.ThreadingTCPServer((host, port), http.server.SimpleHTTPRequestHandler)
    threading.Thread(target=server.serve_forever).start()
def call(host, port, source=None):
    with socket.create_connection((host, port), 0.2, source and (source, 0)) as link:
        link.sendall(b'GET / HTTP/1.0\\r\\n\\r\\n')
        link.makefile('rb').read()
'''
# The ports are for clients, heartbeats and replication.
ONE_PROCESS = '''
A, B = '127.0.0.2', '127.0.0.3'
for host in A, B:
    for port in 7000, 7001, 7002:
        serve(host, port)
repeat(lambda: call(A, 7001, B))
'''
TWO_PROCESSES = '''
is_first = os.fork() == 0
serve('127.0.0.1', 7000 if is_first else 7001)
repeat(lambda: call('127.0.0.1', 7001 if is_first else 7000))
'''
LASTING = '''
link = socket.create_connection((A, 7002))
link.sendall(b'GET /')
'''
UNIX = '''
link = socket.socket(socket.AF_UNIX)
if is_first:
    link.bind('peers.sock')
    link.listen()
    peer = link.accept()
while not is_first and link.connect_ex('peers.sock'):
    time.sleep(0.05)
'''
FILE = '''
file = os.open('shared', os.O_RDWR | os.O_CREAT | %s)
repeat(lambda: os.write(file, b'x'))
'''
UNBOUND = 'reached a at 127.0.0.2:7002 from an unbound socket. Bind'


def setup_function():
    prepare()


@pytest.mark.parametrize('program, reason', [
    (ONE_PROCESS + 'repeat(lambda: call(A, 7002))', UNBOUND),
    (ONE_PROCESS + LASTING + "repeat(lambda: link.send(b'x'))", UNBOUND),
    (ONE_PROCESS + LASTING + 'repeat(lambda: call(A, 7000))', None),
    (TWO_PROCESSES + UNIX, 'b is connected to a through the Unix socket peers.sock'),
    (TWO_PROCESSES + FILE % 0, 'a,b share the file'),
    (TWO_PROCESSES + FILE % 'os.O_APPEND', None),
], ids=['brief', 'lasting', 'idle-and-client', 'unix', 'file', 'log'])
def test_a_run_is_unknown_only_if_traffic_has_bypassed_its_partition(program, reason):
    Path('servers.py').write_text(f'{TOOLS}{program}\nthreading.Event().wait()')
    is_hosted = program.startswith(ONE_PROCESS)
    nodes = ({'a': '127.0.0.2:7000', 'b': '127.0.0.3:7000'} if is_hosted
             else {'a': 7000, 'b': 7001})
    Path('e.yaml').write_text(json.dumps({
        'name': 'bypass', 'duration': '4s',
        'cluster': {'network': 'localhost', 'launcher': 'python3 servers.py', 'nodes': nodes},
        'probes': {'up': {'get': 'http://{address}:{port}/', 'timeout': '5s', 'every': '200ms'}},
        'timeline': [{'at': '1500ms', 'isolate': 'b', 'for': '2s'}],
        'expect': ['no node crashes']}))
    result = sever(UNKNOWN if reason else PASS, 'run', 'e.yaml', '--out', '../out', '--json')
    if reason:
        assert result['expectations'][0]['cause'] == 'bypass'
        assert reason in result['expectations'][0]['summary']


def test_a_try_blames_only_the_row_that_was_bypassed():
    Path('servers.py').write_text(
        f'{TOOLS}{ONE_PROCESS}repeat(lambda: call(A, 7002))\nthreading.Event().wait()')
    result = sever(UNKNOWN, 'try', '--check', 'curl -f {address}:7000', '--only', 'isolate n2',
                   '--only', 'kill all', '--for', '2s', '--json', '--out', '../out', '--',
                   'python3', 'servers.py')
    assert [(row['fault'], row['result']) for row in result['rows']] == \
        [('isolate n2', 'unknown'), ('kill all', 'pass')]
    assert 'n1 at 127.0.0.2:7002 from an unbound socket' in result['rows'][0]['reason']
