"""A restart runs the script that has started a node, or Sever warns that it is skipped."""
import json
from pathlib import Path

from harness import CANNOT_RUN, FAIL, also_as_nobody, sever, wait_until
from localhost import THREE, ask, ctl, prepare, screen, wrap

REQUIRES = ['namespaces']


def setup_function():
    prepare()


def write_script(name, text):
    path = Path(name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text + '\n')
    path.chmod(0o755)


def restart_all(count, file='chaos.yaml', **cluster):
    """Returns the name of the script in each warning."""
    nodes = {f'n{i}': 7000 + i for i in range(1, count + 1)}
    Path(file).write_text(json.dumps({
        'name': 'scripts', 'duration': '1s', 'expect': ['no node crashes'],
        'cluster': {'network': 'localhost', 'nodes': nodes, **cluster},
        'timeline': [{'at': '0s', 'restart': node} for node in nodes]}))
    output = ' '.join(sever(0, 'run', file, '--out', '../run').split())
    warnings = output.split('warning: restarts skip the script ')[1:]
    assert all("'restarts: script'" in warning for warning in warnings)
    return sorted(warning.split(',')[0] for warning in warnings)


def test_each_skipped_script_of_the_project_gets_one_warning():
    for name in 'node.sh', 'last.sh', '../wrapper', 'node_modules/wrapper':
        write_script(name, '#!/usr/bin/env sh\nexec python3 member.py $1')
    write_script('bin/waits.sh', 'python3 member.py $1; true')
    write_script('server.py', '#!/usr/bin/env python3\nimport member\nmember.serve(7006)')
    write_script('start.sh', '''#!/bin/sh
        cd ..
        ./node.sh 7001 & ./node.sh 7002 & sh bin/waits.sh 7003 &
        ../wrapper 7004 & node_modules/wrapper 7005 & ./server.py &
        exec ./last.sh 7007''')
    Path('.git').mkdir()
    assert restart_all(7, 'bin/chaos.yaml', launcher='../start.sh') == [
        'bin/waits.sh', 'last.sh', 'node.sh']


def test_the_launcher_of_one_server_gets_no_warning():
    write_script('start.sh', '#!/usr/bin/env sh\nexec python3 member.py 7001')
    assert restart_all(1, launcher='./start.sh') == []


def test_a_procfile_restarts_a_node_through_its_script():
    write_script('node.sh', '#!/bin/sh\necho "The script runs."\nexec python3 member.py $1')
    Path('Procfile').write_text('n1: ./node.sh 7001\n')
    with wrap('Procfile'):
        ctl('restart n1')
        wait_until(lambda: Path('../out/n1/log').read_text().count('The script runs.') == 2)
    assert 'restarts skip' not in screen()


@also_as_nobody
def test_each_kind_of_script_runs_again_but_the_launcher_does_not():
    note = 'echo $1 >>starts\n'
    write_script('replaced.sh', f'#!/usr/bin/env sh\n{note}exec python3 member.py $1')
    write_script('waits.sh', f'{note}python3 member.py $1; true')
    write_script('leaves.sh', f'#!/bin/sh\n{note}python3 member.py $1 >log 2>&1 &')
    launcher = 'echo all >>starts; ./replaced.sh 7001 & ./waits.sh 7002 & ./leaves.sh 7003; wait'
    with wrap('--nodes', '3', '--restarts', 'script', script=launcher):
        for _ in range(2):
            ctl('kill all --for 100ms --wait')
            wait_until(lambda: all(ask(port) for port in (7001, 7002, 7003)))
    starts = Path('starts').read_text().split()
    assert sorted(starts) == sorted(['all'] + 3 * ['7001', '7002', '7003'])
    assert 'restarts skip' not in screen() and 'violated' not in screen()


def test_a_recorded_test_notices_a_broken_script_that_is_added_later():
    with wrap('--nodes', '3', script=THREE):
        ctl('kill n1 --for 100ms --wait')
        ctl('wait ready')
    write_script('node.sh', '#!/bin/sh -e\nmkdir data-$1\nexec python3 member.py $1')
    Path('start.sh').write_text(THREE.replace('python3 member.py', './node.sh'))
    output = ' '.join(sever(FAIL, 'run ../out/replay.yaml').split())
    assert 'FAIL no node crashes' in output and 'from script to server' in output


def test_one_time_setup_is_skipped_unless_the_user_asks_for_it():
    write_script('node.sh', '#!/bin/sh -e\nmkdir data-$1\nexec python3 member.py $1')
    launcher = THREE.replace('python3 member.py', './node.sh')
    assert restart_all(3, launcher=['sh', '-c', launcher], restarts='server') == []
    with wrap('--nodes', '3', script=launcher):
        ctl('pause n1 --for 100ms --wait')
    assert 'restarts:' not in Path('../out/replay.yaml').read_text()


def test_a_kind_of_restart_that_cannot_apply_is_refused():
    Path('Procfile').write_text('n1: true\n')
    assert 'needs a launcher' in sever(CANNOT_RUN, 'try --restarts server Procfile')
    assert 'write script or server' in sever(CANNOT_RUN, 'try --restarts node.sh -- true')
