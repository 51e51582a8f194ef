"""Tests the verdicts on restarts, handovers, pairs and replicas. tests/model has more cases."""
import json
import shutil
import subprocess
from pathlib import Path

import pytest
from harness import FAIL, PASS, UNKNOWN, sever, wait_until

REQUIRES = ['namespaces']
RAFTKV = {'nodes': 3, 'ports': {'client': 6379, 'peer': 16379}, 'leader': 'role:leader',
          'peers': '{name}={address}:{port.peer}',
          'command': 'raftkv --id {name} --bind {address} --peers {peers} --data {dir}'.split()}
APKV = {'nodes': 3, 'system': 'apkv', 'ports': RAFTKV['ports'], 'peers': RAFTKV['peers'],
        'command': ['apkv', *RAFTKV['command'][1:]]}
LOAD = {'kind': 'register', 'clients': 6, 'rate': 60, 'timeout': '300ms',
        'mix': {'read': 1, 'write': 1}}
REDIS = 'redis-server --protected-mode no --repl-diskless-sync-delay 0'


def simulate(status, expect, timeline, **keys):
    experiment = {'name': 'e', 'duration': '16s', 'cluster': RAFTKV, 'workload': LOAD,
                  'timeline': timeline, 'expect': expect}
    Path('e.yaml').write_text(json.dumps(experiment | keys))
    return ' '.join(sever(status, 'sim e.yaml').split())


def write_pair(expect, timeline, **keys):
    if not shutil.which('redis-server'):
        pytest.skip('redis-server is not installed')
    cluster = {'network': 'lab', 'system': 'redis', 'nodes': 2, 'command': REDIS,
               'overrides': {'n2': {'command': REDIS + ' --replicaof {address.n1} 6379'}},
               'ports': {'client': 6379}, 'ready': {'within': '10s'}}
    Path('e.yaml').write_text(json.dumps({
        'name': 'e', 'duration': '5s', 'cluster': cluster, 'audit': {'within': '3s'},
        'workload': {'kind': 'set', 'clients': 2, 'rate': 20, 'failover': True},
        'timeline': timeline, 'expect': expect} | keys))


def run_pair(status, expect, timeline):
    """Runs a master and a replica of Redis, and returns the results of the expectations."""
    write_pair(expect, timeline)
    return sever(status, 'run e.yaml --json')['expectations']


def test_a_rolling_restart_tests_recovery():
    timeline = [{'at': f'{4 * i - 2}s', 'restart': f'n{i}'} for i in (1, 2, 3)]
    assert 'after 2 earlier heals' in simulate(PASS, ['recovers within 3s'], timeline)


def test_beside_a_fault_a_restart_counts():
    timeline = [{'at': '2s', 'restart': 'n1'}, {'at': '8s', 'kill': 'n2', 'for': '1s'}]
    assert '1 earlier heal' in simulate(PASS, ['recovers within 3s'], timeline)


def test_only_a_stated_deadline_obliges_the_survivor_of_a_pair():
    timeline, pair = [{'at': '2s', 'kill': 'n1'}], RAFTKV | {'nodes': 2}
    simulate(FAIL, ['recovers within 3s'], timeline, cluster=pair)
    simulate(UNKNOWN, ['serves again'], timeline, cluster=pair)
    optional = ['availability before faults at least 90%', 'if tested, recovers within 3s']
    simulate(FAIL, optional, timeline, cluster=pair)


def test_a_failed_takeover_is_not_also_called_untested():
    timeline, pair = [{'at': '2s', 'kill': 'leader'}], RAFTKV | {'nodes': 2}
    warning = 'no failover was tested'
    assert warning not in simulate(FAIL, ['recovers within 3s'], timeline, cluster=pair)
    assert warning in simulate(UNKNOWN, ['serves again'], timeline, cluster=pair)


def test_a_survivor_without_a_majority_may_serve_but_need_not():
    timeline = [{'at': '2s', 'kill': 'n1,n2'}]
    simulate(PASS, ['recovers within 3s'], timeline, cluster=APKV)
    simulate(UNKNOWN, ['recovers within 3s'], timeline)


def test_beside_a_partition_a_kill_makes_a_majority():
    timeline = [{'at': '2s', 'isolate': 'follower', 'for': '3s'},
                {'at': '10s', 'kill': 'leader', 'for': '1s'}]
    expect = ['availability of majority during faults at least 50%']
    assert 'sent to 3 nodes' in simulate(PASS, expect, timeline)


def test_a_command_is_a_handover_only_if_the_leader_changes():
    for status, command in (PASS, 'failover'), (UNKNOWN, 'ping'):
        run_pair(status, ['recovers within 10s', 'serves again'],
                 [{'at': '1s', 'run': {'node': 'n1', 'command': f'redis-cli -e {command}'}}])


def test_a_replica_that_never_replicates_again_has_not_come_back():
    command = REDIS + ' --replicaof {address.n1} 6379 --masteruser nobody --masterauth wrong'
    results = run_pair(FAIL, ['all nodes come back', 'serves again', 'recovers within 10s'],
                       [{'at': '1s', 'restart': {'node': 'n2', 'command': command}}])
    assert [result['verdict'] for result in results] == ['fail', 'fail', 'pass']
    assert 'n2, a replica of n1' in results[0]['summary']


def test_the_audit_repeats_a_clients_own_test_of_a_replica():
    here = Path.cwd()
    client = {'ready': f'test ! -e {here}/detached-{{name}}',
              'role': 'if [ {name} = n1 ]; then echo leader; else echo replica; fi'}
    Path('e.yaml').write_text(json.dumps({
        'name': 'e', 'duration': '2s', 'audit': {'within': '5s'}, 'expect': ['serves again'],
        'cluster': {'network': 'lab', 'nodes': 2, 'ports': {'http': 8080}, 'system': 'client',
                    'command': ['sh', '-c', 'echo ok >index.html; exec busybox httpd -f -p 8080'],
                    'client': client},
        'probes': {'home': {'get': 'http://{address}:8080/'}},
        'timeline': [{'at': '500ms', 'pause': 'n1', 'for': '500ms'},
                     {'at': '1s', 'run': {'node': 'n2', 'command': f'touch {here}/detached-n2'}}]}))
    assert 'n2, a replica of n1' in sever(FAIL, 'run e.yaml --json')['expectations'][0]['summary']


def test_a_replica_that_keeps_dropping_out_does_not_serve_again():
    marker = Path.cwd() / 'flaps'
    # From the step on, n2 is ready for two seconds in every four.
    client = {'ready': f'test ! -e {marker}-{{name}} || test $(($(date +%s) % 4)) -gt 1',
              'role': 'if [ {name} = n1 ]; then echo leader; else echo replica; fi'}
    Path('e.yaml').write_text(json.dumps({
        'name': 'e', 'duration': '8s', 'expect': ['serves again'],
        'audit': {'within': '3s'},
        'cluster': {'network': 'lab', 'nodes': 2, 'ports': {'http': 8080}, 'system': 'client',
                    'command': ['sh', '-c', 'echo ok >index.html; exec busybox httpd -f -p 8080'],
                    'client': client},
        'probes': {'home': {'get': 'http://{address}:8080/'}},
        'timeline': [{'at': '300ms', 'pause': 'n1', 'for': '500ms'},
                     {'at': '1s', 'run': {'node': 'n2', 'command': f'touch {marker}-n2'}}]}))
    assert 'has not stayed ready' in sever(FAIL, 'run e.yaml --json')['expectations'][0]['summary']


def test_a_signal_during_the_wait_for_a_replica_is_no_pass():
    command = REDIS + ' --replicaof {address.n1} 6379 --masteruser nobody --masterauth wrong'
    write_pair(['serves again'], [{'at': '1s', 'restart': {'node': 'n2', 'command': command}}],
               duration='2s', audit={'within': '5m'})
    log = Path('output')
    with log.open('w') as output, subprocess.Popen(
            ['sever', 'run', 'e.yaml', '--out', 'out'], stdout=output, stderr=output) as run:
        try:
            wait_until(lambda: 'n2, a replica of n1' in log.read_text())
        finally:
            run.terminate()
    assert 'verdict: cannot run' in log.read_text()
    assert "'audit: {within: DURATION}'" in ' '.join(log.read_text().split())
    assert 'interrupted' in Path('out/junit.xml').read_text()
