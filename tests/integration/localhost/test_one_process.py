"""Sever cannot tell the servers in one process apart, so it refuses faults between them."""
from pathlib import Path

from harness import CANNOT_RUN, sever
from localhost import prepare

REQUIRES = ['namespaces']
NODES = '--node a=7001 --node b=7002 --node c=7003'.split()
SERVERS = """
import signal, socket, sys
listeners = [socket.create_server(('127.0.0.1', int(port))) for port in sys.argv[1:]]
print(flush=True)
signal.pause()
"""
SUITE = """
import socket, subprocess, sys
def start(*ports):
    process = subprocess.Popen([sys.executable, 'servers.py', *ports], stdout=subprocess.PIPE)
    process.stdout.readline()
    return process
def run(command):
    return subprocess.run(['severctl', *command.split()], capture_output=True, text=True)
def accepted(*commands):
    for command in commands:
        assert (done := run(command)).returncode == 0, done
def refused(*commands):
    for command in commands:
        assert (done := run(command)).returncode != 0 and 'one process' in done.stderr, done
"""


def setup_function():
    prepare()
    Path('servers.py').write_text(SERVERS)


def run_suite(script, *options):
    Path('suite.py').write_text(SUITE + script)
    return sever(0, 'wrap', '--localhost', '--until-exit', *NODES, *options, '--out', '../out',
                 '--', 'python3', 'suite.py')


def test_only_the_faults_of_the_whole_process_are_accepted():
    output = run_suite("""
shared, other = start('7001', '7002', '7003'), start('7004')
refused('isolate a', 'isolate :7002', 'cut b c', 'split a,d / b,c', 'cut b d', 'delay a b 1ms',
        'loss c d 5%', 'delay a b,c 1ms', 'kill :7003', 'clock b +1h')
accepted('isolate d', 'split a,b,c / d', 'cut a d', 'heal', 'delay a,b,c d 1ms', 'loss a d 1%',
         'faults clear', 'pause a', 'resume a', 'kill a')
other.kill()
""", '--node', 'd=7004')
    assert 'warning: the ports of a and b belong to one process' in output


def test_each_cluster_of_a_suite_is_judged_by_its_own_processes():
    run_suite("""
for groups in ['7001 7002 7003'], ['7001', '7002', '7003'], ['7003 7002 7001']:
    processes = [start(*ports.split()) for ports in groups]
    (refused if len(groups) == 1 else accepted)('isolate a')
    accepted('heal')
    for process in processes:
        process.terminate()
        process.wait()
""")


def test_a_start_script_is_refused_with_the_reason():
    output = sever(CANNOT_RUN, 'wrap', '--localhost', *NODES, '--out', '../out', '--',
                   'python3', 'servers.py', '7001', '7002', '7003')
    assert 'the ports of a and b belong to one process' in output
