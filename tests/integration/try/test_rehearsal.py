"""Tests the rehearsal, in which `sever try` measures the healthy cluster under its load."""
import json
from pathlib import Path

from harness import CANNOT_RUN, FAIL, sever

REQUIRES = ['namespaces']
WRITE = ('--write', 'curl -d {value} localhost:{port}/{key}')
READ = ('--read', 'curl localhost:{port}/{key}')
LIST = ('--read', 'curl localhost:{port}/')
SETTLE = ('--settle', '2s')
SERVER = """
import http.server, os
is_restart = os.path.exists('journal')
journal = open('journal', 'a')
data = dict(line.split() for line in open('journal'))
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        value = self.rfile.read(int(self.headers['Content-Length'])).decode()
        if {stores}:
            data[self.path] = value
            print(self.path, value, file=journal, flush=True)
        self.reply('stored')
    def do_GET(self):
        values = list(data.values())
        self.reply(' '.join({page}) if self.path == '/' else data.get(self.path, 'absent'))
http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
"""


def run_try(status, *options, stores='True', page='values'):
    """Returns the output as one line. The last two arguments are expressions of the server."""
    Path('server.py').write_text(SERVER.format(stores=stores, page=page))
    output = sever(status, 'try', *options, '--only', 'kill all', '--out', 'out',
                   '--', 'python3', 'server.py')
    return ' '.join(output.split())


def has_injected_fault():
    return Path('out/run-1/faults.json').exists()


def test_a_stated_timeout_overrides_the_measurement():
    Path('e.yaml').write_text(json.dumps({'cluster': {
        'network': 'localhost', 'launcher': 'python3 -m http.server -b 127.0.0.1 7001',
        'nodes': {'n1': 7001}, 'ready': {'within': '6s'}}}))
    output = ' '.join(sever(CANNOT_RUN, 'try', '--check', 'sleep 1', '--request-timeout', '300ms',
                            '--out', 'out', 'e.yaml').split())
    assert 'timed out after 0.3 s' in output and 'raise --request-timeout' in output
    assert not has_injected_fault()


def test_a_failed_check_is_quoted_in_full():
    output = run_try(CANNOT_RUN, '--check', 'seq 200; no-such-program')
    assert ' '.join(map(str, range(1, 201))) in output and 'install its program' in output
    assert 'the request on n1 was: seq 200; no-such-program' in output
    assert not has_injected_fault()
    assert 'never succeeded' in json.loads(Path('out/try.json').read_text())['obstacle']
    assert 'timeout' not in Path('out/run-1.yaml').read_text().split('probes:')[1]


def test_a_paged_list_stops_the_try():
    output = run_try(CANNOT_RUN, *WRITE, *LIST, page='values[-20:]')
    assert 'the read returns only 20 values' in output and not has_injected_fault()


def test_a_page_that_fills_after_a_fault_is_no_loss():
    output = run_try(CANNOT_RUN, *WRITE, *LIST, *SETTLE,
                     page='values[-10:] if is_restart else values')
    assert 'the read returns only 10 values' in output and has_injected_fault()


def test_writes_that_vanish_without_a_fault_get_one_row():
    run_try(FAIL, *WRITE, *READ, *SETTLE, stores='len(data) < 8 or os.urandom(1)[0] < 80')
    row = json.loads(Path('out/try.json').read_text())['rows'][0]
    assert row['fault'] == 'no fault' and list(row['findings']) == ['no acknowledged write lost']
    assert not has_injected_fault()


def test_evicted_keys_are_not_blamed_on_the_fault():
    """The store evicts only after its restart, so that the rehearsal finds all writes."""
    evicts = 'not is_restart or [data.pop(key) for key in list(data)[:-10]] or True'
    run_try(FAIL, *WRITE, *READ, *SETTLE, stores=evicts)
    rows = json.loads(Path('out/try.json').read_text())['rows']
    assert [(row['fault'], list(row['findings'])) for row in rows] == \
        [('no fault', ['no acknowledged write lost']), ('kill all', [])]


def test_writes_that_become_slower_after_the_rehearsal_are_named_beside_a_finding():
    forgets_and_slows = 'time.sleep(0.4 * is_restart) or data.update({self.path: value})'
    server = SERVER.format(stores=forgets_and_slows, page='values')
    Path('server.py').write_text('import time' + server.replace('.HTTPS', '.ThreadingHTTPS'))
    output = sever(FAIL, 'try', *WRITE, *READ, *SETTLE, '--only', 'kill all',
                   '--', 'python3', 'server.py')
    assert 'the writes have become slower, from 0.' in ' '.join(output.split())
