"""Tests the pool of clusters on real processes. Its decisions have tests in simulated time."""
import contextlib
import json
import os
import pty
import re
import signal
import socket
import subprocess
import threading
from pathlib import Path

import pytest
from harness import FAIL, PASS, UNKNOWN, sever, wait_until

REQUIRES = ['namespaces', 'curl']
SERVER = '''
import http.server, os, signal
if os.path.exists('fragile'):
    crash = open('fragile').read()
    signal.signal(signal.SIGCONT, lambda *_: eval(crash))
http.server.HTTPServer(('127.0.0.1', 7001), http.server.SimpleHTTPRequestHandler).serve_forever()
'''
ROWS = ('--only', 'pause', '--only', 'kill all', '--for', '4s')


def write_project(*options, rows=ROWS):
    Path('server.py').write_text(SERVER)
    return ['try', '--check', 'curl localhost:7001', *rows, '--out', 'out', *options, '--',
            'python3', 'server.py', os.getcwd()]


def discard_input(server):
    with contextlib.suppress(OSError):
        while True:
            with server.accept()[0] as client:
                while client.recv(512):
                    pass


def count_runs():
    return len(list(Path('out').glob('run-*.yaml')))


def test_a_terminal_gets_one_line_of_progress_and_the_rows_in_their_order():
    ours, theirs = pty.openpty()
    with subprocess.Popen(['sever', *write_project('--jobs', '2')], stdout=theirs, stderr=theirs,
                          env={**os.environ, 'TERM': 'xterm'}) as process:
        os.close(theirs)
        screen = subprocess.run(['cat'], stdin=ours, capture_output=True, text=True).stdout
    os.close(ours)
    assert process.returncode == PASS
    assert re.search(r"2 rows left; 'pause n1': [\w ]+ \(\d+ s\)", screen)
    assert not re.search(r'\x1b\[\d*A', screen)  # The cursor never moves up.
    assert screen.index('pause n1, ') < screen.index('kill all  ')
    rows = json.loads(Path('out/try.json').read_text())['rows']
    assert [(row['fault'], row['result']) for row in rows] == \
        [('pause n1', 'pass'), ('kill all', 'pass')]
    assert 'pause' not in Path('out/run-2.yaml').read_text().partition('timeline:')[2]
    assert len(json.loads(Path('out/run-1/faults.json').read_text())) == 1


@pytest.mark.parametrize('crash, status, words', [('os.abort()', FAIL, 'signal 6'),
                                                  ('os._exit(7)', UNKNOWN, 'exit status 7')],
                         ids=['abort', 'exit'])
def test_a_crash_on_a_saturated_machine_is_no_pass_although_it_does_not_recur(crash, status, words):
    Path('fragile').write_text(crash)
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    with subprocess.Popen(['sh', '-c', 'while :; do :; done']) as loop:
        try:
            with subprocess.Popen(['sever', *write_project('--jobs', '2')]) as process:
                wait_until(Path('out/run-2.yaml').exists)
                Path('fragile').unlink()  # Only the first cluster has seen it.
        finally:
            loop.kill()
    result = json.loads(Path('out/try.json').read_text())
    assert process.returncode == status
    for report in 'out/junit.xml', 'out/table.md':
        assert re.search(rf'{words}.*did\s+not\s+recur', Path(report).read_text(), re.DOTALL)
    assert result['rows'][0]['effect']['exits'] == [] and count_runs() == 3


def test_a_thread_that_dies_in_a_surviving_node_gets_a_warning():
    command = write_project('--json', rows=('--only', 'pause'))
    panic = "thread 'worker' (23) panicked at src/log.rs:104:13:\nthe log has shrunk"
    Path('server.py').write_text(
        f'import signal\nsignal.signal(signal.SIGCONT, lambda *_: print({panic!r}, flush=True))\n'
        f'{SERVER}')
    assert re.search('n1 did not exit, but .* a thread has died: .*src/log.rs.* the log has shrunk',
                     ' '.join(sever(PASS, *command)['warnings']))


@pytest.mark.parametrize('family', [socket.AF_INET, socket.AF_UNIX], ids=['tcp', 'unix'])
@pytest.mark.parametrize('use, is_shared', [
    ('outside.close()', False),
    ('http.server.HTTPServer.verify_request = lambda *_: outside.send(b"x")', True)],
    ids=['start', 'load'])
def test_an_allowed_server_limits_the_pool_only_if_the_load_uses_it(family, use, is_shared):
    os.mkdir('hidden')  # The server's list of files would follow the socket's link.
    address = os.path.abspath('hidden/outside') if family == socket.AF_UNIX else ('127.0.0.1', 0)
    with socket.create_server(address, family=family) as outside:
        address = outside.getsockname()
        allowed = address if family == socket.AF_UNIX else f'localhost:{address[1]}'
        command = write_project('--jobs', '2', '--json', '--allow', allowed)
        Path('server.py').write_text(f'''import http.server, os, socket
if not os.path.exists('started'):  # A restart belongs to the load.
    os.mkdir('started')
    outside = socket.socket({family.value})
    outside.connect({address!r})
    {use}
{SERVER}''')
        threading.Thread(target=discard_input, args=[outside], daemon=True).start()
        result = sever(PASS, *command)
    assert ('in spite of --jobs' in ' '.join(result['warnings'])) == is_shared
    assert (count_runs() == 1) == is_shared


def test_an_interruption_ends_every_cluster():
    with subprocess.Popen(['sever', *write_project('--jobs', '2')]) as process:
        wait_until(lambda: list(Path('out/run-2').glob('*/log')))
        process.send_signal(signal.SIGINT)
    assert process.returncode == -signal.SIGINT
    assert subprocess.run(['pgrep', '--full', f'server.py {os.getcwd()}']).returncode == 1
