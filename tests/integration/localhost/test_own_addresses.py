"""Servers in one process are nodes if each has its own loopback address, and connects from it."""
import json
import os
import time
from pathlib import Path

import pytest
import three_in_one
from harness import CANNOT_RUN, PASS, also_as_nobody, sever, wait_until
from localhost import ctl, prepare, screen, wrap

REQUIRES = ['namespaces', 'curl']
SERVERS = Path(three_in_one.__file__).read_text()
START = 'exec python3 three_in_one.py'
SUITE = """
import subprocess
import three_in_one
from three_in_one import ADDRESSES, call, greet, start
def ctl(line):
    return subprocess.run(['severctl', *line.split()], capture_output=True, text=True)
def find_cuts():
    return [(a, b) for a in (0, *ADDRESSES) for b in ADDRESSES if not call(a, b, 'GET', '/pid')]
"""
EXPERIMENT = """
name: three in one
duration: 4s
cluster: {network: localhost, launcher: [python3, three_in_one.py], nodes: NODES}
probes:
  read: {get: "http://{address}:{port}/pid", every: 50ms, timeout: 1s}
  write: {put: "http://{address}:{port}/k", body: x, every: 200ms, timeout: 3s}
"""


def setup_function():
    prepare()
    Path('three_in_one.py').write_text(SERVERS)


def ask(number, path):
    return three_in_one.call(0, number, 'GET', path, timeout=20)


def run_suite(script):
    Path('suite.py').write_text(SUITE + script)
    return sever(0, 'wrap --localhost --until-exit --out ../out -- python3 suite.py')


def write_experiment(rest, nodes='{a: 7001, b: 7002, c: 7003}'):
    Path('e.yaml').write_text(EXPERIMENT.replace('NODES', nodes) + rest)


@also_as_nobody
def test_a_partition_separates_the_servers_but_not_their_client():
    with wrap(script=START) as process:
        assert process.addresses == {f'n{n}': f'127.0.0.1{n}' for n in (1, 2, 3)}
        ctl('cut n2 n3')
        assert [ask(2, '/reaches/1'), ask(2, '/reaches/3')] == ['True', 'False']
        ctl('heal')
        ctl('isolate :7001')
        assert [ask(1, '/reaches/2'), ask(3, '/reaches/1')] == ['False', 'False']
        assert ask(2, '/reaches/3') == 'True'


def test_only_the_faults_of_the_whole_process_are_accepted():
    with wrap(script=START):
        for step in ('kill n1', 'kill n2', 'pause n1,n2', 'stop minority', 'clock n3 +1h',
                     'cpu n1 10%'):
            assert 'n1,n2,n3 run in one process' in ctl(step, status=1)
        for step in 'clock all +1h', 'pause all', 'resume n1,n2,n3', 'cpu all 50%':
            ctl(step)
        assert float(ask(3, '/time')) > time.time() + 3000
        for steps in ['kill all', 'restart all'], ['restart n1,n2,n3'], ['stop all', 'restart all']:
            old = ask(2, '/pid')
            for step in steps:
                ctl(step)
            wait_until(lambda: ask(3, '/pid') not in (None, old))
        ctl('isolate n2')
        assert [ask(1, '/reaches/2'), ask(1, '/reaches/3')] == ['False', 'True']


def test_a_server_that_only_listens_on_several_addresses_is_one_node():
    with wrap(script=f'UNBOUND=1 {START}') as process:
        assert ask(1, '/reaches/2') == 'True'
        assert 'no other member' in ctl('isolate :7001', status=1)
        assert list(process.nodes) == ['n1']
        wait_until(lambda: 'until one of its servers connects from its own address' in screen())


def test_a_line_of_a_procfile_stays_one_node_and_gets_advice():
    Path('Procfile').write_text(f'db: {START}\n')
    with wrap('Procfile') as process:
        assert list(process.nodes) == ['db']
        wait_until(lambda: "give Sever that line's command" in ' '.join(screen().split()))


def test_a_server_that_binds_its_connections_to_others_is_one_node():
    Path('other.py').write_text("""
import socket, subprocess, signal
other = subprocess.Popen(['python3', 'member.py', '7009'])
listeners = [socket.create_server((f'127.0.0.{n}', 7001)) for n in (1, 2)]
while True:
    with socket.socket() as link:
        link.bind(('127.0.0.2', 0))
        if link.connect_ex(('127.0.0.1', 7009)) == 0:
            socket.create_connection(('127.0.0.2', 7001))
            signal.pause()
""")
    with wrap(script='exec python3 other.py') as process:
        assert list(process.nodes) == ['n1']


GOSSIP = """
import socket, threading, time
HOSTS = [f'127.0.0.{n}' for n in range(FIRST, FIRST + 3)]
def serve(listener):
    while True:
        with listener.accept()[0] as peer:
            if CLOSER == 'client':
                peer.recv(1)
def connect(host, port, source=None):
    with socket.create_connection((host, port), 1, source and (source, 0)) as link:
        if CLOSER == 'server':
            link.recv(1)
for address in [(host, port) for host in HOSTS for port in (7000, 7946, 8000)]:
    threading.Thread(target=serve, args=(socket.create_server(address),), daemon=True).start()
datagrams = [socket.socket(type=socket.SOCK_DGRAM) for _ in HOSTS]
for host, each in zip(HOSTS, datagrams):
    each.bind((host, 7946))
for host in HOSTS[1:]:
    connect(host, 7000, HOSTS[0])
assert ctl('isolate n3').returncode == 0
def repeat(action):
    for _ in range(20):  # This lasts for several of Sever's searches.
        action()
        time.sleep(0.1)
"""
UNBOUND = 'from an unbound socket'


def run_gossip(rest, first=11, closer='client'):
    """Each server has a port for peers, one for gossip over UDP and TCP, and one for clients."""
    return run_suite(f'FIRST, CLOSER = {first}, {closer!r}' + GOSSIP + rest)


@pytest.mark.parametrize('port, first, closer', [(7946, 11, 'server'), (7000, 11, 'client'),
                                                 (7946, 1, 'client')])
def test_an_unbound_connection_to_a_port_for_peers_gets_one_warning(port, first, closer):
    output = run_gossip(f'repeat(lambda: connect(HOSTS[2], {port}))', first, closer)
    assert f'connected to n3 at 127.0.0.{first + 2}:{port} {UNBOUND}' in output
    assert output.count(UNBOUND) == 1


@pytest.mark.parametrize('action', [
    "connect(HOSTS[2], 8000)",
    "connect(HOSTS[2], 7000, '127.0.0.1')",
    "subprocess.run(['curl', '-s', '-m', '0.05', f'{HOSTS[2]}:7000'])",
], ids=['own-port', 'bound', 'other-process'])
def test_a_client_gets_no_warning_of_an_unbound_connection(action):
    assert UNBOUND not in run_gossip(f'repeat(lambda: {action})')


def test_a_closed_server_is_not_said_to_listen_on_the_addresses_of_the_others():
    output = run_suite("""
servers = [start(n) for n in ADDRESSES]
greet()
assert ctl('isolate n3').returncode == 0 and ctl('heal').returncode == 0
servers[2].shutdown()
servers[2].server_close()
done = ctl('wait ready --within 1s')
print(done.stdout, done.stderr)
""")
    assert 'n3 no longer listens on its ports' in output and 'but listens' not in output


def test_a_suite_reuses_the_nodes_for_the_servers_of_its_next_test():
    run_suite("""
for first in 1, 21, 1:
    ADDRESSES.update({n: (f'127.0.0.{first + n - 1}', 7000 + first + n) for n in ADDRESSES})
    servers = [start(n) for n in ADDRESSES]
    greet()
    assert ctl(f'isolate :{ADDRESSES[1][1]}').returncode == 0
    assert find_cuts() == [(1, 2), (1, 3), (2, 1), (3, 1)]
    servers[0].shutdown()
    servers[0].server_close()
    servers[0] = start(1)
    assert not call(2, 1, 'GET', '/pid') and call(0, 1, 'GET', '/pid')
    assert ctl('heal').returncode == 0 and ctl('isolate n4').returncode != 0
    for server in servers:
        server.shutdown()
        server.server_close()
""")


def test_separate_processes_can_follow_one_process_in_a_suite():
    run_suite("""
import sys
def run(*numbers):
    text = f'from three_in_one import *; [start(n) for n in {numbers}]; greet(); print(); input()'
    process = subprocess.Popen([sys.executable, '-uc', text], stdin=-1, stdout=-1)
    process.stdout.readline()
    return process
for groups in [(1, 2, 3)], [(1,), (2,), (3,)], [(1, 2, 3)]:
    processes = [run(*numbers) for numbers in groups]
    assert ctl('isolate :7002').returncode == 0
    assert call(0, 1, 'GET', '/reaches/2', timeout=9) == 'False'
    assert call(0, 1, 'GET', '/reaches/3', timeout=9) == 'True'
    assert ctl('heal').returncode == 0
    assert (ctl('pause :7003').returncode == 0) == (len(groups) == 3)
    for process in processes:
        process.kill()
        process.wait()
""")


def test_servers_that_connect_late_take_over_the_stopped_nodes_with_their_ports():
    run_suite("""
import sys
def run(*numbers):
    text = f'from three_in_one import *; [start(n) for n in {numbers}]; print(); input()'
    process = subprocess.Popen([sys.executable, '-uc', text + '; greet(); print(); input()'],
                               stdin=-1, stdout=-1, bufsize=0)
    process.stdout.readline()
    return process
processes = [run(number) for number in ADDRESSES]
assert ctl('wait ready :7001 :7002 :7003').returncode == 0
for process in processes:
    process.kill()
    process.wait()
process = run(1, 2, 3)
assert ctl('wait ready :7001').returncode == 0
process.stdin.write(b'\\n')
process.stdout.readline()
assert ctl('isolate :7002').returncode == 0 and ctl('isolate n4').returncode != 0
assert call(0, 1, 'GET', '/reaches/2', timeout=9) == 'False'
process.kill()
""")


@pytest.mark.parametrize('nodes', ['3', '{c: 7003, b: 7002, a: 7001}'])
def test_an_experiment_partitions_and_restarts_the_process(nodes):
    os.environ.update({'SAME_PORT': '1'} if nodes == '3' else {'LAZY': '1'})
    write_experiment("""
timeline:
  - {at: 500ms, kill: all, for: 300ms}
  - {at: 2500ms, isolate: minority, for: 1s}
expect: [no node crashes, serves again]
""", nodes)
    sever(PASS, 'run e.yaml')


def test_an_experiment_with_one_node_keeps_its_faults():
    write_experiment('timeline: [{at: 1s, kill: a, for: 300ms}]\nexpect: [serves again]\n',
                     '{a: 7001}')
    sever(PASS, 'run e.yaml')


def test_an_experiment_cannot_kill_a_part_of_the_process():
    write_experiment('timeline: [{at: 1s, kill: b, for: 1s}]\nexpect: [serves again]\n')
    assert 'run in one process' in sever(CANNOT_RUN, 'run e.yaml')
    write_experiment('nemesis: {faults: [kill, partition], interval: 300ms, quiet: 2s}\n'
                     'expect: [serves again]\n')
    assert 'random faults do not stop them' in sever(PASS, 'run e.yaml --seed 1 --out out')
    assert 'kill' not in Path('out/replay.yaml').read_text().partition('timeline')[2]


def test_a_try_finds_the_nodes_and_leaves_out_the_kill_of_one():
    sever(PASS, 'try', '--write', 'curl -XPUT -d {value} {address}:{port}/{key}', '--read',
          'curl {address}:{port}/{key}', '--only', 'kill n2', '--only', 'isolate n2', '--for', '2s',
          '--out', '../out', '--', 'python3', 'three_in_one.py')
    isolation, kill = json.loads(Path('../out/try.json').read_text())['rows']
    assert isolation['result'] == 'pass' and isolation['effect']['affected']['service'] != 'serve'
    assert kill['result'] == 'skipped' and 'one process' in kill['reason']


def test_a_try_accepts_servers_whose_second_port_has_the_same_number():
    Path('both.py').write_text("""
import runpy, socket
from three_in_one import ADDRESSES
listeners = [socket.create_server((host, 9000)) for host, _ in ADDRESSES.values()]
runpy.run_path('three_in_one.py', run_name='__main__')
""")
    sever(PASS, 'try', '--check', 'curl -f {address}:{port}/reaches/1', '--only', 'isolate n2',
          '--for', '1s', '--out', '../out', '--', 'python3', 'both.py')
    assert '127.0.0.12:7002' in Path('../out/run-1.yaml').read_text()
