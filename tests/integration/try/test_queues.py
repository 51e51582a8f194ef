"""Tests queues and generated ids with pasted commands."""
import json
from pathlib import Path

import pytest
from harness import FAIL, PASS, UNKNOWN, sever

REQUIRES = ['namespaces', 'redis-server']
OPTIONS = ('--only', 'kill all', '--settle', '2s', '--out', 'out')
SERVER = """
import http.server, os, sys, uuid
defect = sys.argv[1] if os.path.exists('journal') else ''
journal = open('journal', 'w' if defect == 'forgets' else 'a')
data = dict(line.split() for line in open('journal'))
queue = list(data.values())  # After a restart, each message is delivered again.
swallowed = queue[-3:] if defect == 'swallows' else []
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        key = uuid.uuid4().hex
        value = self.rfile.read(int(self.headers['Content-Length'])).decode()
        data[key] = value
        print(key, data[key], file=journal, flush=True)
        queue.append(data[key])
        self.reply(f'{{"value": {data[key]}, "count": {len(data)}, "id": "{key}"}}')
    def do_GET(self):
        if self.path == '/take':
            message = queue.pop(0) if queue else 'empty'
            return message in swallowed or self.reply(message)
        self.reply(data.get(self.path[1:], 'absent'))
http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
"""


def run_try(status, path, defect='none'):
    Path('server.py').write_text(SERVER)
    output = sever(status, 'try', '--write', 'curl -d {value} localhost:{port}/',
                   '--read', 'curl localhost:{port}/' + path, *OPTIONS,
                   '--', 'python3', 'server.py', defect)
    return ' '.join(output.split()), json.loads(Path('out/try.json').read_text())['rows'][0]


@pytest.mark.parametrize('path', ['take', '{key}'], ids=['queue', 'ids'])
def test_a_correct_store_passes(path):
    output, row = run_try(PASS, path)
    assert row['writes_lost'] == 0 < row['writes_checked']
    assert ('messages arrived again' in output) == (path == 'take')


def check_story_of_loss(output):
    row, = json.loads(Path('out/try.json').read_text())['rows']
    assert f'{row["writes_lost"]} of {row["writes_checked"]} acknowledged writes were' in output
    assert 'n1 acknowledged the lost writes' in output and 'A read of one now gets' in output


def test_a_loss_is_found_by_generated_ids():
    check_story_of_loss(run_try(FAIL, '{key}', 'forgets')[0])


def test_a_loss_is_found_in_a_queue_in_redis_which_is_no_cache():
    output = sever(FAIL, 'try', '--write', 'redis-cli -p {port} rpush jobs {value}',
                   '--read', 'redis-cli -p {port} lpop jobs', *OPTIONS,
                   '--', 'redis-server', '--port', '7001')
    check_story_of_loss(' '.join(output.split()))


def test_a_read_without_a_response_proves_no_loss():
    assert 'may have taken them from the queue' in run_try(UNKNOWN, 'take', 'swallows')[0]
