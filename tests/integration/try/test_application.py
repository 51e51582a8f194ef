"""Tests the table, the story and the saved tests of an application."""
import json
import re
from pathlib import Path

from harness import FAIL, PASS, sever

REQUIRES = ['namespaces', 'redis-server']
WEB = """
import http.server, socket
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            with socket.create_connection(('127.0.0.1', 7002)) as cache:
                cache.sendall(b'EXISTS result\\r\\n')
                status = 200 if cache.recv(9) == b':1\\r\\n' else 500
        except OSError:
            status = 503
        self.send_response(status)
        self.end_headers()
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
"""
WORKER = """
import socket, threading, time
def work():
    has_worked = False
    while not time.sleep(0.1):
        try:
            with socket.create_connection(('127.0.0.1', 7002)) as cache:
                cache.sendall(b'SET result 1\\r\\n')
                has_worked |= bool(cache.recv(9))
        except OSError:
            if has_worked and DIES:
                raise RuntimeError('<no cache>') from None
threading.Thread(target=work).start()
threading.Event().wait()
"""


def run_try(status, *options, dies=False, file='Procfile'):
    Path('web.py').write_text(WEB)
    Path('worker.py').write_text(WORKER.replace('DIES', str(dies)))
    Path('Procfile').write_text('cache: redis-server --port 7002 --save ""\n'
                                'web: python3 web.py\nworker: python3 worker.py\n')
    check = 'curl -f -H "Authorization: Bearer a1b2c3d4e5" localhost:7001/'
    return sever(status, 'try', '--check', check, *options, '--out', 'out', file)


def test_a_row_names_a_dependency_and_what_the_check_saw():
    output = run_try(PASS, '--only', 'cache down', '--only', 'isolate web', '--only', 'slow cache',
                     '--for', '5s', '--save', 'saved')
    assert re.search(r'^cache down, \d+s +[4-9]\.\d s +checks: HTTP 503', output, re.M)
    assert re.search(r'^web cut off, \d+s +\d+\.\d s +checks: no response', output, re.M)
    assert 'cache slow' in output and 'CAP' not in output and 'nothing checked' not in output
    assert not re.search('vot|minority|the others', output)
    assert 'checked no data' in ' '.join(output.split())
    assert json.loads(Path('out/try.json').read_text())['rows'][-1]['fault'] == 'kill cache'
    assert 'delay: {link: "cache->rest"' in Path('saved/slow-nodes.yaml').read_text()
    assert 'minority' not in Path('saved/partitions.yaml').read_text()
    assert '| fault | outage | what users saw | result |' in Path('out/table.md').read_text()
    assert Path('out/report.html').read_text().count('<svg class="window"') == 3
    reports = Path('out/report.html').read_text() + Path('out/table.md').read_text()
    assert 'sever try --check' in reports and 'a1b2c3d4e5' not in reports


def test_an_outage_leads_to_the_workers_exception_and_its_fix_is_noticed():
    Path('e.yaml').write_text('''
name: application
duration: 1s
cluster: {network: localhost, procfile: Procfile}
workload: {}
audit: {within: 5s}
expect: [no node crashes]
''')
    output = run_try(FAIL, '--only', 'kill cache', '--for', '4s', '--save', 'saved', dies=True,
                     file='e.yaml')
    assert re.search(r"FAIL The service did not come back, .* The fault is 'cache down', .* "
                     r"The check was still failing [\d.]+ s after the end of "
                     r"'kill cache'\. New in the log of worker: .*<no cache>.* web last succeeded",
                     ' '.join(output.split()))
    assert 'audit: {within' not in output.partition('FAIL  ')[2] and 'To set a key' not in output
    page = Path('out/report.html').read_text()
    assert '&lt;no cache&gt;' in page and '<no cache>' not in page
    Path('worker.py').write_text(WORKER.replace('DIES', 'False'))
    assert 'kill-one.yaml: may fail serves again' in sever(PASS, 'test', 'saved/kill-one.yaml',
                                                           CHAOS_AUTHORIZATION='a1b2c3d4e5')


def test_a_start_script_with_windows_line_endings_is_named():
    Path('start.sh').write_bytes(b'#!/bin/sh\r\nexec redis-server\r\n')
    Path('start.sh').chmod(0o755)
    assert 'CRLF' in sever(2, 'try', '--', './start.sh')
