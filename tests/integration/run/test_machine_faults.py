"""Tests new addresses, slow nodes, read errors and read-only disks in experiments."""
import json
from pathlib import Path

import pytest

from harness import CANNOT_RUN, PASS, sever

REQUIRES = ['namespaces', 'fuse']
RAFTKV = {'network': 'lab', 'nodes': 1, 'ports': {'client': 6379},
          'command': ['raftkv', '--id', 'n1', '--bind', '{address}', '--data', '{dir}/db']}
# This prints each result of its operations once. Its first file stays open and cached.
READER = """
import errno, os, socket, time
fd = os.open('data', os.O_RDWR | os.O_CREAT)
os.write(fd, bytes(8192))
server = socket.create_server(('', 80))
seen = set()
while True:
    for name, call in dict(
            read=lambda: os.pread(fd, 1, 0), write=lambda: os.pwrite(fd, b'x', 4096),
            truncate=lambda: os.ftruncate(fd, 8192), open=lambda: open('data', 'a').close(),
            create=lambda: os.mkdir(str(time.time()))).items():
        try:
            call()
        except OSError as error:
            name += ':' + errno.errorcode[error.errno]
        if name not in seen:
            print(name)
        seen.add(name)
    time.sleep(0.05)
"""


def write_experiment(**keys):
    Path('test.yaml').write_text(json.dumps({
        'cluster': RAFTKV, 'duration': '2s', 'workload': {'kind': 'set', 'clients': 1, 'rate': 20},
        'name': 'test', 'expect': ['no node crashes']} | keys))


def test_errors_reach_a_file_that_is_open_and_cached():
    write_experiment(
        cluster={'network': 'lab', 'nodes': 1, 'ports': {'client': 80},
                 'command': ['python3', '-c', READER]},
        workload={}, duration='3s', timeline=[{'at': '0s', 'disk': 'n1 read-error', 'for': '1s'},
                                              {'at': '1.1s', 'disk': 'n1 read-only', 'for': '1s'}])
    sever(PASS, 'run test.yaml --out out')
    assert {line for line in Path('out/n1/log').read_text().split() if ':' in line} == {
        'read:EIO', 'write:EROFS', 'truncate:EROFS', 'open:EROFS', 'create:EROFS'}


def test_clients_follow_a_node_that_moves_between_power_losses():
    expect = ['no acknowledged write lost', 'serves again']
    write_experiment(expect=expect, duration='4s', timeline=[
        {'at': '1s', 'power-off': 'n1'}, {'at': '1.1s', 'restart': 'n1 --new-address'},
        {'at': '2s', 'power-off': 'n1', 'for': '100ms'}])
    assert 'moved from 10.77.0.1 to 10.77.0.129' in sever(PASS, 'run test.yaml')


def test_listed_faults_are_drawn_and_recorded():
    write_experiment(duration='4s', nemesis={'faults': ['cpu', 'new-address'], 'quiet': '1s'})
    sever(PASS, 'run test.yaml --out out --seed 1')
    replay = Path('out/replay.yaml').read_text()
    assert 'share: ' in replay and 'new_address: true' in replay
    sever(PASS, 'validate out/replay.yaml')


@pytest.mark.parametrize('command, cluster, step, reason', [
    ('run', {'network': 'routes'}, {'restart': 'n1 --new-address'}, 'fixed addresses'),
    ('run', {'files': ['conf']}, {'restart': 'n1 --new-address'}, 'written only once'),
    ('run', {}, {'disk': 'n1 corrupt 5%'}, "does not take 'probability'"),
    ('sim', {}, {'restart': 'n1 --new-address'}, 'resolve no names'),
    ('sim', {}, {'cpu': 'n1 10%'}, 'computes in no time'),
    ('sim', {}, {'disk': 'n1 read-error'}, 'only writes and syncs')])
def test_an_impossible_fault_is_refused(command, cluster, step, reason):
    Path('conf').write_text('bind {address}')
    write_experiment(cluster=RAFTKV | cluster, timeline=[{'at': '1s'} | step])
    assert reason in ' '.join(sever(CANNOT_RUN, command, 'test.yaml').split())
