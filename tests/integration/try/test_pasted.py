"""Tests that a pasted command or a converted file works, or that a message names its defect."""
from pathlib import Path

import pytest

from harness import CANNOT_RUN, PASS, sever

REQUIRES = ['namespaces']
STORE = '''
import http.server
data = {}
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        data[self.path] = self.rfile.read(int(self.headers['Content-Length']))
        self.do_GET()
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(data.get(self.path, b'absent'))
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
'''


def test_a_prompt_and_carriage_returns_do_no_harm():
    Path('store.py').write_text(STORE)
    Path('.env').write_bytes(b'# Settings\rPROGRAM=store.py\r')
    Path('Procfile').write_bytes(b'# Servers\rweb: python3 $PROGRAM\r')
    output = sever(PASS, 'try', '--only', 'kill all', '--check',
                   '$ curl \\\r\n  localhost:7001/\r\n', 'Procfile')
    assert 'sever: warning' not in output


def test_a_write_without_a_value_is_referred_to_check():
    output = sever(CANNOT_RUN, 'try', '--write', 'curl -X POST localhost:{port}',
                   '--read', 'curl localhost:{port}', '--', 'true')
    assert 'add {value}' in output and '--add for a counter' in output and '--check' in output


@pytest.mark.parametrize('arguments, warning', [
    (['try', '--', 'sh', 'start.sh'], 'node.sh has carriage returns as line ends (CRLF)'),
    (['try', '--once', 'echo “a”', '--', 'false'], '--once has typographic quotes'),
    (['try', 'Procfile'], '.env: MODE has typographic quotes'),
    (['try', 'Procfile'], '.env:2: this line is skipped'),
    (['try', 'shop/compose.yaml'], 'shop/.env has carriage returns as line ends (CR)'),
    (['try', '--', '$', 'false'], "the command after -- begins with '$ '"),
    (['run', 'chaos.yaml'], "chaos.yaml:1: 'command' has a line that begins with '$ '")],
    ids=['script', 'option', 'variable', 'skipped-line', 'compose', 'launcher', 'experiment'])
def test_a_warning_names_the_cause(arguments, warning):
    Path('start.sh').write_text('sh node.sh\n')
    Path('node.sh').write_bytes(b'exit 1\r\n')
    Path('Procfile').write_text('web: false\n')
    Path('.env').write_text('MODE=“a”\n<PORT>=1\n')
    Path('shop').mkdir()
    Path('shop/compose.yaml').write_text('services: {}\n')
    Path('shop/.env').write_bytes(b'# Settings\rMODE=a\r')
    Path('chaos.yaml').write_text('cluster: {command: $ server}\n')
    assert warning in ' '.join(sever(CANNOT_RUN, *arguments).split())
