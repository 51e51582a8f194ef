"""Tests --invariant, and the check of the data after each fault."""
import json
import re
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
# The shop stores its sales. It takes its next seat and its counter from them only if it REMEMBERS.
SHOP = """
import http.server, os, threading
lock = threading.Lock()
open('sales', 'a').close()
seat = len(open('sales').readlines()) if REMEMBERS else 0
class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        global seat
        with lock, open('sales', 'a') as sales:
            seat += 1
            sold = f'{seat}\\n'
            sales.write(sold)
        self.answer(sold)
    def do_GET(self):
        self.answer(open('sales').read() if self.path == '/sales' else f'{seat}\\n')
http.server.ThreadingHTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
"""
INVARIANT = '! curl -fs localhost:{port}/sales | sort -n | uniq -d | sed "s/^/twice: /" | grep .'


def write_shop(remembers):
    Path('shop.py').write_text(SHOP.replace('REMEMBERS', str(remembers)))
    Path('Procfile').write_text('shop: python3 shop.py\n')


def run_try(status, *options):
    return sever(status, 'try', '--check', 'curl -f -X POST localhost:{port}/', '--invariant',
                 INVARIANT, '--settle', '1s', '--only', 'kill', *options, '--out', 'out',
                 'Procfile')


def test_a_broken_invariant_is_a_finding_and_its_fix_is_noticed():
    write_shop(remembers=False)
    output = run_try(FAIL, '--save', 'saved')
    assert re.search(r' broken$', output, re.M) and 'twice: 1 ' in output
    row = json.loads(Path('out/try.json').read_text())['rows'][0]
    assert list(row['findings']) == ['invariant is restored']
    assert row['effect']['invariant'] == 'wrong'
    write_shop(remembers=True)
    sever(PASS, *row['again'].split()[1:])


def run_twice_killed(kind, client, expectation):
    """A request that timed out could explain a wrong total, so the timeout is long."""
    write_shop(remembers=False)
    Path('e.yaml').write_text(f'''
name: shop
duration: 4s
cluster: {{network: localhost, procfile: Procfile, system: client, client: {client}}}
workload: {{kind: {kind}, clients: 2, rate: 20, timeout: 20s}}
audit: {{each_fault: true, settle: 1s}}
timeline:
  - {{at: 1s, kill: shop, for: 300ms}}
  - {{at: 3s, kill: shop, for: 300ms}}
expect: [{expectation}]
''')
    output = sever(FAIL, 'run', 'e.yaml', '--out', 'out')
    episodes = json.loads(Path('out/faults.json').read_text())
    assert len(episodes) == 1 and not episodes[0]['ended_well']
    return output, episodes[0]


def test_a_repeated_id_ends_the_timeline_at_its_fault():
    _, episode = run_twice_killed(
        'unique-ids', '{generate: "curl -fs -X POST localhost:{port}/"}', 'ids are unique')
    assert episode['violation'] and episode['operations_checked'] > 0


def test_a_counter_that_stays_wrong_ends_the_timeline_at_its_fault():
    add = 'for i in $(seq {value}); do curl -fs -X POST localhost:{port}/ || exit; done'
    client = json.dumps({'add': add, 'read': 'curl -fs localhost:{port}/'})
    output, episode = run_twice_killed('counter', client, 'counter settles')
    assert episode['total'] == 'wrong' and episode['wrong_reads'] > 0
    assert 'for the counter, which must be' in ' '.join(output.split())


def test_an_incomplete_file_keeps_its_invariant_and_its_unused_parts_are_named():
    write_shop(remembers=False)
    file = {'cluster': {'network': 'localhost', 'procfile': 'Procfile'},
            'audit': {'invariant': INVARIANT.replace('{port}', '7001'), 'settle': '1s'},
            'timeline': [{'at': '1s', 'pause': 'shop', 'for': '1s'}]}
    words = 'try', '--check', 'curl -f -X POST localhost:7001/', '--only', 'kill all', 'shop.yaml'
    Path('shop.yaml').write_text(json.dumps(file))
    output = ' '.join(sever(FAIL, *words).split())
    assert 'twice: 1 ' in output and "has not used 'timeline' of shop.yaml" in output
    Path('shop.yaml').write_text(json.dumps(file | {'audit': {'invarient': 'false'}}))
    assert 'invarient' in sever(CANNOT_RUN, *words)
