"""Tests that the verdict of a try does not depend on what a command does with curl's output."""
from pathlib import Path

from harness import FAIL, PASS, sever

REQUIRES = ['namespaces']
STORE = Path(__file__).with_name('store.py').read_text()
SERVICE = '''
import http.server, os
status = int(open('status').read()) if os.path.exists('lock') else 401
open('lock', 'w').close()
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(status)
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
'''


def test_a_check_fails_only_on_an_error_that_the_rehearsal_did_not_see():
    Path('web.py').write_text(SERVICE)
    Path('status').write_text('401')
    check = 'curl -q -w done localhost:7001 2>/dev/null | grep Error'
    sever(PASS, 'try', '--only', 'kill', '--out', 'out', '--check', check, '--',
          'python3', 'web.py')
    Path('status').write_text('500')
    experiment = Path('out/run-1.yaml')
    experiment.write_text(experiment.read_text().replace('audit: {', 'audit: {within: 2s, '))
    assert 'HTTP 500' in sever(FAIL, 'run', str(experiment))


def test_a_write_without_evidence_of_success_is_read_back():
    Path('store.py').write_text(STORE)
    Path('start.sh').write_text(
        'for port in 7001 7002 7003; do python3 store.py $port & done; wait')
    row, = sever(PASS, 'try', '--json', '--only', 'isolate n3',
                 '--write',
                 'env -i curl -m 0.5 -d {value} localhost:{port}/{key} >/dev/null 2>&1; '
                 'echo warning >&2',
                 '--read', 'curl localhost:{port}/{key}', '--', 'sh', 'start.sh')['rows']
    assert row['writes_lost'] == 0 < row['writes_checked']
