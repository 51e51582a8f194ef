"""Tests that what Sever only infers about a healthy cluster does not fail it."""
import json
import os
import subprocess
from pathlib import Path

import pytest
from harness import FAIL, PASS, UNKNOWN, sever

REQUIRES = ['namespaces']
RAFTKV = {'nodes': 3, 'ports': {'client': 6379, 'peer': 16379}, 'leader': 'role:leader',
          'peers': '{name}={address}:{port.peer}',
          'command': 'raftkv --id {name} --bind {address} --peers {peers} --data {dir}'.split()}
# apkv serves without its peers, like a group that has shrunk.
APKV = {'nodes': 3, 'system': 'apkv', 'ports': RAFTKV['ports'], 'peers': RAFTKV['peers'],
        'command': ['apkv', *RAFTKV['command'][1:]]}
LOAD = {'kind': 'register', 'clients': 3, 'rate': 30, 'timeout': '300ms',
        'mix': {'read': 1, 'write': 1}}


def simulate(status, expect, timeline, **keys):
    experiment = {'name': 'e', 'duration': '16s', 'cluster': RAFTKV, 'workload': LOAD,
                  'timeline': timeline, 'expect': [expect]}
    Path('e.yaml').write_text(json.dumps(experiment | keys))
    return ' '.join(sever(status, 'sim e.yaml').split())


def fault(action, target, at_s=2):
    return {'at': f'{at_s}s', action: target, 'for': '4s'}


@pytest.mark.parametrize('expect', ['availability at least 20%', 'linearizable',
                                    'minority stops within 2s'])
def test_only_a_partition_needs_a_client_on_its_minority(expect):
    few = LOAD | {'clients': 2}
    for action, target, status in [('loss', 'n3 rest 100%', PASS), ('kill', 'n1,n2', PASS),
                                   ('isolate', 'n3', UNKNOWN)]:
        simulate(status, expect, [fault('isolate', 'n1'), fault(action, target, 9)], workload=few)


def test_after_clean_stops_a_node_may_act_as_a_minority_but_need_not():
    expect, stops = 'minority stops within 2s', [fault('stop', 'n1,n2')]
    simulate(PASS, expect, stops, workload={'kind': 'set', 'clients': 3, 'timeout': '300ms'})
    assert "use 'kill'" in simulate(UNKNOWN, expect, stops, cluster=APKV)
    simulate(FAIL, expect, [fault('kill', 'n1,n2')], cluster=APKV)
    simulate(FAIL, expect, [fault('loss', 'n3 rest 100%')], cluster=APKV)
    simulate(FAIL, expect, [*stops, fault('isolate', 'n1', 9)], cluster=APKV)
    simulate(UNKNOWN, expect, stops, cluster=APKV, expected=f'fail {expect}')


def test_a_freeze_is_downtime():
    Path('e.yaml').write_text("""name: e
duration: 4s
cluster: {network: lab, nodes: 1, ports: {http: 8080},
          command: [sh, -c, "echo ok >index.html; exec busybox httpd -f -p 8080"]}
probes: {home: {get: "http://{address}:8080/", every: 300ms, timeout: 20s}}
timeline: [{at: 1200ms, pause: n1, for: 2s}]
expect: [availability at least 100%]
""")
    assert 'which counts as downtime' in ' '.join(sever({FAIL, UNKNOWN}, 'run e.yaml').split())


def test_a_cold_standby_is_ready_only_while_a_leader_serves():
    def ctl(line, status=0):
        done = subprocess.run(['severctl', *line.split()], text=True, capture_output=True)
        assert done.returncode == status, done.stderr
        return done

    server = 'echo leader >role; exec busybox httpd -f -p 8080'
    os.environ['SEVER_URL'] = 'unix:lab/severd.sock'
    with subprocess.Popen(['sever', 'wrap', '--json', '--out', 'lab', '--nodes', '2', '--port',
                           '8080', '--role', 'http://{address}:8080/role', '--', 'flock',
                           Path.cwd() / 'lock', 'sh', '-c', server],
                          stdout=subprocess.PIPE) as wrap:
        try:
            assert wrap.stdout.readline()
            leader = ctl('wait leader').stdout.strip()
            [standby] = {'n1', 'n2'} - {leader}
            assert f'{standby} counts as a cold standby' in ctl('wait ready --within 2s').stderr
            ctl(f'kill {leader}')
            ctl(f'wait leader {standby}')
            ctl(f'restart {leader}')
            assert f'{leader} counts as a cold standby' in ctl('wait ready').stderr
            ctl(f'pause {standby}')
            assert 'ports' in ctl(f'wait ready {leader} --within 1s', status=1).stderr
        finally:
            wrap.terminate()
    assert '\nformat: 11\n' in Path('lab/replay.yaml').read_text()
