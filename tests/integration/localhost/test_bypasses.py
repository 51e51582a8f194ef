"""A fault that the nodes' traffic has bypassed is unknown, and an intact one keeps its verdict."""
import json
import os
import platform
import subprocess
from pathlib import Path

import pytest
from harness import PASS, UNKNOWN, only_as_nobody, require_virtual_time, sever
from localhost import prepare

REQUIRES = ['namespaces', 'curl', 'gcc', 'go']
TOOLS = '''
import contextlib, http.server, os, socket, socketserver, subprocess, sys, threading, time
socketserver.TCPServer.allow_reuse_address = True
def repeat(action):
    def loop():
        while not time.sleep(0.05):
            try:
                action()
            except OSError:
                pass
    threading.Thread(target=loop).start()
def serve(host, port):
    server = socketserver.ThreadingTCPServer((host, port), http.server.SimpleHTTPRequestHandler)
    threading.Thread(target=server.serve_forever).start()
def call(host, port, source=None):
    with socket.create_connection((host, port), 0.2, source and (source, 0)) as link:
        link.sendall(b'GET / HTTP/1.0\\r\\n\\r\\n')
        link.makefile('rb').read()
def serve_at(name, kind=socket.SOCK_DGRAM, family=socket.AF_UNIX):
    server = socket.socket(family, kind)
    server.bind(name)
    if kind == socket.SOCK_STREAM:
        server.listen()
    def answer():  # A connection that waited would be visible in /proc.
        while True:
            server.recv(9) if kind == socket.SOCK_DGRAM else server.accept()[0].close()
    repeat(answer)
    return server
def connect(name):
    with socket.socket(socket.AF_UNIX) as link:
        link.connect(name)
def send(name, family=socket.AF_UNIX, source=None):
    with socket.socket(family, socket.SOCK_DGRAM) as link:
        if source:
            link.bind((source, 0))
        link.sendto(b'x', name)
def use(path, mode='r'):
    with open(path, mode) as file:
        file.read() if mode == 'r' else file.write('x')
'''
# The ports are for clients, heartbeats and replication.
ONE_PROCESS = '''
A, B = '127.0.0.2', '127.0.0.3'
for host in A, B:
    for port in 7000, 7001, 7002:
        serve(host, port)
repeat(lambda: call(A, 7001, B))
'''
SILENT_PROCESSES = '''
is_first = os.fork() == 0
serve('127.0.0.1', 7000 if is_first else 7001)
'''
TWO_PROCESSES = SILENT_PROCESSES + '''
repeat(lambda: call('127.0.0.1', 7001 if is_first else 7000))
'''
LASTING = '''
link = socket.create_connection((A, 7002))
link.sendall(b'GET /')
'''
UDP_PORTS = '''
servers = [serve_at((A, port), family=socket.AF_INET) for port in (7003, 7004)]
'''
UNBOUND_UDP = UDP_PORTS + '''
lasting = socket.socket(type=socket.SOCK_DGRAM)
repeat(lambda: send((A, 7003), socket.AF_INET))
repeat(lambda: lasting.sendto(b'x', (A, 7004)))
'''
# The senders are a server, a client with an address of its own, and another process.
# A port that the process has closed must be free at once.
HARMLESS_UDP = UDP_PORTS + '''
repeat(lambda: send((A, 7003), socket.AF_INET, B))
repeat(lambda: send((A, 7003), socket.AF_INET, '127.0.0.9'))
repeat(lambda: send(('127.0.0.9', 7003), socket.AF_INET))
subprocess.Popen(['bash', '-c', f'exec 3>/dev/udp/{A}/7004; while sleep 0.1; do echo >&3; done'])
def reuses_free_port():
    with socket.socket(type=socket.SOCK_DGRAM) as first:
        first.bind(('', 0))
        port = first.getsockname()[1]
    with socket.socket(type=socket.SOCK_DGRAM) as second, contextlib.suppress(OSError):
        return not second.bind(('', port))
repeat(lambda: any(reuses_free_port() for _ in range(5)) or os._exit(1))
'''
UNIX = '''
link = socket.socket(socket.AF_UNIX)
notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
if is_first:
    link.bind('peers.sock')
    link.listen()
    peer = link.accept()
else:
    notices.bind('notices.sock')
while link.connect_ex('peers.sock') if not is_first else notices.connect_ex('notices.sock'):
    time.sleep(0.05)
'''
BRIEF_UNIX = '''
if is_first:
    for name in 'stream.sock', 'static.sock':
        serve_at(name, socket.SOCK_STREAM)
    serve_at('\\0datagrams')
else:
    repeat(lambda: connect('stream.sock'))
    repeat(lambda: send('\\0datagrams'))
    subprocess.Popen('./static')
'''
FILE = '''
file = os.open('shared', os.O_RDWR | os.O_CREAT | %s)
repeat(lambda: os.write(file, b'x'))
'''
BRIEF_FILES = '''
if is_first:
    repeat(lambda: [use(name, 'w') for name in ('plain', 'by-child', 'by-static', 'new')]
           and os.rename('new', 'renamed'))
else:
    here = os.open('.', os.O_RDONLY)
    repeat(lambda: use('plain'))
    repeat(lambda: os.close(os.open('renamed', os.O_RDONLY, dir_fd=here)))
    repeat(lambda: subprocess.run(['sed', '-n', '', 'by-child']))
    subprocess.Popen('./static')
'''
# The launcher keeps rewriting the settings, and reads what each server writes for itself.
LAUNCHER_AND_SYSLOG = '''
if os.fork():
    repeat(lambda: use('settings', 'w'))
    repeat(lambda: use('state-True') or use('state-False'))
    threading.Event().wait()
if os.fork() == 0:
    serve('127.0.0.1', 7002)
    serve_at('syslog.sock')
    threading.Event().wait()
'''
HARMLESS_FILES = '''
repeat(lambda: use('brief.log', 'a+'))
repeat(lambda: use('settings') or use('servers.py'))
repeat(lambda: use(f'state-{is_first}', 'w') or use(f'state-{is_first}'))
repeat(lambda: use('db.lock', 'w+') or use('server.pid', 'w') or use('server.pid'))
repeat(lambda: open('unchanged', 'r+').close())
repeat(lambda: send('syslog.sock'))
serve_at(f'own-{is_first}.sock', socket.SOCK_STREAM)
repeat(lambda: connect(f'own-{is_first}.sock'))
'''
# No message has the name of another, and each is removed at once.
MAILBOX = '''
os.makedirs('box', exist_ok=True)
def post():
    use('box/draft', 'w')
    os.rename('box/draft', f'box/{time.time_ns()}.message')
def fetch():
    for name in os.listdir('box'):
        if name.endswith('.message'):
            %s
repeat(post if is_first else fetch)
'''
READ_AND_REMOVE = "use(f'box/{name}') or os.remove(f'box/{name}')"
CLAIM = "os.rename(f'box/{name}', 'mine') or use('mine')"
# The first node writes one message when it notices the partition.
ONE_MESSAGE = '''
def report():
    try:
        call(*PEER)
        report.has_met = True
    except TimeoutError:
        if hasattr(report, 'has_met'):
            use('note', 'x')
def learn():
    if not hasattr(learn, 'is_done') and os.path.exists('note'):
        learn.is_done = not use('note')
repeat(report if is_first else learn)
'''
# Each node has a mailbox for itself, and both rotate one log and refill the runtimes' caches.
OWN_MAILBOXES = '''
for name in f'box-{is_first}', '.cache', '__pycache__':
    os.makedirs(name, exist_ok=True)
def talk_to_self():
    name = f'box-{is_first}/{time.time_ns()}'
    use(name, 'w') or use(name) or os.remove(name)
def rotate():
    name = f'common.log.{time.time_ns()}'
    use('common.log', 'a') or os.rename('common.log', name) or use(name)
def compile_something():
    for name in f'.cache/{int(time.time())}', '__pycache__/module.pyc':
        use(name) if os.path.exists(name) else use(name, 'x')
for action in talk_to_self, rotate, compile_something:
    repeat(action)
'''
# The first node fills the cache at each start, and the other one reads each new version once.
START_CACHE = '''
seen = set()
def load():
    for name in set(os.listdir()) - seen:
        seen.add(name)
        name.startswith('filled') and use(name)
use(f'filled-{time.time_ns()}', 'w') if is_first else repeat(load)
'''
NODE = '''
is_first = sys.argv[1] == 'a'
PEER = sys.argv[3], 7000
os.chdir(os.path.dirname(__file__))
serve(sys.argv[2], 7000)
repeat(lambda: call(*PEER, sys.argv[2]))
'''
# Like a program in Go, this one does not load the preload library.
STATIC = '''
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
int main(void)
{
    for (struct sockaddr_un name = {AF_UNIX, "static.sock"};; usleep(50000)) {
        int fd = socket(AF_UNIX, SOCK_STREAM, 0);
        connect(fd, (struct sockaddr *)&name, sizeof(name));
        close(fd);
        close(open("by-static", O_RDONLY));
    }
}
'''
# Go makes its own system calls, also if it is position-independent and has a dynamic linker.
GO = '''
package main
import . "syscall"
func main() {
    for ; ; Nanosleep(&Timespec{Nsec: 50e6}, nil) {
        link, _ := Socket(AF_UNIX, SOCK_STREAM, 0)
        Connect(link, &SockaddrUnix{Name: "static.sock"})
        Close(link)
        file, _ := Open("by-static", O_RDONLY|O_CLOEXEC, 0)
        Close(file)
    }
}
'''
# The second node has one of the FIFOs as its standard input.
FIFOS = '''
for name in 'brief.fifo', 'lasting.fifo':
    with contextlib.suppress(FileExistsError):
        os.mkfifo(name)
if is_first:
    pipe = os.open('lasting.fifo', os.O_RDWR)
    repeat(lambda: os.write(pipe, b'x'))
    repeat(lambda: use('brief.fifo', 'w'))
else:
    os.dup2(pipe := os.open('lasting.fifo', os.O_RDONLY | os.O_NONBLOCK), 0)
    os.close(pipe)
    repeat(lambda: use('brief.fifo'))
'''
# The timer's signals would often interrupt an open that waits for the tracer.
SIGNALLED = '''
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/time.h>
#include <unistd.h>
static void ignore(int) {}
int main(void)
{
    int failures = 0;
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore}, NULL);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 500}, {0, 500}}, NULL);
    for (int i = 0; i < 5000; i++)
        failures += close(open("/dev/null", O_RDONLY)) < 0;
    printf("%d failures, and the FIFO gives %d\\n", failures, open("fifo", O_RDONLY));
}
'''
UNBOUND = 'reached a at 127.0.0.2:%d from an unbound socket'


def setup_function():
    prepare()


def write_programs(program, static=STATIC):
    Path('servers.py').write_text(f'{TOOLS}{program}\nthreading.Event().wait()')
    if static == GO:
        Path('static.go').write_text(GO)
        subprocess.run('go build -buildmode=pie static.go'.split(), check=True)
    elif './static' in program:
        subprocess.run('gcc -static -x c - -o static'.split(), input=static, text=True, check=True)


def run(cluster, timeline, duration, reasons, *options):
    """Expects a bypass whose description has all the reasons, or a pass if there are none."""
    port = '{port.http}' if 'ports' in cluster else '{port}'
    Path('e.yaml').write_text(json.dumps({
        'name': 'bypass', 'duration': duration, 'cluster': cluster,
        'probes': {'up': {'get': 'http://{address}:' + port, 'timeout': '5s', 'every': '200ms'}},
        'timeline': timeline, 'expect': ['no node crashes']}))
    result = sever(UNKNOWN if reasons else PASS, 'run', 'e.yaml', '--out', '../out', '--json',
                   *options)
    for reason in reasons:
        assert result['expectations'][0]['cause'] == 'bypass'
        assert reason in result['expectations'][0]['summary']
    return result


def run_servers(program, reasons, fault=None, static=STATIC, **cluster):
    write_programs(program, static)
    is_hosted = program.startswith(ONE_PROCESS)
    nodes = ({'a': '127.0.0.2:7000', 'b': '127.0.0.3:7000'} if is_hosted
             else {'a': 7000, 'b': 7001})
    return run({'network': 'localhost', 'launcher': 'python3 servers.py', 'nodes': nodes} | cluster,
               [{'at': '1500ms', 'for': '2s'} | (fault or {'isolate': 'b'})], '4s', reasons)


def run_nodes(program, reasons, *options, steps=(), static=STATIC, **cluster):
    """Lets Sever start the two nodes, in a lab unless the cluster names another network."""
    write_programs(NODE + program, static)
    command = 'python3 {experiment_dir}/servers.py {name} {address} '
    overrides = {'a': {'command': command + '{address.b}'}}
    return run({'network': 'lab', 'nodes': ['a', 'b'], 'ports': {'http': 7000},
                'command': command + '{address.a}', 'overrides': overrides} | cluster,
               [{'at': '500ms', 'for': '2s', 'isolate': 'b'}, *steps], '3s', reasons, *options)


@pytest.mark.parametrize('program, reasons', [
    (ONE_PROCESS + UNBOUND_UDP + 'repeat(lambda: call(A, 7002))',
     [UNBOUND % 7002, UNBOUND % 7003, UNBOUND % 7004, '. Bind']),
    (ONE_PROCESS + LASTING + "repeat(lambda: link.send(b'x'))", [UNBOUND % 7002]),
    (ONE_PROCESS + LASTING + HARMLESS_UDP + 'repeat(lambda: call(A, 7000))', []),
    (TWO_PROCESSES + UNIX, ['b is connected to a through the Unix socket peers.sock',
                            'a is connected to b through the Unix socket notices.sock']),
    (TWO_PROCESSES + FILE % 0, ['a,b share the file']),
    (TWO_PROCESSES + BRIEF_FILES, ['/plain', '/renamed', '/by-child', '/by-static']),
    (TWO_PROCESSES + MAILBOX % READ_AND_REMOVE, ['.message']),
    (TWO_PROCESSES + FIFOS, ['share the FIFO', '/brief.fifo', '/lasting.fifo']),
], ids=['brief', 'lasting', 'idle-and-client', 'unix', 'file', 'brief-files', 'mailbox', 'fifos'])
def test_a_run_is_unknown_only_if_traffic_has_bypassed_its_partition(program, reasons):
    run_servers(program, reasons)


@only_as_nobody
def test_a_bypass_explains_why_a_partition_has_met_no_traffic():
    result = run_servers(SILENT_PROCESSES + BRIEF_UNIX,
                         ['stream.sock', '@datagrams', 'static.sock'],
                         {'split': 'a / b'})
    assert '--once' not in json.dumps(result)


def test_logs_settings_locks_and_a_syslog_socket_are_no_bypass():
    Path('unchanged').touch()
    run_servers(LAUNCHER_AND_SYSLOG + TWO_PROCESSES + FILE % 'os.O_APPEND' + HARMLESS_FILES
                + OWN_MAILBOXES, [],
                nodes={'a': 7000, 'b': 7001, 'syslog': 7002},
                without_clients={'syslog': 'non-voting'})


@only_as_nobody
@pytest.mark.parametrize('program, reasons', [
    (BRIEF_UNIX, ['stream.sock', 'static.sock']),
    (BRIEF_FILES, ['/plain', '/renamed', '/by-child', '/by-static']),
    (MAILBOX % READ_AND_REMOVE, ['.message']),
    (MAILBOX % CLAIM, ['.message']),
    (ONE_MESSAGE, ['/note']),
    (FIFOS, ['/brief.fifo', '/lasting.fifo']),
    (FILE % 'os.O_APPEND' + HARMLESS_FILES + OWN_MAILBOXES, []),
], ids=['unix', 'files', 'mailbox', 'claimed', 'once', 'fifos', 'harmless'])
def test_a_lab_notices_brief_uses(program, reasons):
    Path('unchanged').touch()
    run_nodes(program, reasons)


def test_localhost_notices_a_position_independent_go_program():
    run_servers(TWO_PROCESSES + BRIEF_FILES, ['/by-static'], static=GO)


def test_a_lab_notices_a_position_independent_go_program():
    run_nodes(BRIEF_UNIX, ['static.sock'], static=GO)


def test_routes_notice_brief_uses():
    if os.geteuid():
        pytest.skip('this needs root')
    run_nodes(BRIEF_UNIX, ['stream.sock', '@datagrams', 'static.sock'], network='routes')


def test_a_guest_notices_brief_uses():
    require_virtual_time()
    run_nodes(BRIEF_FILES, ['/plain', '/by-static'], '--virtual')


def test_private_directories_are_not_shared():
    os.mkdir('box')
    run_nodes(MAILBOX % READ_AND_REMOVE + "repeat(lambda: use('box/f', 'w') or use('box/f'))", [],
              private=[os.path.abspath('box')])


def test_a_cache_that_a_restart_fills_is_no_bypass():
    run_nodes(START_CACHE, [], steps=[{'at': '700ms', 'restart': 'a'}])


def test_watching_changes_neither_the_environment_nor_the_effect_of_signals():
    if platform.machine() != 'x86_64':
        pytest.skip('the tracer needs x86-64')
    os.mkfifo('fifo')
    run_nodes("print(os.environ.get('LD_PRELOAD'))\nis_first and subprocess.run('./static')", [],
              static=SIGNALLED)
    assert 'None\n' in (log := Path('../out/a/log').read_text())
    assert '0 failures, and the FIFO gives -1' in log.splitlines()


def test_a_try_blames_only_the_row_that_was_bypassed():
    Path('servers.py').write_text(
        f'{TOOLS}{ONE_PROCESS}repeat(lambda: call(A, 7002))\nthreading.Event().wait()')
    result = sever(UNKNOWN, 'try', '--check', 'curl -f {address}:7000', '--only', 'isolate n2',
                   '--only', 'kill all', '--for', '2s', '--json', '--out', '../out', '--',
                   'python3', 'servers.py')
    assert [(row['fault'], row['result']) for row in result['rows']] == \
        [('isolate n2', 'unknown'), ('kill all', 'pass')]
    assert 'n1 at 127.0.0.2:7002 from an unbound socket' in result['rows'][0]['reason']
