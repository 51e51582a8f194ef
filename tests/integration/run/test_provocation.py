"""A calibrated client of ids, locks, counters, banks or registers has no patterns either."""
import json
from pathlib import Path

from harness import sever

REQUIRES = ['namespaces']

# The second node is a follower that refuses everything.
# Each response has a time and a rising request number, which are no ids, tokens or totals.
SERVICE = '''
import http.server, itertools, json, sys, threading, time, uuid
port, mode = int(sys.argv[1]), sys.argv[2]
requests, tokens, changed = itertools.count(1), itertools.count(1), threading.Condition()
locks, cells, additions = {}, {}, []
accounts = {'alice': 100, 'bob': 30, 'carol': 0}
def generate():
    return 200, {'id': next(tokens) % 25 + 1 if mode == 'broken' else str(uuid.uuid4())}
def acquire(key, owner):
    if mode == 'waits':
        changed.wait_for(lambda: key not in locks)
    if key in locks:
        return 200, {'granted': False, 'holder': locks[key][0]}
    locks[key] = owner, str(next(tokens))
    return 200, {'granted': True, 'token': int(locks[key][1])}
def release(key, proof):
    if proof not in locks.get(key, ()):
        return 409, {'error': 'not yours'}
    del locks[key]
    changed.notify_all()
    return 200, {}
def add():
    additions.append(time.monotonic())
    return 200, {}
def total():
    return 200, {'count': 40 + sum(at < time.monotonic() - 0.3 for at in additions)}
def transfer(source, target, amount):
    if accounts[source] < int(amount):
        return 422, {'error': 'insufficient funds'}
    accounts[source] -= int(amount)
    accounts[target] += int(amount)
    return 200, {source: accounts[source], target: accounts[target]}
def balances():
    rows = sorted(accounts.items(), key=lambda row: row[1])
    return 200, {'accounts': [{'name': name, 'balance': balance} for name, balance in rows]}
def write(key, value):
    cells[key] = value
    return 200, {}
def read(key):
    return (200, {'value': cells[key]}) if key in cells else (404, {})
def cas(key, old, new):
    swaps = cells.get(key) == old
    if swaps:
        cells[key] = new
    return 200, {'swapped': int(swaps)}
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        name, *arguments = self.path[1:].split('/')
        with changed:
            status, body = globals()[name](*arguments) if port == 7001 else (503, {'leader': 'a'})
        self.send_response(status)
        self.end_headers()
        body = {'request': next(requests), 'now': time.time_ns() // 1000000, **body}
        self.wfile.write(json.dumps(body).encode())
http.server.ThreadingHTTPServer(('', port), Handler).serve_forever()
'''
LOCK = {'acquire': 'acquire/{key}/{owner}', 'release': 'release/{key}/{owner}'}


def run(status, mode, kind, paths, expect):
    Path('service.py').write_text(SERVICE)
    Path('start.sh').write_text(f'for p in 7001 7002; do python3 service.py $p {mode} & done; wait')
    client = {name: 'curl localhost:{port}/' + path for name, path in paths.items()}
    Path('chaos.yaml').write_text(json.dumps({
        'format': 11, 'name': 'service', 'duration': '2s',
        'cluster': {'network': 'localhost', 'launcher': 'sh start.sh',
                    'nodes': {'a': [7001], 'b': [7002]}, 'system': 'client',
                    'client': {'calibrate': True, **client}},
        'workload': {'kind': kind, 'clients': 4, 'rate': 80, 'timeout': '5s',
                     **({'hold': '20ms'} if kind == 'lock' else {})},
        'timeline': [{'at': '1s', 'pause': 'a', 'for': '100ms'}], 'expect': expect}))
    return ' '.join(sever(status, 'run chaos.yaml --out out').split())


def outcomes(function):
    lines = map(json.loads, Path('out/history.jsonl').read_text().splitlines())
    return {(line['node'], line['type']) for line in lines
            if line['f'] == function and line['type'] != 'invoke'}


def test_a_repeated_id_is_found_beside_a_request_number():
    run(1, 'broken', 'unique-ids', {'generate': 'generate'}, ['ids are unique'])
    assert outcomes('generate') == {('a', 'ok'), ('b', 'info')}


def test_a_lock_is_released_with_its_token():
    paths = {**LOCK, 'release': 'release/{key}/{token}'}
    output = run(0, 'correct', 'lock', paths, ['mutual exclusion', 'tokens rise'])
    assert 'which has a fencing token' in output
    assert outcomes('acquire') == {('a', 'ok'), ('a', 'fail'), ('b', 'info')}


def test_an_acquire_may_wait():
    output = run(0, 'waits', 'lock', LOCK, ['mutual exclusion'])
    assert 'it waits while the lock is busy' in output


def test_a_counter_may_lag_and_need_not_start_at_zero():
    run(0, 'correct', 'counter', {'add': 'add', 'read': 'total'}, ['counter settles'])
    assert outcomes('read') == {('a', 'ok'), ('b', 'fail')}


def test_accounts_are_found_by_their_names():
    paths = {'transfer': 'transfer/{from}/{to}/{value}', 'read': 'balances'}
    output = run(0, 'correct', 'bank', paths, ['balances add up'])
    assert 'the bank has 3 accounts' in output
    assert ('a', 'info') not in outcomes('txn')


def test_a_mismatch_differs_from_a_swap_in_one_digit():
    paths = {'write': 'write/{key}/{value}', 'read': 'read/{key}', 'cas': 'cas/{key}/{from}/{to}'}
    run(0, 'correct', 'register', paths, ['linearizable'])
    assert ('a', 'ok') in outcomes('read') and ('a', 'info') not in outcomes('cas')
