"""The cases of test_with_differential.c. Small socket programs run plainly, in a lab and on routes,
and must give the same results. The host is a private network namespace.
"""

import contextlib
import errno
import json
import os
import socket
import struct
import subprocess
import sys
import threading

TIMEOUT_S = 20
MACHINE = '192.0.2.1'  # the address of the host's network device
SERVICE, DEAD_SERVICE, OWN_SERVICE, OTHER, CLOSED = range(7001, 7006)
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM


def also_as_nobody(case):
    """Marks a case for python_cases.c, which starts it a second time as an ordinary user."""
    return case


def background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def open_socket(host, kind):
    return socket.socket(socket.AF_INET6 if ':' in host else socket.AF_INET, kind)


def read_all(connection):
    return b''.join(iter(lambda: connection.recv(65536), b''))


def respond(connection):
    with connection, contextlib.suppress(ConnectionError):
        connection.sendall(b'>')
        request = read_all(connection)
        if request == b'reset':
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
        else:
            connection.sendall(request)


def serve_forever(server):
    while server.type == UDP:
        server.sendto(*server.recvfrom(65536))
    while True:
        background(respond, server.accept()[0])


def serve(host, port=0, kind=TCP):
    """Starts an echo server, and returns its port."""
    server = open_socket(host, kind)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    server.bind((host, port))
    if kind == TCP:
        server.listen()
    background(serve_forever, server)
    return server.getsockname()[1]


def connect(host, port, kind=TCP):
    connection = open_socket(host, kind)
    connection.settimeout(TIMEOUT_S)
    connection.connect((host, port))
    return connection


def exchange(host, port, request=b'x'):
    """The server speaks first, and responds after the client's half-close."""
    with connect(host, port) as connection:
        peer, greeting = connection.getpeername()[:2], connection.recv(1)
        connection.sendall(request)
        connection.shutdown(socket.SHUT_WR)
        return (peer, greeting, read_all(connection)) == ((host, port), b'>', request)


def datagram(host, port, size=1):
    with connect(host, port, UDP) as connection:
        connection.send(bytes(size))
        return connection.recv(65536) == bytes(size)


def named(port):
    return int(os.environ.get(f'SEVER_PORT_{port}', port))


def on_host(program):
    """Runs a program outside of the command. As in a test that registers a callback, a request to
    the service comes first."""
    exchange('127.0.0.1', named(SERVICE))
    return json.loads(input(program + '\n'))


def evaluate(program):
    try:
        return eval(program)
    except OSError as error:
        return errno.errorcode.get(error.errno, str(error))


ANY = None  # The result depends on the machine.
ONLY_IN_A_LAB = 'bool(connect("127.0.0.1", named(DEAD_SERVICE)))'  # A route accepts, and resets.
PROGRAMS = {
    'sorted(os.listdir("/proc/self/fd"))': ANY,
    '[socket.gethostname(), os.getuid(), os.getcwd()]': ANY,
    'exchange("127.0.0.1", named(SERVICE))': True,
    'exchange("127.0.0.1", named(SERVICE), os.urandom(1 << 20))': True,
    'exchange("127.0.0.1", named(SERVICE), b"reset")': 'ECONNRESET',
    'exchange("127.0.1.1", SERVICE)': True,
    'exchange(MACHINE, SERVICE)': True,
    'exchange("127.0.0.1", OTHER, os.urandom(1 << 20))': True,
    'exchange("127.0.0.1", OTHER, b"reset")': 'ECONNRESET',
    'exchange(MACHINE, OTHER)': True,
    'connect(MACHINE, OTHER).getsockname()[0]': MACHINE,
    'exchange("127.0.0.1", on_host("serve(\'127.0.0.1\')"))': True,
    'exchange(MACHINE, on_host("serve(\'127.0.0.1\')"))': 'ECONNREFUSED',
    'serve("::1") and exchange("::1", on_host("serve(\'::1\')"))': ANY,
    'bool(connect("127.0.0.1", CLOSED))': 'ECONNREFUSED',
    'bool(connect(MACHINE, CLOSED))': 'ECONNREFUSED',
    ONLY_IN_A_LAB: 'ECONNREFUSED',
    'bool(connect("198.51.100.1", CLOSED))': 'ENETUNREACH',
    'exchange(MACHINE, serve(MACHINE))': True,
    'serve("198.51.100.1")': 'EADDRNOTAVAIL',
    'exchange("127.0.0.1", named(serve("127.0.0.1", OWN_SERVICE)))': True,
    'datagram("127.0.0.1", OTHER)': True,
    'datagram("127.0.0.1", OTHER, 0)': True,
    'datagram(MACHINE, OTHER, 30000)': True,
    'datagram("127.0.0.1", CLOSED)': 'ECONNREFUSED',
    'datagram("127.0.0.1", serve("127.0.0.1", 0, UDP))': True,
    'on_host("exchange(\'127.0.0.1\', %d)" % serve("127.0.0.1"))': True,
    'on_host("exchange(MACHINE, %d)" % serve("127.0.0.1"))': 'ECONNREFUSED',
    'on_host("exchange(MACHINE, %d)" % serve("0.0.0.0"))': True,
    'on_host("datagram(MACHINE, %d)" % serve(MACHINE, 0, UDP))': True,
}


def run_programs():
    print(json.dumps({program: evaluate(program) for program in PROGRAMS}))


def collect_results(*wrapper):
    with subprocess.Popen([*wrapper, sys.executable, __file__, 'run_programs'], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as command:
        while not (line := next(command.stdout)).startswith('{'):
            print(json.dumps(evaluate(line)), file=command.stdin, flush=True)
    assert command.returncode == 0
    return json.loads(line)


def compare():
    for port, kind in (SERVICE, TCP), (OTHER, TCP), (OTHER, UDP):
        serve('0.0.0.0', port, kind)
    plain = collect_results()
    wrong = [f'plain: {program} gave {plain[program]}' for program, expected in PROGRAMS.items()
             if expected not in (ANY, plain[program])]
    ports = [f'--port={port}' for port in (SERVICE, DEAD_SERVICE, OWN_SERVICE)]
    for network in 'lab', 'routes':
        results = collect_results('sever', 'with', '--network', network, *ports, '--')
        wrong += [f'{network}: {program} gave {result}, not {plain[program]}'
                  for program, result in results.items()
                  if result != plain[program] and (network, program) != ('routes', ONLY_IN_A_LAB)]
    assert not wrong, '\n'.join(wrong)


@also_as_nobody
def test_the_command_cannot_tell_the_difference():
    user = ['--map-current-user', '--keep-caps'] if os.getuid() else []
    setup = (f'ip link add e0 type veth peer name e1; ip address add {MACHINE}/24 dev e0\n'
             'for device in lo e0 e1; do ip link set $device up; done\n'
             'exec setpriv --inh-caps=-all --ambient-caps=-all "$@"')
    subprocess.run(['unshare', *user, '--net', 'sh', '-ec', setup, 'sh',
                    sys.executable, __file__, 'compare'], check=True)


globals()[sys.argv[1]]()
