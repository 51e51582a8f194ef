"""Sever finds the nodes of a cluster on localhost, however they are started."""
import fcntl
import json
import os
import re
import shutil
import subprocess
import termios
import time
from pathlib import Path

from harness import also_as_nobody, sever, wait_until
from localhost import THREE, ask, ctl, is_cut, prepare, reaches, screen, wrap

REQUIRES = ['namespaces']


def setup_function():
    prepare()


def name_of(port):
    wait_until(lambda: f':{port} ' in screen())
    return ctl(f'wait ready :{port}').strip()


def skew_h(port):
    return round((float(ask(port, 'time.time()')) - time.time()) / 3600)


@also_as_nobody
def test_daemons_can_be_killed_paused_restarted_and_shifted():
    with wrap('--nodes', '2', script='for n in 1 2; do N=$n python3 member.py 700$n daemon; done'):
        ctl('clock n2 +2h')
        wait_until(lambda: (skew_h(7001), skew_h(7002)) == (0, 2))
        ctl('pause n2')
        assert is_cut(7001, 7002)
        ctl('resume n2')
        for step in 'kill', 'stop':
            before = ask(7002, 'os.getpid()')
            ctl(f'{step} n2')
            assert ask(7002) is None
            ctl('restart n2')
            ctl('wait ready')
            assert ask(7002, 'os.getpid()') not in (before, None)
        assert ask(7002, 'os.environ["N"] + os.getcwd()') == f'2{os.getcwd()}'
        assert skew_h(7002) == 2
        ctl('isolate n2')
        assert is_cut(7001, 7002)
        assert ctl('logs n1') == 'serving 7001\n'
        ask(7001, 'os._exit(3)')
        wait_until(lambda: 'exit status 3' in screen())


def test_a_stop_reaches_a_daemon_whose_parent_has_not_exited_yet():
    Path('slow.py').write_text('''if 1:
        import member, os, signal
        if os.fork():
            signal.pause()
        member.serve(7001)''')
    with wrap('--nodes', '1', script='python3 slow.py'):
        ctl('restart n1')
        ctl('wait ready')
        ctl('stop n1')
        assert ask(7001) is None


def test_a_late_server_becomes_a_node_with_a_role():
    role = 'http://localhost:{port}/["follower","leader"][PORT==7000]'
    os.mkfifo('../go')
    with wrap('--role', role,
              script='python3 member.py 7001 & read x <../go; python3 member.py 7000'):
        Path('../go').write_text('\n')
        assert name_of(7000) == 'n2'
        assert ctl('wait leader') == 'n2\n'
        ctl('isolate leader')
        assert is_cut(7001, 7000)
        ctl('heal')
        ctl('restart leader')
        ctl('wait ready')
        assert ask(7000) and ctl('wait leader') == 'n2\n'
    assert 'nodes: {n1: [7001], n2: [7000]}' in Path('../out/replay.yaml').read_text()


def test_a_launcher_restarts_a_node_unless_a_fault_has_a_length():
    with wrap('--nodes', '2',
              script='for n in 1 2; do while :; do python3 member.py 700$n; done & done; wait'):
        ctl('isolate n1')
        ctl('kill n1')
        wait_until(lambda: 'the launcher has started n1 again' in screen() and ask(7001))
        assert is_cut(7002, 7001)
        began = time.monotonic()
        ctl('kill n2 --for 3s')
        wait_until(lambda: ask(7002))
        assert time.monotonic() - began >= 3
        ctl('restart n2')
        ctl('wait ready')
        ask(7002, 'os._exit(1)')
        wait_until(lambda: 'the launcher has started n2 again' in screen() and ask(7002))
        assert is_cut(7002, 7001)
    assert 'in use' not in Path('../out/launcher.log').read_text()


def test_a_launcher_that_listens_is_no_node():
    Path('boss.py').write_text('''if 1:
        import socket, subprocess
        own = socket.create_server(('', 6999))
        for port in 7001, 7002:
            socket.create_server(('', port)).close()
            child = subprocess.Popen(['python3', 'member.py', str(port)])
            open('../go').read()
        child.wait()''')
    os.mkfifo('../go')
    with wrap(script='python3 boss.py'):
        wait_until(lambda: ask(7001))
        name_of(7001)
        Path('../go').write_text('')
        # If the launcher stalls while it tests a port, that port is printed as its own at first.
        wait_until(lambda: 'member.py 7002' in screen())
        assert (name_of(7002), name_of(7001)) == ('n2', 'n1')
        ctl('isolate n1')
        assert is_cut(7001, 7002)
        ctl('clock n1 +1h')
        wait_until(lambda: (skew_h(7001), skew_h(7002)) == (1, 0))
        ctl('kill n1')
        assert ask(7002) and 'has the port' in ctl('isolate :6999', 1)


def test_children_belong_to_their_server_and_a_helper_does_not_vote():
    shutil.copy('member.py', 'registry.py')
    Path('keeper.py').write_text('''if 1:
        import member, os, signal, subprocess, sys, time
        def leave(*_):
            time.sleep(0.2)  # A helper that was stopped at the same time is gone by now.
            open('../left', 'ab', 0).write(b'%a ' % member.reach(2379, timeout=30))
            os._exit(0)
        signal.signal(signal.SIGTERM, leave)
        subprocess.Popen(['python3', 'member.py', '500' + sys.argv[1], 'daemon'])
        member.serve(8000 + int(sys.argv[1]))''')
    with wrap(script='python3 registry.py 2379 & python3 keeper.py 1 & python3 keeper.py 2'):
        assert name_of(5001) == name_of(8001) != name_of(5002) == name_of(8002)
        helper = name_of(2379)
        ctl('isolate :8001')
        assert is_cut(5001, 2379) and reaches(5001, 8001) and reaches(5002, 2379)
        ctl('restart :5002')
        wait_until(lambda: ask(5002) and ask(8002))
        ctl('heal')
    assert Path('../left').read_text() == '2379 2379 '
    assert 'Partitions include it' in screen()
    assert f'without_clients: {{{helper}: non-voting}}' in Path('../out/replay.yaml').read_text()


def test_an_option_groups_separate_servers():
    with wrap('--node', 'pair=7001,7003', '--node', 'single=7002', script=THREE):
        wait_until(lambda: ask(7001) and ask(7003))
        ctl('isolate pair')
        assert reaches(7001, 7003) and is_cut(7003, 7002)
        ctl('kill pair')
        assert (ask(7001), ask(7003)) == (None, None)
        ctl('restart pair')
        wait_until(lambda: ask(7001) and ask(7003))


def test_forked_servers_can_be_cut_but_not_restarted():
    with wrap('--nodes', '2', script='''python3 -c "if 1:
            import member, os
            for port in 7001, 7002:
                os.fork() or member.serve(port)
            os.wait()"'''):
        ctl('isolate n1')
        assert is_cut(7001, 7002)
        assert 'has no command of its own' in ctl('kill n1 --for 1s', 1)
        assert 'has no command of its own' in ctl('clock n1 +1h', 1)


def test_aliases_and_random_ports_are_recorded_so_that_they_match_again():
    with wrap('--nodes', '4', script='''
            for n in 3 2; do HOST=::ffff:127.0.0.$n python3 member.py 7000 & done
            python3 member.py 0 pear & python3 member.py 0 apple'''):
        ctl('isolate n1')
        assert ask(7000, 'reach(7000, "127.0.0.2")', '127.0.0.3') == 'silent'
    test = Path('../out/replay.yaml').read_text().replace('"', '')
    assert '{n1: [127.0.0.2:7000], n2: [127.0.0.3:7000], n3: [apple], n4: [pear]}' in test


def test_each_line_of_a_procfile_is_a_node():
    Path('Procfile').write_text('# two\r\nweb: python3 member.py $PORT\r\n\r\n'
                                'db: python3 member.py ${DB}\r\n')
    Path('.env').write_text('DB="7002"\n')
    with wrap('Procfile'):
        assert (name_of(5000), name_of(7002)) == ('web', 'db')
        ctl('clock db -3h')
        ctl('kill db --for 100ms --wait')
        ctl('wait ready')
        assert (skew_h(5000), skew_h(7002)) == (0, -3)
        ctl('isolate db')
        assert is_cut(5000, 7002)


def test_the_commands_of_a_shell_become_the_launcher():
    os.environ['HOME'] = os.getcwd()
    with wrap('--localhost', stdin=subprocess.PIPE, start_new_session=True) as shell:
        print('export PEERS="7001 7002"\npython3 member.py 7001 &\nmistake\n'
              'python3 member.py 7002 &', file=shell.stdin, flush=True)
        assert name_of(7001) != name_of(7002)
        print('severctl isolate :7001 --for 1s --wait\ntouch later\nexit',
              file=shell.stdin, flush=True)
        shell.wait(timeout=100)
    assert 'mistake' not in Path('../out/replay.yaml').read_text()
    assert 'took effect' in sever(0, 'run', '../out/replay.yaml', '--out', '../again')


def test_a_terminal_records_echoed_answers_and_lets_a_server_read_its_input():
    os.environ['HOME'] = os.getcwd()
    keyboard, terminal = os.openpty()
    modes = termios.tcgetattr(terminal)
    Path('join').write_text('read -p Sure? a; echo "$a" >../answer; read -sp Password: b; echo Ok.')
    Path('reader.py').write_text('import member, threading\n'
                                 'threading.Thread(target=input).start()\nmember.serve(7001)')
    with wrap('--localhost', stdin=terminal, start_new_session=True,
              preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0)) as shell:
        os.write(keyboard, b'python3 reader.py &\n')
        assert name_of(7001) == 'n1' and ask(7001) == '7001'
        for keys, reply in (('bash join', 'Sure?'), ("no\x15it's sx\x7fo", 'Password:'),
                            ('hunter2', 'Ok.')):
            os.write(keyboard, keys.encode() + b'\r')
            wait_until(lambda: reply in screen())
        ctl('clock n1 +1h')
        os.write(keyboard, b'exit\n')
        shell.wait(timeout=100)
    assert termios.tcgetattr(terminal) == modes and "without echo for 'bash join'" in screen()
    assert subprocess.run(['grep', '-r', 'hunter2', '../out']).returncode == 1
    os.remove('../answer')
    script = re.search(r'"python3 reader.py.*"', Path('../out/replay.yaml').read_text())[0]
    stubs = 'python3() { :; }; sleep() { :; }; grep() { :; }; '
    subprocess.run(['bash', '-c', stubs + json.loads(script)],
                   stdin=subprocess.DEVNULL, check=True)
    assert Path('../answer').read_text() == "it's so\n"


def test_a_closed_port_is_not_printed_and_a_launcher_like_foreman_gets_a_hint():
    with wrap('--nodes', '2', '--localhost', '--', 'bash', '-c',
              'python3 member.py 7001 & python3 member.py 7002 & wait -n; kill $!; read'):
        ask(7001, 'globals().update(extra=socket.create_server(("", 7003)))')
        wait_until(lambda: ':7001 :7003' in screen())
        ask(7001, 'extra.close()')
        wait_until(lambda: ':7001  ' in screen().split(':7003')[-1])
        ctl('kill n1')
        wait_until(lambda: 'give Sever a Procfile instead' in screen())


def test_a_launcher_that_restarts_its_server_is_not_taken_for_foreman():
    with wrap(script='while true; do python3 member.py 7001; done'):
        ask(7001, 'os._exit(3)')
        wait_until(lambda: 'the launcher has started n1 again' in screen())
        ctl('wait ready')
        ask(7001, 'os._exit(0)')
        wait_until(lambda: screen().count('the launcher has started n1 again') == 2)
    assert 'as foreman does' not in screen()


def test_a_start_without_servers_is_explained():
    assert 'exit status 7' in sever(2, 'wrap', '--localhost', '--', 'sh', '-c', 'exit 7')
    assert 'no server has opened' in sever(2, 'wrap', '--localhost', '--', 'true')
    output = sever(2, 'wrap', '--localhost', '--', 'printf', r'\tinvalid\tkey\n\t\n')
    assert 'UDP port: invalid key (' in ' '.join(output.split())
    for shell in 'sh', 'bash':
        output = sever(2, 'wrap', '--localhost', '--', shell, '-c', './unbuilt; echo joining')
        assert './unbuilt: ' in output and 'the last line is: joining' in ' '.join(output.split())
    assert 'was not found' in sever(2, 'wrap', '--localhost', '--', 'missing-program')
    assert 'do not apply on localhost' in sever(2, 'wrap', '--localhost', '--port', '1')
    Path('Procfile').write_text('no label\n')
    assert 'has no commands: expected a label' in sever(2, 'wrap', 'Procfile')


def test_servers_in_one_process_get_a_warning():
    with wrap(script='''python3 -c "if 1:
            import member, socket
            other = socket.create_server(('', 7002))
            member.serve(7001)"'''):
        wait_until(lambda: 'all ports belong to one process' in screen())


def test_unix_sockets_and_a_cut_of_nothing_get_warnings():
    with wrap('--nodes', '2', script='''python3 -c "if 1:
            import member, os, socket
            ends = socket.socketpair()
            for i in 0, 1:
                os.fork() or ends[i].close() or member.serve(7001 + i)
            os.wait()"'''):
        ctl('isolate n1')
        wait_until(lambda: 'talk through Unix sockets' in screen())
    assert 'the nodes never exchanged a packet' in screen()


def test_a_lab_points_to_localhost_and_a_file_takes_a_role():
    Path('lab.yaml').write_text(json.dumps({'cluster': {
        'network': 'lab', 'nodes': 2, 'command': 'python3 member.py 7001',
        'environment': {'PEERS': '7002'}, 'ports': {'http': 7001}}}))
    with wrap('lab.yaml', '--role', 'http://{address}:7001/["follower","leader"][{id}-1]'):
        assert ctl('wait leader') == 'n2\n'
        wait_until(lambda: 'looks for port 7002 on localhost' in screen())
