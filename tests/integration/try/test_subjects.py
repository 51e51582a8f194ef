"""Tests the options of `sever try` for locks, ids, counters, balances and compare-and-set."""
import json
import shutil
from pathlib import Path

import pytest
from harness import FAIL, PASS, sever

REQUIRES = ['namespaces']
URL = 'curl localhost:{port}/'
LOCK = ('--acquire', URL + 'acquire/{key}/{owner}', '--release', URL + 'release/{key}/{owner}')
OPTIONS = {
    'lock': (*LOCK, '--lease', '20s', '--settle', '40s'),
    'token': ('--acquire', URL + 'take/{key}', '--release', URL + 'release/{key}/{token}',
              '--lease', '20s'),
    'ids': ('--generate', URL + 'generate'),
    'counter': ('--add', URL + 'add', '--read', URL + 'hits', '--settle', '1s'),
    'bank': ('--transfer', URL + 'transfer/{from}/{to}/{value}', '--read', URL + 'accounts',
             '--settle', '1s'),
    'cas': ('--write', URL + 'put/{key}/{value}', '--read', URL + 'get/{key}',
            '--cas', URL + 'swap/{key}/{from}/{to}'),
}


def try_ledger(status, subject, mistake):
    shutil.copy(Path(__file__).with_name('ledger.py'), '.')
    # A race needs no fault, but several collisions, so it gets a row in which the server runs.
    row = 'clock' if mistake == 'races' else 'kill all'
    sever(status, 'try', *OPTIONS[subject], '--only', row, '--for', '1s', '--out', 'out',
          '--', 'python3', 'ledger.py', '7001', mistake)
    return json.loads(Path('out/try.json').read_text())['rows']


@pytest.mark.parametrize('subject', ['lock', 'token', 'bank'])
def test_a_correct_service_passes(subject):
    row, = try_ledger(PASS, subject, 'none')
    assert row['writes_checked'] > 0 and not row['behaviour']


@pytest.mark.parametrize('subject, mistake, finding', [
    ('lock', 'forgets', 'mutual exclusion within leases'),
    ('ids', 'forgets', 'ids are unique'),
    ('counter', 'forgets', 'counter settles'),
    ('cas', 'forgets', 'no acknowledged write lost'),
    ('cas', 'races', 'writes are linearizable')])
def test_a_mistake_is_a_finding(subject, mistake, finding):
    assert any(finding in row['findings'] for row in try_ledger(FAIL, subject, mistake))
