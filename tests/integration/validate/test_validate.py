"""Tests `sever validate` and `sever doctor`."""
import json
import os
from pathlib import Path

from harness import CANNOT_RUN, PASS, sever

REQUIRES = ['namespaces']
CLUSTER = {'nodes': 1, 'command': 'touch started', 'ports': {'client': 7000}}


def write(**keys):
    Path('e.yaml').write_text(json.dumps({'name': 'test', 'duration': '1s', 'cluster': CLUSTER,
                                          'workload': {'kind': 'register', 'clients': 1},
                                          'expect': ['no node crashes']} | keys))


def test_validation_starts_and_writes_nothing():
    write(requires=['touch required'])
    assert [test['result'] for test in sever(PASS, 'validate . --json')['tests']] == ['valid']
    assert os.listdir() == ['e.yaml']


def test_each_missing_program_or_file_is_named():
    Path('node.conf').write_text('port {port.absent}')
    clusters = [{'command': 'absent'}, {'command': './absent'}, {'init': 'absent'},
                {'once': 'absent'}, {'also': {'agent': 'absent'}}, {'files': ['absent']},
                {'files': ['node.conf']}, {'overrides': {'n1': {'command': 'absent'}}},
                {'system': 'client', 'client': {'command': './absent'}}]
    for keys in [{'cluster': CLUSTER | cluster} for cluster in clusters] + [
            {'workload': {'command': 'absent'}, 'expect': ['command succeeds']},
            {'timeline': [{'at': '0s', 'run': {'command': 'absent'}}]},
            {'timeline': [{'at': '0s', 'kill': 'absent'}]}]:
        write(**keys)
        [test] = sever(CANNOT_RUN, 'validate e.yaml --json')['tests']
        assert test['result'] == 'invalid' and 'absent' in test['reason'], (keys, test)


def test_every_combination_of_a_matrix_is_validated():
    write(matrix={'program': ['touch', 'absent']}, cluster=CLUSTER | {'command': ['{var.program}']})
    tests = sever(CANNOT_RUN, 'validate . --json')['tests']
    assert [test['result'] for test in tests] == ['valid', 'invalid']
    sever(PASS, 'validate . --set program=touch --json')


def test_a_directory_without_experiments_is_an_error():
    Path('other.yaml').write_text('services: {}')
    assert sever(CANNOT_RUN, 'validate . --json')['tests'][0]['result'] == 'ignored'


def test_data_is_not_an_experiment_but_a_file_with_a_misspelled_cluster_is():
    Path('data.yaml').write_text('request: /\nexpect: {status: 200}')
    Path('typo.yaml').write_text('clutser: {nodes: 3}\nexpect: [serves again]')
    tests = sever(CANNOT_RUN, 'validate . --json')['tests']
    assert [test['result'] for test in tests] == ['ignored', 'invalid']


def test_doctor_uses_its_own_severd_and_leaves_no_files():
    environment = os.environ | {'SEVER_URL': 'unix:absent', 'TMPDIR': os.getcwd()}
    checks = sever(PASS, 'doctor --json', env=environment)['checks']
    assert 'open files' in [check['name'] for check in checks]
    assert not os.listdir()
