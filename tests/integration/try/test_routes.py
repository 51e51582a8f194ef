"""Tests a write and a read that go to different nodes."""
from pathlib import Path

import pytest
import yaml
from harness import FAIL, sever

REQUIRES = ['namespaces']
SERVER = """
import http.server, sys, urllib.request
data = {}
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, text):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text)
    def do_POST(self):
        value = self.rfile.read(int(self.headers['Content-Length']))
        if sys.argv[1] == '7001':
            urllib.request.urlopen('http://127.0.0.1:7002' + self.path, value).close()
        else:
            data[self.path] = value
        self.reply(200, b'stored')
    def do_GET(self):
        self.reply(200 if self.path in data else 404, data.get(self.path, b'absent'))
http.server.ThreadingHTTPServer(('127.0.0.1', int(sys.argv[1])), Handler).serve_forever()
"""


@pytest.mark.parametrize('read_port', ['7002', '{port}'])
def test_a_loss_names_the_nodes_that_got_the_requests(read_port):
    Path('server.py').write_text(SERVER)
    Path('Procfile').write_text('front: python3 server.py 7001\nback: python3 server.py 7002\n')
    output = sever(FAIL, 'try', '--write', 'curl -d {value} localhost:7001/{key}',
                   '--read', f'curl localhost:{read_port}/{{key}}',
                   '--only', 'kill all', '--settle', '2s', '--save', 'saved', 'Procfile')
    story = ' '.join(output.split())
    assert 'front acknowledged the lost writes' in story
    assert "' on back." in story
    assert 'takes the writes (only front); takes the reads (only back)' in story
    cluster = yaml.safe_load(Path('saved/kill-all.yaml').read_text())['cluster']
    assert cluster['client']['keep_ports']
    assert read_port == '7002' or set(cluster['without_clients']) == {'front'}
