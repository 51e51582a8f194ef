"""Tests `sever try --settle`, which is the time that a missing write gets to appear."""
from pathlib import Path

import yaml
from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
CLIENT = ('--write', 'curl -d {value} localhost:{port}/', '--read', 'curl localhost:{port}/')
# After a restart, this queue holds its old jobs back for longer than the check after a fault waits.
QUEUE = """
import http.server, threading
journal, jobs = open('journal', 'a'), []
threading.Timer(25, jobs.extend, [open('journal').read().split()]).start()
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        jobs.append(self.rfile.read(int(self.headers['Content-Length'])).decode())
        print(jobs[-1], file=journal, flush=True)
        self.reply('queued')
    def do_GET(self):
        self.reply(jobs.pop(0) if jobs else 'empty')
http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
"""
# This service applies each write 2.6 s after it has accepted it.
LATE = """
import http.server, threading
data = {}
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, text):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text)
    def do_POST(self):
        value = self.rfile.read(int(self.headers['Content-Length']))
        threading.Timer(2.6, data.update, [{self.path: value}]).start()
        self.reply(202, b'accepted')
    def do_GET(self):
        self.reply(200 if self.path in data else 404, data.get(self.path, b'pending'))
http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
"""


def run_try(status, *options):
    Path('jobs.py').write_text(QUEUE)
    return ' '.join(sever(status, 'try', *options, '--only', 'kill all', '--',
                          'python3', 'jobs.py').split())


def test_a_short_time_makes_late_jobs_a_loss():
    output = run_try(FAIL, *CLIENT, '--settle', '1s', '--save', 'saved')
    assert 'no node returned them for 1 s' in output and 'more time with --settle' in output
    assert yaml.safe_load(Path('saved/random.yaml').read_text())['audit']['settle'] == '1s'
    assert yaml.safe_load(Path('saved/kill-all.yaml').read_text())['audit']['settle'] == '1s'


def test_a_time_that_cannot_apply_is_refused():
    for time in '500ms', '2h', 'soon':
        assert '--settle' in run_try(CANNOT_RUN, *CLIENT, '--settle', time)


def test_late_values_get_time_and_are_no_stale_reads():
    Path('late.py').write_text(LATE)
    output = sever(PASS, 'try', *(word + '{key}' * word.endswith('/') for word in CLIENT),
                   '--only', 'pause', '--for', '1s', '--save', 'saved', '--', 'python3', 'late.py')
    assert 'stale' not in output and '--consensus' not in output
    assert yaml.safe_load(Path('saved/random.yaml').read_text())['audit']['background']
