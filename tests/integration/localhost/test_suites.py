"""A test suite that starts its own servers injects faults from inside the launcher."""
import os
import shutil
import subprocess
import sys
from pathlib import Path

from harness import also_as_nobody, run_sever, sever, wait_until
from localhost import prepare, wrap
from user_terminal import UserTerminal

REQUIRES = ['namespaces', 'node']
FIXTURES = Path(__file__).parents[3] / 'examples/fixtures'
UNTIL_EXIT = 'wrap --localhost --until-exit --out ../out --'.split()


def setup_function():
    prepare()
    del os.environ['SEVER_URL']


@also_as_nobody
def test_the_command_has_the_streams_and_the_status_of_the_wrap():
    done = run_sever(*UNTIL_EXIT, 'python3', '-c', '''if 1:
        import socket, sys
        own = socket.create_server(('', 7001))
        print(input())
        print('an error', file=sys.stderr)
        sys.exit(7)''', input='a line\n', stderr=subprocess.PIPE)
    assert (done.returncode, done.stdout) == (7, 'a line\n') and 'an error' in done.stderr


def test_ctrl_c_ends_a_suite_in_a_terminal():
    with UserTerminal() as terminal:
        terminal.type(f'sever {" ".join(UNTIL_EXIT)} sh -c "test -t 1 && exec sed s/i/o/"\n')
        terminal.expect('Starting')
        terminal.type('ping\r')
        terminal.expect('pong')
        terminal.type('\x03')
        assert terminal.wait() == 130


def test_only_the_signal_of_a_program_error_is_a_crash():
    output = sever(0, *UNTIL_EXIT, 'sh', '-ec', '''ulimit -c 0
        for name in TERM KILL ABRT; do
            python3 member.py 7001 &
            severctl wait ready :7001
            severctl clock n1 +1h
            kill -$name $!; wait
            severctl status
        done''')
    assert output.count('ended by itself') == output.count('ended by itself, killed by signal 6')
    assert "violated 'no node crashes'" in output and 'has stopped, killed by signal 9' in output
    assert not Path('../out/replay.yaml').exists() and 'sever run' not in output


def test_a_new_cluster_takes_the_nodes_of_a_stopped_one():
    role = '--role', 'http://localhost:{port}/["follower","leader"][PORT&1]'
    sever(0, 'wrap', *role, *UNTIL_EXIT[1:], 'bash', '-ec', '''
        for ports in '7001 7002 7004' 7005 '7006 7007'; do
            for port in $ports; do python3 member.py $port & done
            severctl wait ready $(printf ':%s ' $ports) | xargs >>nodes
            severctl wait leader
            kill $(jobs -p); wait
        done''')
    assert Path('nodes').read_text() == 'n1 n2 n3\nn1\nn1 n2\n'


def test_a_script_can_use_severctl_before_its_first_server():
    with wrap(script='severctl status && { python3 member.py 7001 & severctl wait ready >seen; }'):
        wait_until(lambda: Path('seen').exists() and Path('seen').read_text() == 'n1\n')


def test_the_fixture_for_pytest():
    shutil.copy(FIXTURES / 'sever_cluster.py', '.')
    Path('test_own.py').write_text('''if 1:
        import pytest, subprocess
        from localhost import ask, is_cut, reaches
        from sever_cluster import cluster_fixture
        cluster = cluster_fixture(strict=True)
        @pytest.fixture(params=[(7001, 7002), (7001, 7002), (7003, 7004)])
        def ports(request, cluster):
            assert not any(map(ask, request.param))
            servers = [subprocess.Popen(['python3', 'member.py', str(n)]) for n in request.param]
            cluster.wait_ready(*(f':{port}' for port in request.param))
            yield request.param
            for server in servers:
                server.terminate()
                server.wait()
        def test_faults(cluster, ports):
            assert reaches(*ports)
            [name] = cluster.isolate(f':{ports[1]}')
            assert is_cut(*ports) and name in cluster.nodes
            cluster.kill(name)''')
    command = sys.executable, '-m', 'pytest', 'test_own.py'
    output = sever(0, *UNTIL_EXIT, *command)
    assert '3 passed' in output and 'violated' not in output
    assert b'--until-exit -- pytest' in subprocess.run(command, capture_output=True).stdout


def test_the_fixture_for_node():
    shutil.copy(FIXTURES / 'sever-cluster.mjs', '.')
    Path('own.mjs').write_text('''
        import assert from 'node:assert';
        import {spawn} from 'node:child_process';
        import {test} from 'node:test';
        import {useCluster} from './sever-cluster.mjs';
        for (const [a, b] of [[7001, 7002], [7003, 7004]]) test(`port ${a}`, async (t) => {
          const cluster = await useCluster(t, null, {strict: true});
          const servers = [a, b].map((port) => spawn('python3', ['member.py', port]));
          const reach = async (timeout) =>
            (await fetch(`http://127.0.0.1:${a}/reach(${b},timeout=${timeout})`)).text();
          try {
            await cluster.waitReady(`:${a}`, `:${b}`);
            assert.equal(await reach(30), b);
            const [name] = await cluster.isolate(`:${b}`);
            assert.equal(await reach(0.4), 'silent');
            assert.equal(await cluster.address(name, b), `127.0.0.1:${b}`);
          } finally {
            servers.forEach((server) => server.kill());
          }
        });''')
    output = sever(0, *UNTIL_EXIT, 'node', 'own.mjs')
    assert 'pass 2' in output and 'violated' not in output


def test_options_that_do_not_fit_are_refused():
    assert 'needs --localhost' in sever(2, 'wrap --until-exit -- true')
    assert 'a command after --' in sever(2, 'wrap --localhost --until-exit')
    assert 'leave out --once' in sever(2, 'wrap --localhost --until-exit --once true -- true')
    assert 'was not found' in sever(2, *UNTIL_EXIT, 'missing-program')
