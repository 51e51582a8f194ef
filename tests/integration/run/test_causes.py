"""Tests that a search keeps, dates and explains each distinct bug."""
import json
import re
import sys
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, sever
from test_terminal import on_terminal

REQUIRES = ['namespaces']
STORE = Path(__file__).with_name('planted_store.py')
URL = 'http://{address}:8080/'
KILL = [{'at': '600ms', 'kill': 'n1', 'for': '100ms'}]


def write(engine, client=None, **sections):
    Path('test.yaml').write_text(json.dumps({
        'name': 'store', 'duration': '2s', 'timeline': KILL,
        'cluster': {'network': 'lab', 'nodes': 1, 'system': 'client', 'ready': {'within': '30s'},
                    'command': [sys.executable, '-S', str(STORE), engine, '{name}'],
                    'client': client or {'add': {'get': URL + '{value}'}, 'final': {'get': URL}}},
        'workload': {'kind': 'set', 'clients': 1, 'rate': 30},
        'expect': ['no node crashes', 'serves again', 'no acknowledged write lost']} | sections))


def failures_of(causes):
    return [cause for cause in causes if cause['verdict'] == 'fail']


def test_a_search_lists_three_planted_bugs_as_three_causes():
    write('{var.engine}', vars={'engine': ['paged', 'indexed', 'forgetful']})
    output = sever(FAIL, 'run test.yaml --search 12 --keep-going --jobs 4 --verbose --out out')
    assert len(re.findall('^cause: +fail', output, re.MULTILINE)) == 3
    page = Path('out/index.html').read_text()
    assert page.count('<td>fail in') == len(re.findall(r'failure is at [0-9.]+ s on n1', page)) == 3

    searched = sever(FAIL, 'report out --parts 1 --json --out merged')['searched']
    causes = {cause['shared_values']['engine']: cause
              for cause in failures_of(searched['distinct_causes'])}
    assert 'is torn' in causes['paged']['violation']['message']
    assert 'the index lacks' in causes['indexed']['violation']['message']
    assert list(causes['paged']['expectations']) == ['no node crashes', 'serves again']
    assert list(causes['forgetful']['expectations']) == ['no acknowledged write lost']
    kill = json.loads(Path(f'out/seed-{causes["forgetful"]["seeds"][0]}/journal.json').read_text())
    assert 0.6e9 <= causes['forgetful']['violation']['time_ns'] <= kill['periods'][1]['end_ns']
    for cause in causes.values():
        assert all(Path(f'out/seed-{seed}/n1/log').exists() for seed in cause['seeds'])
    assert all(cause['expectations']['serves again'] == cause['count']
               for cause in (causes['paged'], causes['indexed']))

    seeds = [json.loads(line) for line in Path('out/seeds.jsonl').read_text().splitlines()[1:-1]]
    assert len(seeds) == 12 > len(list(Path('out').glob('seed-*')))
    assert all(item['summary'] for seed in seeds for item in seed.get('expectations', []))

    screen = on_terminal('sever report out --parts 1 --out brief', FAIL)
    assert len(re.findall('^FAIL', screen, re.MULTILINE)) == 3
    assert screen.count('also fails: serves again') == 2


def test_a_crash_does_not_hide_a_different_one_in_the_same_seed():
    """n1 and n3 have the same bug, and n2 has another."""
    script = ('case {name} in n2) bug=indexed;; *) bug=paged;; esac; '
              f'exec {sys.executable} -S {STORE} $bug {{name}}')
    write('', timeline=[{'at': '600ms', 'kill': 'all', 'for': '100ms'}], audit={'within': '1s'},
          expect=['no node crashes', 'serves again'])
    experiment = json.loads(Path('test.yaml').read_text())
    experiment['cluster'] |= {'nodes': 3, 'command': ['sh', '-c', script]}
    experiment['workload']['clients'] = 3
    Path('test.yaml').write_text(json.dumps(experiment))
    screen = on_terminal('sever run test.yaml --search 1 --keep-going --out out', FAIL)
    assert len(re.findall('^FAIL', screen, re.MULTILINE)) == 2, screen
    searched = sever(FAIL, 'report out --parts 1 --json --out merged')['searched']
    messages = [cause['violation']['message'] for cause in failures_of(searched['distinct_causes'])]
    assert sorted('is torn' in message for message in messages) == [False, True], messages
    assert 'the index lacks' in Path('out/junit.xml').read_text()


def test_an_unexpected_response_is_kept_within_a_limit_and_without_secrets():
    client = {'add': {'get': URL + '{value}'}, 'final': {'get': URL + '?{env.TOKEN}'}}
    write('chatty', client, timeline=[{'at': '600ms', 'pause': 'n1', 'for': '100ms'}],
          audit={'within': '1s'})
    output = sever(FAIL, 'run test.yaml --out out', TOKEN='open-sesame')
    kept = Path('out/responses.log').read_text()
    assert kept.startswith("--- n1 responded to 'read' with this, and more ---\ninternal error\n"
                           'with token ***********\nat frame\n')
    assert len(kept) < 50000 and 'open-sesame' not in kept + output
    assert 'with token ***' in output


def test_a_client_without_a_read_is_never_asked_to_read():
    client = {'add': {'get': URL + '{value}'}, 'remove': {'get': URL + '-{value}'},
              'final': {'get': URL}}
    workload = {'kind': 'set', 'clients': 2, 'rate': 60, 'mix': {'add': 40, 'remove': 60}}
    write('sound', client, workload=workload, expect=['no acknowledged write lost'],
          timeline=[{'at': '600ms', 'pause': 'n1', 'for': '100ms'}])
    sever(PASS, 'run test.yaml --out out')
    events = map(json.loads, Path('out/history.jsonl').read_text().splitlines())
    assert {event['f'] for event in events if 'f' in event} == {'add', 'remove'}
    write('sound', client, workload=workload | {'mix': {'add': 0, 'remove': 100}})
    assert "'remove' needs a value" in sever(CANNOT_RUN, 'validate test.yaml')
