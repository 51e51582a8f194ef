"""Tests `sever try --exactly-once` and `--remove` with a shop that keeps its orders in a file."""
import json
import re
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
WRITE = ('--write', 'curl -X POST localhost:{port}/{value}')
CLIENT = (*WRITE, '--read', 'curl localhost:{port}/', '--settle', '1s')
REMOVE = ('--remove', 'curl -X DELETE localhost:{port}/{value}')
# The first order after a restart is charged, but gets no response.
SHOP = """
import http.server, json, sys
is_broken, is_hasty = sys.argv[1] == 'broken', sys.argv[1] == 'hasty'
journal, charges, seen = open('journal', 'a'), [], set()
def apply(method, order):
    if method == 'POST':
        charges.append(order)
    elif order in charges:
        charges.remove(order)
for method, order in (line.split() for line in open('journal')):
    seen.add(order.split('/')[0])
    if method == 'POST' or not is_broken:
        apply(method, order)
mishaps = [True] if seen else []
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, text):
        self.send_response(status)
        self.send_header('Content-Length', len(text))
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        order = self.path[1:]
        if self.command == 'POST' and order.split('/')[0] in seen:
            return self.reply(200 if is_hasty else 409, 'this order exists already')
        has_mishap = self.command == 'POST' and mishaps and mishaps.pop()
        if not (has_mishap and is_broken):
            seen.add(order.split('/')[0])
        if has_mishap and is_hasty:
            return
        print(self.command, order, file=journal, flush=True)
        apply(self.command, order)
        if not has_mishap:
            self.reply(200, 'done')
    do_DELETE = do_POST
    def do_GET(self):
        self.reply(200, json.dumps([{'id': it, 'url': '/' + it} for it in list(charges)]))
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
"""
# This shop charges a repeated order again, and its journal is always synced.
FORGETFUL_SHOP = """
import http.server, os, time
journal = os.open('journal', os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_SYNC)
os.fsync(os.open('.', os.O_RDONLY))
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        os.write(journal, self.path[1:].encode() + b' ')
        time.sleep(0.1)
        self.reply('done')
    def do_GET(self):
        self.reply(open('journal').read())
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
"""


def run_try(status, variant, *options):
    Path('shop.py').write_text(SHOP)
    return ' '.join(sever(status, 'try', *options, '--only', 'kill all', '--out', 'out', '--',
                          'python3', 'shop.py', variant).split())


def read_row():
    return json.loads(Path('out/try.json').read_text())['rows'][0]


def test_a_shop_that_remembers_its_orders_and_deletes_passes():
    output = run_try(PASS, 'correct', *CLIENT, *REMOVE, '--exactly-once')
    assert re.search(r'duplicates deletes .*undone kill all .*( 0 of \d+){3}', output)
    assert read_row()['duplicates']['checked'] and read_row()['undone_deletes']['checked']


def test_a_shop_that_charges_again_and_forgets_deletes_fails():
    output = run_try(FAIL, 'broken', *CLIENT, *REMOVE, '--exactly-once')
    assert set(read_row()['findings']) == {'values appear once', 'deletes are permanent'}
    assert '4 times instead of 2' in output


# Rows that begin together also confirm together, so they must follow each other. The wait is
# longer than the pause between two lines of progress.
def test_duplicates_are_announced_early_and_confirmed_only_once():
    Path('shop.py').write_text(FORGETFUL_SHOP)
    output = sever(FAIL, 'try', *CLIENT[:4], '--exactly-once', '--settle', '20s', '--jobs', '1',
                   '--out', 'out', '--', 'python3', 'shop.py')
    rows = json.loads(Path('out/try.json').read_text())['rows']
    unconfirmed = [row for row in rows if 'seems to fail here too' in (row['reason'] or '')]
    assert output.index('confirming a possible finding') < output.index('FAIL')
    assert any('values appear once' in row['findings'] for row in rows)
    assert unconfirmed and all(row['result'] == 'unknown' for row in unconfirmed)
    assert not any(row['findings'] for row in unconfirmed)
    assert output.count('FAIL  ') == 1 and f'probably under {len(unconfirmed)} more' in output


def test_a_half_done_order_that_exists_already_is_lost():
    output = run_try(FAIL, 'hasty', '--write', 'curl -X POST localhost:{port}/{key}/{value}',
                     *CLIENT[2:], '--exactly-once')
    assert set(read_row()['findings']) == {'no acknowledged write lost'}, output
    assert read_row()['writes_lost'] == 1


def test_a_delete_needs_a_write_a_read_and_a_key():
    assert 'needs --write and --read' in run_try(CANNOT_RUN, 'correct', *REMOVE)
    assert 'needs --write' in run_try(CANNOT_RUN, 'correct', '--check', 'true', '--exactly-once')
    assert 'add {key} or {value}' in run_try(CANNOT_RUN, 'correct', *CLIENT, '--remove', 'true')


def test_a_queue_that_answers_with_a_new_id_each_time_acknowledges_its_jobs():
    Path('jobs.py').write_text("""
import http.server, itertools, json, threading
done, numbers = [], itertools.count(1000)
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, body):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())
    def do_POST(self):
        number = next(numbers)
        threading.Timer(1.5 * (number % 2), done.append, [self.path[1:]]).start()
        self.reply({'job': number})
    def do_GET(self):
        self.reply(done)
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
""")
    sever(PASS, 'try', *WRITE, '--read', 'curl localhost:{port}/', '--only', 'clock',
          '--out', 'out', '--', 'python3', 'jobs.py')
    events = map(json.loads, Path('out/run-1/history.jsonl').read_text().splitlines())
    assert not [event for event in events if 'job' in event.get('error', '')]
