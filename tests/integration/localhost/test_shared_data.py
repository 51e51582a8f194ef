"""Nodes on localhost may share a data directory, and then lose power together."""
import json
import os
from pathlib import Path

import pytest
from harness import sever, wait_until
from localhost import THREE, ask, ctl, prepare, screen, wrap

REQUIRES = ['namespaces', 'fuse']
# Each server logs the sizes of its files when it starts.
SERVER = '''import os, sys, member
paths = [f'{os.environ["DATA"]}/{name}{sys.argv[1]}' for name in ('synced', 'unsynced')]
print('found', [len(open(path).read()) if os.path.exists(path) else 0 for path in paths])
member.write = lambda: os.path.exists(paths[0]) or [member.store(paths[0], True),
                                                    member.store(paths[1], False),
                                                    print('stored', sys.argv[1], flush=True)]
member.serve(int(sys.argv[1]))
'''


def setup_function():
    prepare()
    os.mkdir('../home')
    os.environ['HOME'] = os.path.abspath('../home')


def run(status, data, script=THREE, **keys):
    Path('start.sh').write_text(script)
    Path('chaos.yaml').write_text(json.dumps({
        'format': 11, 'name': 'shared', 'duration': '3s',
        'cluster': {'network': 'localhost', 'launcher': 'sh start.sh', 'data': data,
                    'nodes': {'a': 7001, 'b': 7002, 'c': 7003}},
        'probes': {'up': {'get': 'http://localhost:{port}/', 'timeout': '5s', 'every': '200ms'}},
        'expect': ['serves again'], **keys}))
    return ' '.join(sever(status, 'run', 'chaos.yaml', '--out', 'out').split())


@pytest.mark.parametrize('data, directory', [
    ('.', 'data'), ({'a': '~/new/data', 'b': '~/new', 'c': '~/new'}, '$HOME/new/data')],
    ids=['project', 'home'])
def test_only_the_unsynced_writes_of_the_load_are_lost(data, directory):
    Path('server.py').write_text(SERVER)
    os.mkdir('node_modules')
    Path('node_modules/library').touch()
    script = f'''set -e; export DATA={directory} PYTHONPATH=$PWD
        rm -rf $DATA; mkdir $DATA; cp server.py $DATA/built.py; test -f node_modules/library
        for port in 7001 7002; do python3 $DATA/built.py $port & done
        while :; do python3 $DATA/built.py 7003 || sleep 0.2; done'''
    write = ['curl', '-fsS', *(f'localhost:{port}/write()' for port in (7001, 7002, 7003))]
    stored = {'logs': 'stored 7003', 'early': '500ms', 'after': '500ms'}
    run(0, data, script, timeline=[{'at': '500ms', 'run': {'node': 'a', 'command': write}},
                                   {'when': stored, 'power-off': 'all', 'for': '100ms'}])
    logs = ''.join(path.read_text() for path in Path('out').glob('?/log'))
    assert logs.count('found [100000, 0]') == 3
    assert not os.path.exists('data') and not os.path.exists('../home/new')


def test_random_power_losses_take_all_nodes():
    run(0, '.', duration='5s', seed=1, nemesis={'faults': ['power-off'], 'quiet': '2s'})
    steps = [line for line in Path('out/replay.yaml').read_text().splitlines()
             if 'power-off:' in line]
    assert steps and all('a,b,c' in step.replace(' ', '') for step in steps)


def test_other_random_disk_faults_are_refused():
    assert 'the nodes share a data directory' in run(2, '.', duration='20s',
                                                     nemesis={'faults': ['disk-full']})


def test_a_step_must_select_all_nodes_of_a_disk():
    os.makedirs('data/.git')
    Path('data/.git/HEAD').write_text('mine')
    with wrap('--nodes', '3', '--data', 'n1=data', '--data', 'n2=data', script=THREE):
        for step in 'power-off n2', 'disk n1 full':
            assert 'shares its data directory' in ctl(step, 1)
        ctl('disk n1,n2 read-only')
        assert not ask(7002, 'store("data/kept", True)')
        ctl('disk n1,n2 none')
        assert ask(7002, 'store("data/kept", True)')
        ctl('power-off n1,n2 --for 100ms --wait')
        wait_until(lambda: ask(7001))
        assert ask(7001, 'open("data/.git/HEAD").read()') == 'mine'
    assert 'conflict' not in screen()
    assert sorted(map(str, Path('data').rglob('*'))) == ['data/.git', 'data/.git/HEAD', 'data/kept']
