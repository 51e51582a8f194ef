"""Tests what a user reads after a try of a shop, and how `sever diff` shows its fix."""
import json
import re
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
SERVER = """
import http.server, os, sys, urllib.request
def lines(name):
    return open(name).read().split() if os.path.exists(name) else []
def append(name, order):
    with open(name, 'a') as file:
        print(order, file=file)
def queue(method, order):
    if method == 'POST' and order not in lines('jobs'):
        append('jobs', order)
    return ' '.join(lines('jobs')) if method == 'GET' else 'queued'
def shop(method, order):
    if order in lines('orders') and not os.path.exists('fixed'):
        return 'accepted'  # The job of the first attempt may be missing.
    append('orders', order)
    urllib.request.urlopen(f'http://localhost:7002/{order}', b'', timeout=1)
    return 'accepted'
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            status, text = 200, globals()[sys.argv[1]](self.command, self.path.split('/')[-1])
        except OSError as error:
            print('ERROR: the queue is down:', error, file=sys.stderr)
            status, text = 500, 'intérieur 内部'
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())
    do_POST = do_GET
http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[2])), Handler).serve_forever()
"""


def run_try(status, *options):
    Path('server.py').write_text(SERVER)
    Path('Procfile').write_text('queue: python3 server.py queue 7002\n'
                                'shop: python3 server.py shop 7001\n')
    return sever(status, 'try', '--exactly-once', '--write',
                 'curl -X POST localhost:7001/orders/{value}', '--read', 'curl localhost:7002/jobs',
                 '--only', 'kill queue', '--for', '3s', '--settle', '2s', *options, 'Procfile')


def test_the_evidence_has_every_attempt_and_the_fix_is_confirmed():
    output = run_try(FAIL, '--out', 'broken')
    assert 'FAIL  An acknowledged write to /orders was lost, under 1 of 1 fault.' in output
    order = re.search(r'shop +curl -X POST localhost:7001/orders/(\d+) +HTTP 500 intérieur 内部\n'
                      r'(.*\n)*.* the same request again +HTTP 200 accepted\n'
                      r'.* queue +curl localhost:7002/jobs +did not return it\n', output)
    assert order and 'shop logged: ERROR: the queue is down' in output
    assert not re.search(r'\bk\d+\b|minority|CAP', output)
    assert f'POST /orders/{order[1]} HTTP/1.1&quot; 500' in Path('broken/report.html').read_text()
    row, = json.loads(Path('broken/try.json').read_text())['rows']
    assert row['effect']['others']['reads'] == 'no requests' != row['effect']['affected']['reads']

    Path('fixed').touch()
    result = run_try(PASS, '--json', '--save', 'saved', '--out', 'mended')
    assert sorted(result['files']['tests']) == sorted(map(str, Path('saved').iterdir()))
    assert Path(result['files']['page']).exists() and result['findings'] == []
    assert re.search('gone: +An acknowledged write to /orders', sever(PASS, 'diff broken mended'))
    assert len(sever(PASS, 'diff mended/try.json broken --json')['new']) == 1
    assert 'is a run, and not a try' in sever(CANNOT_RUN, 'diff broken broken/run-1')
