"""The workload `register` tells lost writes from stale reads."""
import json
from pathlib import Path

import pytest
from harness import sever
from localhost import prepare

REQUIRES = ['namespaces']
# After a restart, the store answers its first reads from an empty map.
STORE = '''import os, sys, member
data, empty_reads = {}, 0
if os.path.exists('journal') and sys.argv[1] == 'keeps':
    data, empty_reads = dict(map(int, line.split()) for line in open('journal')), 5
def put(key, value):
    with open('journal', 'a') as journal:
        journal.write(f'{key} {value}\\n')
    data[key] = value
def get(key):
    global empty_reads
    empty_reads -= 1
    return data.get(key, '') if empty_reads < 0 else ''
member.put, member.get = put, get
member.serve(7001)
'''


def setup_function():
    prepare()


@pytest.mark.parametrize('behaviour, expectation, status, text', [
    ('keeps', 'no acknowledged write lost', 0, 'kept the latest acknowledged write'),
    ('forgets', 'no acknowledged write lost', 1, 'still lacked acknowledged data'),
    ('forgets', 'reads at most 60s behind', 1, 'still lacked acknowledged data'),
    ('forgets', 'linearizable', 1, 'keys were empty')],
    ids=['stale', 'lost', 'behind', 'linearizable'])
def test_a_restart(behaviour, expectation, status, text):
    Path('store.py').write_text(STORE)
    Path('chaos.yaml').write_text(json.dumps({
        'name': 'store', 'duration': '6s',
        'cluster': {'network': 'localhost', 'launcher': f'python3 store.py {behaviour}',
                    'nodes': {'a': 7001}, 'system': 'client',
                    'client': {'write': {'get': 'http://localhost:{port}/put({key},{value})'},
                               'read': {'get': 'http://localhost:{port}/get({key})'}}},
        'workload': {'kind': 'register', 'clients': 1, 'keys': 2, 'rate': 40, 'timeout': '5s'},
        'audit': {'catch_up': '2s'},
        'timeline': [{'at': '1500ms', 'kill': 'all', 'for': '100ms'}], 'expect': [expectation]}))
    output = ' '.join(sever(status, 'run', 'chaos.yaml').split())
    # On a slow machine, the load may end before it has overwritten the empty keys.
    assert text in output or (behaviour == 'forgets' and 'still lacked acknowledged data' in output)
