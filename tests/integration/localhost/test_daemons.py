"""A program without a port gets the faults of the node that lists it."""
import json
import os
from pathlib import Path

import pytest
from harness import FAIL, PASS, sever, wait_until
from localhost import ctl, prepare, screen, wrap

REQUIRES = ['namespaces']
# It detaches, and then evaluates what the test sends. Like repmgrd, it needs its server to start.
DAEMON = '''if 1:
    import os, socket, sys
    name, port = sys.argv[1:]
    os.dup2(os.open(f'{name}.log', os.O_WRONLY | os.O_CREAT | os.O_APPEND), 2)
    os.write(2, b'watching\\n')
    early = socket.socket(type=socket.SOCK_DGRAM)
    early.connect(('127.0.0.1', 7002))
    socket.create_connection(('127.0.0.1', int(port))).close()
    if name != 'looped' and os.fork():
        os._exit(0)
    def ping(timeout):
        early.settimeout(timeout)
        early.send(b'ping')
        try:
            return int(early.recv(99))
        except TimeoutError:
            return 'silent'
    while True:
        result = eval(open(f'../to-{name}').read())
        with open('../result', 'w') as file:
            file.write(str(result))'''
SERVERS = '''python3 member.py 7001 & python3 member.py 7002 &
for port in 7001 7002; do until curl -s localhost:$port; do sleep 0.1; done; done
'''


def setup_function():
    prepare()
    Path('daemon.py').write_text(DAEMON)
    for name in 'to-first', 'to-looped', 'result':
        os.mkfifo(f'../{name}')


def tell(daemon, expression):
    Path(f'../to-{daemon}').write_text(expression)
    return Path('../result').read_text()


def count_processes(name, state='[RSD]'):
    """Counts the daemons of this test."""
    count = 0
    for process in Path('/proc').glob('[0-9]*'):
        try:
            count += (f'daemon.py\0{name}\0' in (process / 'cmdline').read_text()
                      and (process / 'cwd').readlink() == Path.cwd()
                      and (process / 'stat').read_text().split()[2] in state)
        except OSError:
            pass
    return count


def test_a_daemon_is_cut_off_paused_and_restarted_with_its_node():
    with wrap('--node', 'n1=7001,daemon:daemon.py first', '--node', 'n2=7002',
              script=SERVERS + 'python3 daemon.py first 7001; wait'):
        ctl('isolate n1')
        assert tell('first', 'ping(0.4)') == 'silent'
        ctl('heal')
        assert tell('first', 'ping(30)') == '7002'
        wait_until(lambda: 'watching' in Path('../out/n1/log').read_text())
        ctl('pause n1')
        assert count_processes('first', 'T') == 1
        ctl('resume n1')
        ctl('kill n1')
        assert count_processes('first') == 0
        ctl('restart n1')
        ctl('isolate n1')
        assert tell('first', 'ping(0.4)') == 'silent'
        ctl('heal')
    assert 'the daemon' not in screen()


def test_a_worker_stays_down_in_spite_of_its_loop_and_its_exit_is_no_crash():
    loop = 'while :; do python3 daemon.py looped 7001; done'
    with wrap('--node', 'n1=7001', '--node', 'n2=7002', '--node', 'worker=daemon:daemon.py',
              script=SERVERS + loop):
        ctl('kill worker --for 10m')
        wait_until(lambda: count_processes('looped', 'T') == 1)
        ctl('restart worker')
        assert tell('looped', 'ping(30)') == '7002'
        assert count_processes('looped', 'RSDT') == 1
        Path('../to-looped').write_text('os._exit(5)')
        wait_until(lambda: 'the daemon daemon.py of worker has ended by itself' in screen())
        assert tell('looped', 'ping(30)') == '7002'
        ctl('isolate worker')
        assert tell('looped', 'ping(0.4)') == 'silent'
    assert 'worker ended by itself' not in screen()


def test_a_pattern_that_matches_nothing_is_reported():
    output = sever(2, 'wrap', '--localhost', '--node', 'n1=7001,daemon:absent', '--',
                   'python3', 'member.py', '7001')
    assert "no daemon of n1 matches 'absent'" in output


@pytest.mark.parametrize('exit_status, status', [(5, FAIL), (0, PASS)])
def test_a_daemon_that_fails_in_an_experiment_has_crashed(exit_status, status):
    Path('job.py').write_text('import os, signal\n'
                              f'signal.signal(signal.SIGCONT, lambda *_: os._exit({exit_status}))\n'
                              'signal.pause()')
    Path('e.yaml').write_text(json.dumps({
        'name': 'daemon', 'duration': '3s', 'expect': ['no node crashes'],
        'cluster': {'network': 'localhost', 'nodes': {'n1': [7001, 'daemon:job.py']},
                    'launcher': ['sh', '-c', 'python3 member.py 7001 & python3 job.py & wait']},
        'timeline': [{'at': '500ms', 'pause': 'n1', 'for': '500ms'}]}))
    output = sever(status, 'run', 'e.yaml', '--out', '../out')
    assert ('job.py ended with exit status 5' in ' '.join(output.split())) == (status == FAIL)
