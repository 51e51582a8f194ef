"""Tests the workload `unique-keys` with the built-in drivers and a shell client."""
import json
import os
import shutil
from pathlib import Path

import pytest
import yaml
from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces', 'etcd', 'redis-server']
EXAMPLES = Path(os.environ['SEVER_SOURCE_DIR'], 'examples')
LOST, STALE, SERVES = 'no acknowledged write lost', 'reads at most 0s behind', 'serves again'


def cluster_of(example):
    path = EXAMPLES / example
    for file in path.parent.glob('*.conf'):
        shutil.copy(file, '.')
    return yaml.safe_load(path.read_text())['cluster']


def write_experiment(cluster, fault, expect):
    Path('e.yaml').write_text(json.dumps({
        'format': 11, 'name': 'keys', 'duration': '6s', 'cluster': cluster,
        'workload': {'kind': 'unique-keys', 'clients': 3, 'rate': 60, 'timeout': '3s'},
        'timeline': [{'at': '2s', 'for': '1s'} | fault], 'expect': expect}))


def verdicts_of(result):
    return [each['verdict'] for each in result['expectations']]


@pytest.mark.parametrize('example', ['etcd/lock.yaml', 'postgres/sync-standby.yaml'],
                         ids=['etcd', 'postgres'])
def test_a_healthy_store_returns_every_write(example):
    write_experiment(cluster_of(example), {'pause': 'n3'}, [LOST, SERVES])
    audit = sever(PASS, 'run e.yaml --json')['audit']
    assert audit['writes_checked'] == audit['writes_acknowledged'] > audit['writes_lost'] == 0


def test_a_store_that_forgets_still_serves():
    cluster = {'network': 'lab', 'system': 'redis', 'nodes': 1, 'ports': {'client': 6379},
               'command': ['redis-server', '--protected-mode', 'no', '--dir', '{dir}']}
    write_experiment(cluster, {'kill': 'all'}, [LOST, SERVES])
    result = sever(FAIL, 'run e.yaml --json')
    assert verdicts_of(result)[:2] == ['fail', 'pass']
    assert result['audit']['writes_lost'] > 0


def test_stale_reads_are_not_a_loss():
    write_experiment(cluster_of('apkv/split.yaml'), {'isolate': 'n1'}, [LOST, STALE])
    output = sever(FAIL, 'sim e.yaml --seed 1')
    assert f'PASS     {LOST}' in output and f'FAIL     {STALE}' in output


def test_numeric_keys_need_an_empty_store_or_the_prefix():
    def use_files(name):
        path = f'{Path.cwd()}/{name}'
        client = {'ready': 'true', 'write': f'echo {{value}} >>{path}', 'read': f'tail -1 {path}'}
        write_experiment({'nodes': 1, 'command': 'sleep 600', 'system': 'client',
                          'ports': {'client': 7000}, 'client': client}, {'pause': 'n1'}, [LOST])

    Path('key1').write_text('5\n')
    use_files('key{key}')
    assert 'already has a value' in sever(CANNOT_RUN, 'run e.yaml')
    use_files('$SEVER_PREFIX-key{key}')
    sever(PASS, 'run e.yaml')
