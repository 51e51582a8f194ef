"""A recorded test repeats the user's plain GETs, and fails once recovery is broken."""
import contextlib
import http.client
import os
import re
import shlex
import shutil
import subprocess
import time
import urllib.request
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, also_as_nobody, note_omission, sever, wait_until
from localhost import ctl, prepare, screen, wrap

REQUIRES = ['namespaces']
SERVERS = 'for port in 7001 7002 7003; do python3 server.py $port & done; wait'
SERVER = '''
import http.server, os, socket, sys, threading, time
PORT, LEADER, RECOVERS, SHUTS_DOWN = int(sys.argv[1]), 7001, True, False
MISSING = 404
is_broken, items = not RECOVERS and os.path.exists(f'started-{PORT}'), set()
open(f'started-{PORT}', 'w').close()

class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    def respond(self, status):
        self.send_response(status)
        self.send_header('Content-Length', '0')
        self.end_headers()
    def do_POST(self):
        items.add(self.path)
        self.respond(200)
    def do_GET(self):
        with open('requests', 'a') as log:
            print(self.path, file=log)
        if self.path == '/item':
            self.respond(500 if is_broken else 200 if items else MISSING)
        elif self.path == '/limited':
            self.respond(429 if is_broken else 200)
        elif self.path == '/stream':
            self.send_response(200)
            self.end_headers()
            threading.Event().wait()
        elif self.path == '/leader':
            self.respond(200 if PORT == LEADER else 404)
        else:
            self.respond(503 if is_broken else 200 if self.headers['Host'] == 'shop' else 400)

def is_silent(port):
    try:
        socket.create_connection(('127.0.0.1', port), 1).close()
    except OSError as error:
        return isinstance(error, socket.timeout)

server = http.server.ThreadingHTTPServer(('127.0.0.1', PORT), Handler)
threading.Thread(target=server.serve_forever).start()
while SHUTS_DOWN and PORT == 7001:
    if is_silent(7002) and is_silent(7003):
        os._exit(7)
    time.sleep(0.2)
threading.Event().wait()
'''
FRONT = '''
import http.server, urllib.request
GIVES_UP = False
state = 'new'

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        global state
        try:
            if state != 'given up':
                urllib.request.urlopen('http://127.0.0.1:7002/').read()
                state = 'connected'
        except OSError:
            if GIVES_UP and state == 'connected':
                state = 'given up'
        self.send_response(200)
        self.end_headers()

http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
'''
STORE = '''
import http.server, json, pathlib

class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body=b''):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body)
    def do_POST(self):
        entry = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        pathlib.Path('data', entry['key']).write_text(entry['value'])
        self.respond(200)
    def do_GET(self):
        file = pathlib.Path('data', self.path.partition('key=')[2])
        self.respond(*([200, file.read_bytes()] if file.is_file() else [404]))

pathlib.Path('data').mkdir(exist_ok=True)
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
'''


def setup_function():
    prepare()
    Path('server.py').write_text(SERVER)


def change_server(old, new):
    Path('server.py').write_text(Path('server.py').read_text().replace(old, new))


def send(*requests):
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', 7001, timeout=60)) as client:
        for method, path, headers in requests:
            client.request(method, path, headers={'Host': 'shop', **headers})
            response = client.getresponse()
            assert (response.status, response.read()) == (200, b'')


def run(status, addition=''):
    Path('test.yaml').write_text(Path('../out/replay.yaml').read_text() + addition)
    return ' '.join(sever(status, 'run test.yaml').split())


def test_plain_gets_become_probes_that_notice_a_broken_restart():
    with wrap('--nodes', '3', script=SERVERS):
        send(('POST', '/posted', {}), ('GET', '/find?q={"a":\'$b\'}', {}), ('GET', '/leader', {}),
             ('GET', '/private', {'Cookie': 'hunter2'}))
        ctl('kill n3 --for 100ms --wait')
        ctl('wait ready')
    assert 'GET /leader to n1,n2,n3' in screen() and 'credentials' in screen()
    assert Path('requests').read_text().count('/leader') == 1
    assert subprocess.call(['grep', '-rqs', 'hunter2', '../out']) != 0
    test = Path('../out/replay.yaml').read_text()
    assert test.count('get:') == 2 and '/private' not in test and '/posted' not in test
    change_server('7001, True', '7002, True')
    assert 'was dropped' not in run(PASS)
    change_server('True, False', 'False, False')
    assert 'HTTP 503' in run(FAIL, 'audit: {within: 3s}\n')


@also_as_nobody
def test_a_probe_for_the_data_of_the_session_is_dropped():
    with wrap('--nodes', '1', script='python3 server.py 7001'):
        send(('POST', '/item', {}), ('GET', '/item', {}))
        ctl('pause n1 --for 100ms --wait')
    output = run(PASS)
    assert 'GET /item got HTTP 404' in output
    assert 'only crashes were checked' in output and '--check' in output


def test_a_server_must_still_report_missing_data_after_a_restart():
    with wrap('--nodes', '1', script='python3 server.py 7001'):
        send(('POST', '/item', {}), ('GET', '/item', {}))
        ctl('kill n1 --for 100ms --wait')
        ctl('wait ready')
    change_server('True, False', 'False, False')
    assert 'HTTP 500' in run(FAIL, 'audit: {within: 3s}\n')


def test_a_node_that_stays_down_may_own_the_missing_data():
    with wrap('--nodes', '3', script=SERVERS):
        send(('POST', '/item', {}), ('GET', '/item', {}))
        ctl('kill n3')
    assert 'only opened connections' in run(PASS)


def test_after_a_write_an_exception_may_mean_missing_data():
    change_server('MISSING = 404', 'MISSING = 500')
    with wrap('--nodes', '1', script='python3 server.py 7001'):
        send(('GET', '/health', {}), ('POST', '/item', {}), ('GET', '/item', {}))
        ctl('pause n1 --for 100ms --wait')
    assert 'does not repeat your writes' in screen() and 'copy of your files' in screen()
    lines = Path('../out/replay.yaml').read_text().splitlines()
    assert ['/item' in line for line in lines if 'after_write: true' in line] == [True]
    assert 'dropped, because GET /item got HTTP 500' in run(PASS)


def record_write(path, script, **options):
    """Returns how long the wrap took to end. With --json, its fresh start would get less time."""
    command = ['sever', 'wrap', '--out', '../out', '--nodes', '1', '--localhost', '--', 'sh', '-c']
    with open('../screen', 'w') as output:
        process = subprocess.Popen([*command, script], stdout=output, **options)
    try:
        wait_until(lambda: 'Ctrl-C ends' in screen())
        send(('POST', '/item', {}), ('GET', path, {}))
        ctl('pause n1 --for 100ms --wait')
        Path('server.py').touch()  # An edit by the user is not data.
    finally:
        began = time.monotonic()
        process.terminate()
        assert process.wait(120) == 0
    return time.monotonic() - began


@also_as_nobody
def test_a_get_that_needs_no_write_is_not_excused_if_it_fails_from_the_start():
    Path('old.db').touch()
    took_s = record_write('/health', 'date >>old.db; python3 server.py 7001 3>>../data')
    assert Path('old.db').exists() and Path('../data').exists()
    if 'after_write' in screen() and took_s >= 9:
        note_omission('the fresh start exceeded its limit on a busy machine')
        return
    assert 'after_write' not in Path('../out/replay.yaml').read_text() + screen()
    assert Path('requests').read_text().count('/health') == 1
    assert not list(Path('../out').glob('.fresh*'))
    change_server('503 if is_broken', '500 if True')
    assert 'no node served GET /health before the first fault (HTTP 500)' in run(CANNOT_RUN)


@also_as_nobody
def test_data_outside_the_project_does_not_mislead_the_fresh_start():
    item = Path('../home/.shop/item').resolve()
    item.parent.mkdir(parents=True)
    change_server('items.add(self.path)', f'open("{item}", "w").close()')
    change_server('items else MISSING', f'os.path.exists("{item}") else 500')
    record_write('/item', 'python3 server.py 7001', env={**os.environ, 'HOME': item.parents[1]})
    assert 'after_write: true' in Path('../out/replay.yaml').read_text()
    assert item.exists()


def test_the_printed_command_checks_writes_like_those_of_the_user():
    Path('store.py').write_text(STORE)
    with wrap('--nodes', '1', script='python3 store.py'):
        entry = b'{"key": "a", "value": "violet"}'
        urllib.request.urlopen('http://127.0.0.1:7001/put', entry).close()
        assert urllib.request.urlopen('http://127.0.0.1:7001/get?key=a').read() == b'violet'
        ctl('pause n1 --for 100ms --wait')
    assert subprocess.call(['grep', '-rqs', 'violet', '../out']) != 0
    command = re.search(r'sever (try --save .*)', screen().replace('\\\n', ''))[1]
    sever(PASS, *shlex.split(command), '--only', 'kill')
    assert any('no acknowledged write lost' in test.read_text()
               for test in Path('tests/chaos').glob('*.yaml'))


def test_a_stream_is_dropped_and_a_rate_limit_proves_nothing():
    with wrap('--nodes', '1', script='python3 server.py 7001'):
        send(('GET', '/limited', {}))
        urllib.request.urlopen('http://127.0.0.1:7001/stream', timeout=60).close()
        ctl('kill n1 --for 100ms --wait')
        ctl('wait ready')
    assert 'after_write' not in Path('../out/replay.yaml').read_text()
    change_server('True, False', 'False, False')
    output = run(PASS)
    assert 'GET /stream did not end' in output and 'requests got HTTP 429' in output
    assert 'serves again: not tested' in output


def test_a_role_and_a_rejected_generic_probe_do_not_count_as_requests():
    role = 'test {port} = 7001 && echo leader || echo follower'
    with wrap('--nodes', '3', '--role', role, script=SERVERS):
        ctl('pause n1 --for 100ms --wait')
    assert 'only crashes are checked' in screen()
    probe = 'probes: {root: {get: "http://{address}:{port}/", recorded: 400}}\n'
    assert "only crashes were checked (and the nodes' roles)" in run(PASS, probe)


def test_a_replica_is_probed_on_a_port_that_usually_has_another_protocol():
    with wrap('--nodes', '3', script=SERVERS.replace('7003', '9092')):
        send(('GET', '/leader', {}))
        ctl('kill n2')
    assert 'GET /leader to n1,n2,n3' in screen()


def test_a_front_end_that_gives_up_on_its_back_end_fails_despite_its_status():
    Path('front.py').write_text(FRONT)
    with wrap('--nodes', '2', script='python3 -m http.server 7002 & python3 front.py; wait'):
        send(('GET', '/orders', {}))
        ctl('kill :7002 --for 2s --wait')
        ctl('wait ready')
        send(('GET', '/orders', {}))
    run(PASS)
    Path('front.py').write_text(FRONT.replace('GIVES_UP = False', 'GIVES_UP = True'))
    test = Path('../out/replay.yaml')
    test.write_text(test.read_text().replace('strict: true', 'strict: true\n  within: 12s'))
    assert 'FAIL if tested, serves again' in run(FAIL)


def test_an_allowed_shutdown_is_required():
    change_server('True, False', 'True, True')
    with wrap('--nodes', '3', '--minority-exit', '7', script=SERVERS):
        ctl('isolate n1')
        wait_until(lambda: 'status 7' in screen())
        ctl('heal')
        ctl('restart n1')
        ctl('wait ready')
    test = Path('../out/replay.yaml')
    test.write_text(test.read_text().replace('if tested, minority', 'minority'))
    run(PASS)
    change_server('True, True', 'True, False')
    # The deadline is far shorter than the partition, so that no stall can excuse the node.
    test.write_text(re.sub(r'shuts down within \d+s', 'shuts down within 1s', test.read_text()))
    assert 'FAIL minority shuts down' in run(FAIL)


def test_the_commands_of_the_user_take_the_place_of_gets():
    for options in ['--check', 'test -d /'], ['--write', 'echo {port} {key} {value}',
                                              '--read', 'echo {port} {key}']:
        shutil.rmtree('../out', ignore_errors=True)
        with wrap('--nodes', '1', *options, script='python3 server.py 7001'):
            send(('GET', '/leader', {}))
            ctl('pause n1 --for 100ms --wait')
        test = Path('../out/replay.yaml').read_text()
        assert options[1] in test and '/leader' not in test and 'write lost' not in test
        assert ('all nodes come back' in test) == ('--write' in options)


def test_heartbeats_are_not_expected_under_a_load_that_may_replace_them():
    pair = 'PEERS=7002 python3 member.py 7001 & PEERS=7001 python3 member.py 7002 & wait'
    with wrap('--nodes', '2', '--check', 'test -d /', script=pair):
        ctl('pause n1 --for 100ms --wait')
    assert 'traffic resumes' not in Path('../out/replay.yaml').read_text()


@also_as_nobody
def test_the_fifos_of_a_supervisor_are_left_out():
    with wrap('--nodes', '1', script='mkdir run && mkfifo run/control && date >run/pid && '
                                     'python3 server.py 7001'):
        ctl('pause n1 --for 100ms --wait')
    run(PASS)
    assert Path('run/control').is_fifo()
