"""Small socket programs run plainly, in a lab and on routes,
and must give the same results. The host is a private network namespace.
"""

import contextlib
import errno
import itertools
import json
import os
import socket
import struct
import subprocess
import sys
import threading

from harness import also_as_nobody

REQUIRES = ['namespaces']
TIMEOUT_S = 20
MACHINE = '192.0.2.1'  # the address of the host's network device
SERVICE, DEAD_SERVICE, OWN_SERVICE, RESTARTED, OTHER, CLOSED = range(7001, 7007)
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
# The kernel may choose a port that a server has on another address or in the other namespace, and
# that server would then respond where a refusal is expected. So each port is used only once.
HOST_PORTS = itertools.count(7100)
CHOSEN_PORTS = set()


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


def serve(host, port=0, kind=TCP, device=b''):
    """Starts an echo server, and returns its port."""
    server = open_socket(host, kind)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    if device:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, device)
    server.bind((host, port))
    bound = server.getsockname()[1]
    if not port and bound in CHOSEN_PORTS:
        server.close()
        return serve(host, port, kind, device)
    CHOSEN_PORTS.add(bound)
    if kind == TCP:
        server.listen()
    background(serve_forever, server)
    return bound


def serve_on_host(host):
    return on_host(f'serve({host!r}, next(HOST_PORTS))')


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


def connects(port):
    with socket.socket() as connection:
        return connection.connect_ex(('127.0.0.1', port)) == 0


def restart(port):
    """Returns whether a client can connect while a server runs and after it has stopped. The server
    must see no other connection. On routes, the first client after a stop may still connect."""
    with socket.create_server(('127.0.0.1', port)) as server:
        client = connect('127.0.0.1', named(port))
        client.send(b'x')
        results = [server.accept()[0].recv(1) == b'x']
    with contextlib.suppress(ConnectionError):
        connect('127.0.0.1', named(port)).recv(1)
    return results + [connects(named(port))]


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
REFUSAL = 'bool(connect("127.0.0.1", named(DEAD_SERVICE)))'
# A route needs a raw socket to choose the error. These are an ordinary user's results on routes.
ONLY_IN_A_LAB = {REFUSAL: 'ECONNRESET'} if os.getuid() else {}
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
    'exchange("127.0.0.1", serve_on_host("127.0.0.1"))': True,
    'exchange(MACHINE, serve_on_host("127.0.0.1"))': 'ECONNREFUSED',
    'serve("::1") and exchange("::1", serve_on_host("::1"))': ANY,
    'bool(connect("127.0.0.1", CLOSED))': 'ECONNREFUSED',
    'bool(connect(MACHINE, CLOSED))': 'ECONNREFUSED',
    REFUSAL: 'ECONNREFUSED',
    'any(connects(named(DEAD_SERVICE)) for _ in range(5))': False,
    '[restart(RESTARTED) for _ in range(3)]': [[True, False]] * 3,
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
    'exchange("127.0.0.1", serve("0.0.0.0", 0, TCP, b"lo"))': True,
    'on_host("exchange(\'127.0.0.1\', %d)" % serve("0.0.0.0", 0, TCP, b"lo"))': True,
    'on_host("connect(MACHINE, %d).close()" % serve("0.0.0.0", 0, TCP, b"lo"))': 'ECONNREFUSED',
    'on_host("datagram(MACHINE, %d)" % serve("0.0.0.0", 0, UDP, b"lo"))': 'ECONNREFUSED',
    'on_host("exchange(MACHINE, %d)" % serve("0.0.0.0", 0, TCP, b"eth0"))': True,
    'on_host("connects(%d)" % serve("0.0.0.0", 0, TCP, b"eth0"))': False,
    'exchange(MACHINE, serve("0.0.0.0", 0, TCP, b"eth0"))': True,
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
    ports = [f'--port={port}' for port in (SERVICE, DEAD_SERVICE, OWN_SERVICE, RESTARTED)]
    for network in 'lab', 'routes':
        results = collect_results('sever', 'with', '--network', network, *ports, '--')
        right = plain | ONLY_IN_A_LAB if network == 'routes' else plain
        wrong += [f'{network}: {program} gave {result}, not {right[program]}'
                  for program, result in results.items() if result != right[program]]
    assert not wrong, '\n'.join(wrong)


@also_as_nobody
def test_the_command_cannot_tell_the_difference():
    user = ['--map-current-user', '--keep-caps'] if os.getuid() else []
    setup = (f'ip link add eth0 type veth peer name e1; ip address add {MACHINE}/24 dev eth0\n'
             'for device in lo eth0 e1; do ip link set $device up; done\n'
             'exec setpriv --inh-caps=-all --ambient-caps=-all "$@"')
    subprocess.run(['unshare', *user, '--net', 'sh', '-ec', setup, 'sh',
                    sys.executable, __file__, 'compare'], check=True)


if __name__ == '__main__':
    {'compare': compare, 'run_programs': run_programs}[sys.argv[1]]()
