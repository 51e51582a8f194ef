"""Sever warns when a restart skips the script that has started a node."""
import json
from pathlib import Path

from harness import sever, wait_until
from localhost import ctl, prepare, screen, wrap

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
    output = ' '.join(sever(0, 'run', file, '--out', '../out').split())
    warnings = output.split('warning: restarts skip the script ')[1:]
    assert all("'procfile: Procfile'" in warning for warning in warnings)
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
