"""The report of a crash says if the signals of a fault have interrupted a system call."""
from pathlib import Path

import pytest

from harness import sever
from localhost import prepare

REQUIRES = ['namespaces']
SERVER = '''import ctypes, select, signal, socket, struct
libc, poller = ctypes.CDLL(None), select.epoll()
listener, (quiet, peer) = socket.create_server(('127.0.0.1', 7001)), socket.socketpair()
buffer = ctypes.create_string_buffer(64)
%s
raise SystemExit(1)'''
WAITS = {
    'epoll': 'libc.epoll_wait(poller.fileno(), buffer, 1, -1)',
    'read': 'quiet.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 600, 0))\n'
            'libc.read(quiet.fileno(), buffer, 1)',
    'unaffected': 'signal.signal(signal.SIGCONT, lambda *_: peer.close())\nquiet.recv(1)'}


def setup_function():
    prepare()


@pytest.mark.parametrize('fault, wait',
                         [('cpu', 'epoll'), ('pause', 'read'), ('cpu', 'unaffected')])
def test_a_crash_names_the_interrupted_call(fault, wait):
    Path('server.py').write_text(SERVER % WAITS[wait])
    Path('test.yaml').write_text(f'''name: interrupted
duration: 3s
cluster: {{network: localhost, launcher: python3 server.py, nodes: {{n1: 7001}}}}
timeline: [{{at: 100ms, {fault}: n1 {"20%" if fault == "cpu" else ""}, for: 500ms}}]
expect: [no node crashes]''')
    output = ' '.join(sever(1, 'run', 'test.yaml', '--out', '../out').split())
    if wait == 'unaffected':
        assert 'SIGSTOP' not in output
    else:
        assert f"SIGCONT of the fault '{fault}' had just interrupted {wait}" in output
