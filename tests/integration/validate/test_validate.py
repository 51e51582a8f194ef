"""Tests `sever validate` and `sever doctor`."""
# requires: namespaces
import json
import os
import subprocess
import sys
from pathlib import Path

CLUSTER = {'nodes': 1, 'command': 'touch started', 'ports': {'client': 7000}}


def sever(status, *words, **options):
    done = subprocess.run(['sever', *words, '--json'], text=True, capture_output=True, **options)
    assert done.returncode == status, done.stdout + done.stderr
    return json.loads(done.stdout)


def write(**keys):
    Path('e.yaml').write_text(json.dumps({'name': 'test', 'duration': '1s', 'cluster': CLUSTER,
                                          'workload': {'kind': 'register', 'clients': 1},
                                          'expect': ['no node crashes']} | keys))


def test_validation_starts_and_writes_nothing():
    write(requires=['touch required'])
    assert [test['result'] for test in sever(0, 'validate', '.')['tests']] == ['valid']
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
        [test] = sever(2, 'validate', 'e.yaml')['tests']
        assert test['result'] == 'invalid' and 'absent' in test['reason'], (keys, test)


def test_every_combination_of_a_matrix_is_validated():
    write(matrix={'program': ['touch', 'absent']}, cluster=CLUSTER | {'command': ['{var.program}']})
    assert [test['result'] for test in sever(2, 'validate', '.')['tests']] == ['valid', 'invalid']
    sever(0, 'validate', '.', '--set', 'program=touch')


def test_a_directory_without_experiments_is_an_error():
    Path('other.yaml').write_text('services: {}')
    assert sever(2, 'validate', '.')['tests'][0]['result'] == 'ignored'


def test_doctor_uses_its_own_severd_and_leaves_no_files():
    environment = os.environ | {'SEVER_URL': 'unix:absent', 'TMPDIR': os.getcwd()}
    checks = sever(0, 'doctor', env=environment)['checks']
    assert 'open files' in [check['name'] for check in checks]
    assert not os.listdir()


os.chdir(sys.argv[2])
globals()[sys.argv[1]]()
