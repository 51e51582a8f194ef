"""A node on localhost is known by its ports, and its restart is faithful or refused."""
import json
import os
import re
import shutil
import socket
import subprocess
from pathlib import Path

from harness import also_as_nobody, sever, skip, wait_until
from localhost import ask, ctl, is_cut, prepare, reaches, screen, wrap

REQUIRES = ['namespaces']


def setup_function():
    prepare()


def restart(port):
    ctl(f'restart :{port}')
    wait_until(lambda: ask(port))


def run(status, launcher, **keys):
    Path('chaos.yaml').write_text(json.dumps({
        'name': 'restarts', 'duration': '3s', 'expect': ['no node crashes'], **keys,
        'cluster': {'network': 'localhost', 'launcher': launcher, **keys['cluster']}}))
    return ' '.join(sever(status, 'run', 'chaos.yaml', '--out', '../out').split())


def write_server_with_workers():
    os.mkfifo('../go')
    Path('server.py').write_text('''if 1:
        import member, subprocess, sys
        for port in sys.argv[2:]:
            subprocess.Popen(['python3', 'member.py', port])
        member.serve(int(sys.argv[1]))''')
    return '''python3 server.py 7010 7011 7012 7013 &
        for port in 7020 7030; do read x <../go; python3 server.py $port & done; wait'''


def start_next(port):
    # After a line, the launcher could open the FIFO again in time to see its end as well.
    Path('../go').write_text('')
    wait_until(lambda: f':{port} ' in screen())


def test_a_late_peer_regroups_the_nodes():
    with wrap('--nodes', '3', script=write_server_with_workers()):
        start_next(7020)
        wait_until(lambda: ':7013 has moved from n3 to n1' in ' '.join(screen().split()))
        wait_until(lambda: 'n3' not in ctl('status'))
        start_next(7030)
        ctl('isolate :7010')
        assert reaches(7010, 7013) and is_cut(7012, 7020) and is_cut(7030, 7013)
        ctl('kill :7010')
        assert ask(7013) is None and reaches(7020, 7030)
    assert 'by itself' not in screen()
    assert ('{n1: [7010, 7011, 7012, 7013], n2: [7020], n3: [7030]}'
            in Path('../out/replay.yaml').read_text())


def test_a_recorded_fault_keeps_its_target():
    with wrap('--nodes', '3', script=write_server_with_workers()):
        ctl('pause :7012 --for 100ms --wait')
        start_next(7020)
    recorded = Path('../out/replay.yaml').read_text()
    assert 'n2: [7012], n3: [7013]' in recorded and 'pause: "n2"' in recorded


def test_a_supervisor_may_listen_before_it_becomes_a_daemon():
    os.mkfifo('../go')
    with wrap(script='''python3 -c "if 1:
            import os, socket
            own = socket.create_server(('', 9001))
            os.fork() and os._exit(0)
            open('../go').read()
            os.system('python3 member.py 7001 & python3 member.py 7002')"'''):
        start_next(7002)
        wait_until(lambda: ':9001 has moved' in screen() and ':7001 ' in screen())
        ctl('kill :7001')
        assert ask(7002)
        socket.create_connection(('127.0.0.1', 9001)).close()


def test_a_node_outlives_each_of_its_workers():
    Path('master.py').write_text('''if 1:
        import os, socket
        def work():
            listener = socket.create_server(('', 7001), reuse_port=True)
            print(flush=True, file=open('started', 'a'))
            while listener.accept()[0].recv(1) != b'q':
                pass
            os._exit(1)
        os.fork() or work()
        while os.fork() or work():
            os.wait()''')
    with wrap(script='python3 master.py'):
        for count in range(2, 10):
            wait_until(lambda: os.path.getsize('started') == count)
            socket.create_connection(('127.0.0.1', 7001)).send(b'q')
        wait_until(lambda: os.path.getsize('started') == 10)
        ctl('kill n1 --for 100ms --wait')
        ctl('wait ready')
    assert 'by itself' not in screen() and 'n2' not in screen()


def test_an_instant_restart_does_not_hide_a_crash():
    with wrap(script='''python3 -c "if 1:
            import member, os
            while os.fork() or member.serve(7001):
                os.wait()" '''):
        ask(7001, 'os._exit(3)')
        wait_until(lambda: 'the launcher has started n1 again' in screen())
    assert 'exit status 3' in screen()


@also_as_nobody
def test_a_server_from_lab_exec_takes_over_the_node_of_its_port():
    def await_return(count):
        wait_until(lambda: screen().count('has started n1 again') == count and ask(7001))

    command = ['severctl', 'lab', 'exec', 'launcher', '--', 'python3', 'member.py']
    Path('again.sh').write_text('python3 member.py 7001 daemon </dev/null >again.log 2>&1 &')
    with wrap('--nodes', '2', script='python3 member.py 7001 & python3 member.py 7002 & wait'):
        other = subprocess.Popen([*command, '7009'])
        wait_until(lambda: reaches(7002, 7009))
        ctl('kill n1')
        foreground = subprocess.Popen([*command, '7001'], stdout=subprocess.PIPE)
        await_return(1)
        ctl('isolate n1')
        assert is_cut(7002, 7001) and is_cut(7001, 7002)
        ctl('kill n1')
        assert b'serving 7001' in foreground.communicate()[0] and foreground.returncode == 137
        ctl('lab exec launcher -- sh again.sh')
        await_return(2)
        restart(7001)
        assert ask(7001, 'sys.argv[2]') == 'daemon'
        other.terminate()
        other.wait()
    assert 'by itself' not in screen() and ':7009' not in screen()


def test_a_held_node_has_no_listener_whatever_its_next_command_is():
    def is_held():  # Such a process has a pending SIGSTOP.
        return '40000' in ctl('lab exec launcher -- sh signals.sh')

    Path('signals.sh').write_text('grep -hs SigPnd /proc/*/status; true')
    with wrap('--nodes', '2', script='''python3 member.py 7002 &
            for n in 1 2 3; do python3 member.py 7001 $n; done'''):
        ctl('isolate n1')
        ctl('kill n1 --for 1h')
        wait_until(is_held)
        assert ask(7001) is None
        restart(7001)
        assert ask(7001, 'sys.argv[2]') == '2' and is_cut(7002, 7001)
        ctl('kill n1 --for 1h')
        wait_until(is_held)
    assert 'SIGKILL' not in screen()


@also_as_nobody
def test_a_restart_inherits_what_the_first_start_did():
    Path('report.py').write_text('''if 1:
        import member, os, resource, signal, sys
        print(resource.getrlimit(resource.RLIMIT_NOFILE), oct(os.umask(0)), os.nice(0),
              signal.getsignal(signal.SIGHUP) == signal.SIG_IGN, sys.stdin.read().split(),
              open(sys.argv[1]).read().split(), os.read(4, 99), os.read(5, 99), file=sys.stderr)
        member.serve(7001)''')
    with wrap('--localhost', '--', 'bash', '-c', '''
            ulimit -n 777; umask 027; echo kept >kept; echo deleted >deleted
            exec 4<kept 5<deleted 6< <(echo substituted); wait $!; rm deleted
            nohup nice -n 1 python3 report.py /dev/fd/6 <<<here >output 2>&1'''):
        restart(7001)
        wait_until(lambda: Path('output').read_text().count('serving') == 2)
    assert Path('output').read_text() == 2 * (
        f"(777, 777) 0o27 {min(os.nice(0) + 1, 19)} True ['here'] ['substituted'] "
        "b'kept\\n' b'deleted\\n'\nserving 7001\n")
    assert 'restarts without' not in screen()


@also_as_nobody
def test_a_restart_gets_a_new_tee_that_appends():
    def await_starts(count):
        for name in 'one', 'copy', 'two':
            wait_until(lambda path=Path(name): path.read_text().count('serving') == count)

    with wrap('--nodes', '2', '--localhost', '--', 'bash', '-c', '''touch one copy two
            python3 member.py 7001 2>&1 | tee one copy &
            python3 member.py 7002 > >(tee two) 2>&1 & wait'''):
        for count in 1, 2:
            await_starts(count)
            restart(7001)
            restart(7002)
        await_starts(3)
        wait_until(lambda: 'serving 7001' in ctl('logs n1'))
    assert 'restarts without' not in screen() and 'SIGKILL' not in screen()


def test_the_tee_of_a_server_is_not_taken_for_a_busy_launcher():
    busy_launcher_s = 15
    output = run(0, ['sh', '-c', 'python3 member.py 7001 | tee log'], duration='100ms',
                 cluster={'nodes': {'a': 7001}})
    assert float(re.search(r'ready after ([\d.]+) s', output)[1]) < busy_launcher_s


def write_launcher_with_channel():
    Path('boss.py').write_text('''if 1:
        import socket, subprocess
        ours, theirs = socket.socketpair()
        ours.send(b'7001')
        code = f'import member, os; member.serve(int(os.read({theirs.fileno()}, 4)))'
        child = subprocess.Popen(['python3', '-c', code], pass_fds=[theirs.fileno()])
        theirs.close()
        child.wait()''')
    return 'python3 boss.py'


def write_parent_that_binds():
    Path('boss.py').write_text('''if 1:
        import member, multiprocessing, socket, sys
        def work(own):
            server = member.Server(None, member.Handler, bind_and_activate=False)
            server.socket, member.PORT = own, own.getsockname()[1]
            own.listen()
            server.serve_forever()
        if __name__ == '__main__':
            sockets = {int(port): socket.socket() for port in sys.argv[1:]}
            for port, own in sockets.items():
                own.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                own.bind(('', port))
            for own in sockets.values():
                multiprocessing.get_context('spawn').Process(target=work, args=[own]).start()''')


def test_a_worker_restarts_with_the_parent_that_has_bound_its_port():
    write_parent_that_binds()
    with wrap('--nodes', '2', script='python3 boss.py 7001 & python3 boss.py 7002 & wait'):
        ctl('isolate :7001')
        assert is_cut(7001, 7002) and is_cut(7002, 7001)
        ctl('heal')
        for _ in range(2):
            ctl('kill :7001')
            assert ask(7002, 'reach(7001)') == 'refused'
            restart(7001)
    assert 'by itself' not in screen()


def test_a_parent_that_binds_several_ports_is_no_node():
    write_parent_that_binds()
    with wrap('--nodes', '2', script='python3 boss.py 7001 7002'):
        assert 'multiprocessing' in ctl('restart :7001', 1)


def test_a_restart_that_lacks_a_channel_is_no_crash():
    output = run(2, write_launcher_with_channel(), cluster={'nodes': {'a': 7001}},
                 timeline=[{'at': '100ms', 'restart': 'a'}])
    assert 'Sever could not restart a' in output and 'by itself' not in output


def test_a_wrap_does_not_repeat_a_restart_that_has_failed():
    with wrap(script=write_launcher_with_channel()):
        ctl('kill n1 --for 100ms')
        wait_until(lambda: 'Sever could not restart n1' in screen())
        assert 'an earlier restart has failed' in ctl('restart n1', 1)
    assert 'n1 restarts without its descriptor' in screen() and 'by itself' not in screen()


def is_relayed(port):
    with socket.socket() as client:
        return client.connect_ex(('127.0.0.1', port)) == 0


def test_a_restart_warns_of_a_random_port_that_has_closed():
    script = '''python3 member.py 0 >first &
        until port=$(sed -n 's/serving //p' first) && [ -n "$port" ]; do sleep 0.1; done
        python3 member.py 7002 --join=localhost:$port & wait'''
    with wrap('--nodes', '2', script=script):
        port = Path('first').read_text().split()[1]
        restart(7002)
        assert 'restarts without' not in screen()
        ctl(f'kill :{port}')
        wait_until(lambda: not is_relayed(int(port)))
        restart(7002)
        wait_until(lambda: f'without a server on the random port {port},' in screen())


def test_a_child_of_node_can_send_to_its_parent_after_a_restart():
    if not shutil.which('node'):
        skip('node is not installed')
    Path('child.js').write_text('''process.send('up', error => error ||
        require('http').createServer((_, response) => response.end('up')).listen(7001))''')
    with wrap(script='''node -e "child_process.fork('child.js', {execArgv: []})"'''):
        restart(7001)
        assert screen().count('no responses from its parent') == 1
        wait_until(lambda: 'the messages of its Node.js parent' in screen())


def test_a_child_of_node_gets_its_first_message_again():
    if not shutil.which('node'):
        skip('node is not installed')
    Path('child.js').write_text('''require('child_process').execSync('sleep 0.5');
        process.on('message', port =>
            require('http').createServer((_, response) => response.end('up')).listen(port))''')
    with wrap(script='''node -e "child_process.fork('child.js', {execArgv: []}).send(7001)"'''):
        restart(7001)
        wait_until(lambda: 'the later messages of its Node.js parent' in screen())


def test_the_launchers_restart_replaces_one_that_waits_for_a_message():
    if not shutil.which('node'):
        skip('node is not installed')
    os.mkfifo('../go')
    Path('child.js').write_text('''process.send('ready'); process.on('message', port =>
        require('http').createServer((_, response) => response.end('up')).listen(port))''')
    Path('boss.js').write_text('''const start = () => require('child_process').fork('child.js')
        .on('exit', () => require('fs').readFile('../go', start))
        .on('message', function () { this.send(7001) }); start()''')
    with wrap(script='node boss.js'):
        ctl('restart n1')
        Path('../go').write_text('')
        wait_until(lambda: ask(7001))
    assert 'by itself' not in screen()


def test_a_supervisor_can_stop_a_server_that_sever_has_restarted_first():
    Path('boss.py').write_text('''if 1:
        import os, signal, subprocess, time
        def await_file(path):
            while not os.path.exists(path):
                time.sleep(0.01)
        command = ['python3', 'member.py', '7001']
        subprocess.call(command)
        await_file('../restart')
        child = os.fork() or os.execvp(command[0], command)
        os.waitpid(child, os.WUNTRACED)
        os.kill(child, signal.SIGTERM)
        os.waitpid(child, 0)
        await_file('../up')
        subprocess.call(command)''')
    with wrap(script='python3 boss.py'):
        restart(7001)
        ctl('wait ready')
        Path('../restart').touch()
        wait_until(lambda: 'down' in ctl('status'))
        assert ask(7001) is None
        Path('../up').touch()
        wait_until(lambda: ask(7001))
    assert 'by itself' not in screen()


def test_a_restart_that_gets_no_response_from_its_parent_is_reported():
    if not shutil.which('node'):
        skip('node is not installed')
    Path('child.js').write_text('''setTimeout(() => process.send('ready'), 2100);
        process.on('message', port => require('net').createServer().listen(port))''')
    Path('boss.js').write_text('''require('child_process').fork('child.js')
        .on('message', function () { this.send(7001) })''')
    output = run(2, 'node boss.js', cluster={'nodes': {'a': 7001}}, duration='1h',
                 timeline=[{'at': '100ms', 'restart': 'a'}])
    assert output.index('no responses from its parent') < output.index('restart a')
    assert 'or let the launcher restart it' in output
    assert 'Sever could not restart a' in output and 'by itself' not in output


def test_random_faults_spare_the_nodes_that_cannot_return():
    Path('boss.py').write_text('''if 1:
        import member, os
        for port in 7001, 7002:
            os.fork() or member.serve(port)
        os.system('python3 member.py 7003')
        os.wait()''')
    output = run(0, 'python3 boss.py', cluster={'nodes': {'a': 7001, 'b': 7002, 'c': 7003}},
                 seed=1, workload={},
                 nemesis={'faults': ['kill'], 'interval': '200ms', 'quiet': '1s'})
    assert 'random faults do not kill a,' in output and 'restart c' in output
