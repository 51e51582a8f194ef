"""Tests that the verdict of a try does not depend on what a command does with curl's output."""
import json
import re
from pathlib import Path

import pytest

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, sever

REQUIRES = ['namespaces', 'busybox']
# This store hangs up on the workload's first write, and treats a later one as its argument says.
# The audit ignores overwrites, so only `drops` affects one of those.
STORE = '''
import http.server, re, sys, time
modes = [sys.argv[1], 'closes']
data = {}
def choose_mode(key, value):
    if not modes or not re.search('k[0-9]+$', key):
        return 'stores'
    is_overwrite = not value.endswith('00000')
    return modes.pop() if len(modes) == 2 or is_overwrite == (modes == ['drops']) else 'stores'
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        value = self.rfile.read(int(self.headers['Content-Length'])).decode()
        mode = choose_mode(self.path, value)
        print(mode, value, flush=True)
        if mode not in ('error', 'busy', 'drops'):
            data[self.path] = value, time.time() + (2 if mode == 'lags' else 0)
        if mode != 'closes':
            self.reply(mode)
    def do_GET(self):
        value, visible_at = data.get(self.path, ('', 0))
        self.reply(value if time.time() >= visible_at else '')
http.server.HTTPServer(('', 7001), Handler).serve_forever()
'''
WRITE = 'curl -d {value} localhost:{port}/{key}'
SILENT_WRITE = 'sh put.sh {value} localhost:{port}/{key}'
NO_FAILURE = {PASS, UNKNOWN}  # On a busy machine, the rehearsal may choose a very low rate.
SERVICE = '''
import http.server, os
status = int(open('status').read()) if os.path.exists('lock') else 401
open('lock', 'w').close()
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(status)
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
'''
# BusyBox is linked statically, so no library can be preloaded into it.
STATIC = r"printf 'GET /cart HTTP/1.0\r\n\r\n' | busybox nc 127.0.0.1 7001"
SHOP = '''
import http.server, os
has_restarted = os.path.exists('lock')
open('lock', 'w').close()
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(STATUS if has_restarted and self.path == '/cart' else 200)
        self.end_headers()
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
'''


def test_a_check_fails_only_on_an_error_that_the_rehearsal_did_not_see():
    Path('web.py').write_text(SERVICE)
    Path('status').write_text('401')
    check = 'curl -q -w done localhost:7001 2>/dev/null | grep Error'
    sever(PASS, 'try', '--only', 'kill', '--for', '1s', '--out', 'out',
          '--check', check, '--', 'python3', 'web.py')
    Path('status').write_text('500')
    experiment = Path('out/run-1.yaml')
    experiment.write_text(experiment.read_text().replace('audit: {', 'audit: {within: 2s, '))
    assert 'HTTP 500' in sever(FAIL, 'run', str(experiment))


def run_probe(status, check, **cluster):
    """Runs a probe of a service whose path /cart answers with 503 after a restart."""
    Path('web.py').write_text(SHOP.replace('STATUS', '503'))
    Path('lock').unlink(missing_ok=True)
    Path('chaos.yaml').write_text(json.dumps({
        'name': 'shop', 'duration': '2s', 'audit': {'within': '5s'},
        'cluster': {'network': 'localhost', 'launcher': 'python3 web.py', 'nodes': {'a': 7001},
                    **cluster},
        'probes': {'cart': {'shell': check, 'every': '200ms', 'timeout': '10s'}},
        'timeline': [{'at': '1s', 'kill': 'a', 'for': '100ms'}], 'expect': ['serves again']}))
    return sever(status, 'run chaos.yaml')


def test_the_first_run_of_a_static_client_is_observed():
    """The audit has its own client, whose first run follows the restart."""
    output = run_probe(FAIL, STATIC)
    assert 'HTTP 503' in output and 'served again' not in output


def test_a_check_that_breaks_under_the_tracer_does_not_fail():
    run_probe(PASS, 'grep -q "TracerPid:.0" /proc/self/status && curl -s localhost:7001/')
    lines = map(json.loads, Path('sever-results/shop-1/history.jsonl').read_text().splitlines())
    assert next(line['type'] for line in lines if line['type'] != 'invoke') == 'ok'


def test_a_lookup_of_a_user_is_no_connection():
    output = run_probe(CANNOT_RUN, 'ls -l web.py')
    assert 'sent nothing to a node' in output and 'cannot fail' not in output


def test_a_probe_without_a_rehearsal_may_fall_back_after_an_error():
    run_probe(PASS, 'curl -sf localhost:7001/cart || curl -s localhost:7001/')
    assert 'HTTP 503' in run_probe(FAIL, 'curl -s localhost:7001/cart && curl -s localhost:7001/')


def test_a_check_that_ignores_a_lasting_server_error_proves_nothing():
    Path('web.py').write_text(SERVICE.replace('401', '500'))
    Path('check.sh').write_text('curl -s localhost:7001')
    Path('e.yaml').write_text(json.dumps({'cluster': {
        'network': 'localhost', 'launcher': 'python3 web.py', 'nodes': {'n1': 7001},
        'ready': {'within': '6s'}}}))
    output = sever(CANNOT_RUN, 'try', '--only', 'kill', '--check', 'sh check.sh', 'e.yaml')
    assert 'never succeeded' in output and '500' in output


@pytest.mark.parametrize('check', ['true', 'curl -s localhost:7001; echo done',
                                   'busybox wget -qO- 127.0.0.1:7001; sleep 0'],
                         ids=['text', 'connections', 'static'])
def test_a_check_that_cannot_fail_is_refused(check):
    assert 'the probe check cannot fail' in try_status(CANNOT_RUN, 200, check)


def try_status(verdict, status, check):
    """Tries a service whose path /cart has this status after a restart, and returns the output."""
    Path('web.py').write_text(SHOP.replace('STATUS', str(status)))
    return ' '.join(sever(verdict, 'try', '--only', 'kill all', '--out', 'out', '--check', check,
                          '--', 'python3', 'web.py').split())


@pytest.mark.parametrize('check', [
    'curl -so /dev/null -w %{http_code} localhost:7001/cart | grep -E "200|404"',
    'curl -s localhost:7001/ && curl -s localhost:7001/cart'], ids=['pipeline', 'list'])
def test_a_script_may_accept_a_client_error(check):
    assert 'got HTTP 404, but exited with 0' in try_status(PASS, 404, check)


def test_a_client_error_fails_a_single_curl_that_would_exit_with_0():
    try_status(PASS, 200, 'curl -so /dev/null -w %{http_code} localhost:7001/cart')
    Path('web.py').write_text(SHOP.replace('STATUS', '404'))
    experiment = Path('out/run-1.yaml')
    experiment.write_text(experiment.read_text().replace('audit: {', 'audit: {within: 2s, '))
    assert 'HTTP 404' in sever(FAIL, 'run', str(experiment))


@pytest.mark.parametrize('check', ['curl -s localhost:7001/cart && curl -s localhost:7001/',
                                   f'curl -s localhost:7001/ && {STATIC}'], ids=['list', 'mixed'])
def test_an_error_fails_a_check_that_would_exit_with_0(check):
    """The rehearsal shows that the check succeeds on the healthy service."""
    assert 'HTTP 503' in run_probe(FAIL, check, rehearse=True)


def run_store(status, mode, write):
    """Returns the output, and whether the affected write was acknowledged."""
    Path('store.py').write_text(STORE)
    Path('put.sh').write_text('env -i curl -q -d "$@" >/dev/null 2>&1')
    Path('chaos.yaml').write_text(json.dumps({
        'format': 11, 'name': 'store', 'duration': '3s',
        'cluster': {'network': 'localhost', 'launcher': f'python3 store.py {mode}',
                    'nodes': {'a': 7001}, 'system': 'client',
                    'client': {'calibrate': True, 'write': write,
                               'read': 'curl localhost:{port}/{key}'}},
        'workload': {'kind': 'unique-keys', 'clients': 3, 'rate': 10, 'timeout': '5s'},
        'timeline': [{'at': '2s', 'pause': 'a', 'for': '300ms'}],
        'audit': {'settle': '4s'}, 'expect': ['no acknowledged write lost']}))
    output = ' '.join(sever(status, 'run chaos.yaml --out out').split())
    value = int(re.search(rf'{mode} (\d+)', Path('out/a/log').read_text())[1])
    lines = map(json.loads, Path('out/history.jsonl').read_text().splitlines())
    return output, any(line['value'] == value for line in lines
                       if line['type'] == 'ok' and line['f'] == 'write')


@pytest.mark.parametrize('mode, options', [
    ('busy', '>/dev/null'), ('error', '-f -o /dev/null'), ('busy', '-f -o /dev/null'),
    ('busy', '-o /dev/null -w %{time_total}'), ('busy', '>/dev/null && echo done')],
    ids=['redirection', 'option', 'status', 'shell', 'words'])
def test_a_refusal_in_a_discarded_body_is_no_acknowledgement(mode, options):
    assert not run_store(PASS, mode, f'{WRITE} {options}')[1]


def test_discarded_successes_may_vary_if_curl_checks_the_status():
    assert run_store(PASS, 'lags', f'{WRITE} -f -o /dev/null')[1]


def test_an_exit_status_that_has_failed_is_evidence():
    assert run_store(NO_FAILURE, 'drops', SILENT_WRITE)[1]


def test_a_silent_write_may_become_visible_late():
    assert run_store(NO_FAILURE, 'lags', f'{SILENT_WRITE} || echo error')[1]


def test_a_silent_write_that_never_appears_prevents_a_pass():
    output, acknowledged = run_store(UNKNOWN, 'busy', f'{SILENT_WRITE}; echo warning >&2')
    assert not acknowledged and 'may be a refusal' in output
