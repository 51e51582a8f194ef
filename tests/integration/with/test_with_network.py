"""Tests how `sever with` decides for each connection.

Each case runs in a network namespace of its own, which stands for the host. Its command executes
the statements that the case sends, with this file's functions.
"""

import contextlib
import errno
import http.client
import os
import resource
import select
import socket
import subprocess
import sys
import tempfile
import threading
import time

import namespaces
from harness import also_as_nobody, skip, wait_until

REQUIRES = ['namespaces']
TIMEOUT_S = 30
MACHINE = '192.0.2.1'
REMOTE = '203.0.113.0/24'  # The host accepts these addresses, but no device has them.


def shell(line):
    return subprocess.check_output(line, shell=True, text=True).strip()


def call_api(method, path):
    connection = http.client.HTTPConnection(os.environ['SEVER_URL'].removeprefix('http://'))
    connection.request(method, '/v1/' + path,
                       headers={'Authorization': 'Bearer ' + os.environ['SEVER_TOKEN']})
    return connection.getresponse()


def in_background(function, *arguments):
    def run():
        with contextlib.suppress(OSError):
            function(*arguments)
    threading.Thread(target=run, daemon=True).start()


def serve(port, host=''):
    """Starts an echo server for TCP and UDP, and returns its listener."""
    def echo_stream(connection):
        with connection:
            while data := connection.recv(65536):
                connection.sendall(data)

    def accept_all():
        while True:
            in_background(echo_stream, listener.accept()[0])

    def echo_datagrams():
        while True:
            udp.sendto(*udp.recvfrom(65536))

    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind((host, port))
    listener = socket.create_server((host, port))
    in_background(accept_all)
    in_background(echo_datagrams)
    return listener


def dial(port, host='127.0.0.1', udp=False):
    connection = socket.socket(type=socket.SOCK_DGRAM if udp else socket.SOCK_STREAM)
    connection.connect((host, port))
    return connection


def echo(connection, data=b'x'):
    """Returns the time that one exchange takes."""
    start = time.monotonic()
    connection.send(data)
    assert connection.recv(65536) == data
    return time.monotonic() - start


def failure(function, *arguments):
    """Returns the name of the function's error number, or None if it succeeds."""
    try:
        function(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def keep_alive(connection, probes):
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, probes)


@contextlib.contextmanager
def sever_with(options, message='', network='lab'):
    """Yields a function that executes statements in the command, which must end with status 0."""
    def inside(*statements):
        for statement in statements:
            print(statement, file=process.stdin, flush=True)
            assert process.stdout.readline() == 'done\n', f'{statement}: {process.stderr.read()}'

    with subprocess.Popen(
            ['setpriv', '--inh-caps=-all', '--ambient-caps=-all', 'sever', 'with', '--network',
             network, *options.split(), '--', sys.executable, __file__], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        inside('pass')
        yield inside
        output = process.communicate(timeout=TIMEOUT_S)[1]
    assert process.returncode == 0 and message in output, output


def setup_function():
    socket.setdefaulttimeout(TIMEOUT_S)
    namespaces.enter_network_and_mounts()
    shell(f'ip link add lan type veth && ip link set lan up && '
          f'ip address add {MACHINE}/24 dev lan && ip route add local {REMOTE} dev lo')


@also_as_nobody
def test_later_ports_and_addresses_of_the_host_work():
    with sever_with('--port 7000') as inside:
        for port in 7000, 7001:
            inside(f'assert failure(dial, {port}) == "ECONNREFUSED"',
                   f'udp = dial({port}, udp=True); assert failure(echo, udp) == "ECONNREFUSED"')
            serve(port)
            inside(f'echo(dial({port})); echo(dial({port}, "203.0.113.1")); echo(udp)')
        shell('ip address add 192.0.2.2/32 dev lo')
        inside('echo(dial(7000, "192.0.2.2")); serve(7002, "192.0.2.2")',
               'assert failure(dial, 7003, "203.0.113.1") == "ECONNREFUSED"')


@also_as_nobody
def test_a_service_gets_its_faults_however_it_is_reached():
    serve(7000)
    with sever_with('--port 7000 --port 7000/udp --port 7001 --port 7001/udp '
                    '--port 80:localhost:7000 --delay 20ms') as inside:
        inside('serve(7001)', 'assert echo(dial(80)) >= 0.04')
        for port in 7000, 7001:
            for host in '127.0.0.1', '127.0.1.1', MACHINE:
                inside(f'assert echo(dial({port}, "{host}")) >= 0.04')
            inside(f'assert echo(dial({port}, udp=True), bytes(20000)) >= 0.04')


def test_an_upstream_keeps_its_faults_when_its_address_changes():
    serve(7000)
    with tempfile.NamedTemporaryFile('w') as hosts:
        shell(f'mount --bind {hosts.name} /etc/hosts; echo 203.0.113.1 db.test >{hosts.name}')
        with sever_with('--port 5432:db.test:7000 --delay 20ms') as inside:
            inside('assert echo(dial(7000, "db.test")) >= 0.04')
            shell(f'echo 203.0.113.2 db.test >{hosts.name}')
            for destination in '7000, "db.test"', '7000, "203.0.113.1"', '5432':
                inside(f'assert echo(dial({destination})) >= 0.04')
            inside('shell("severctl isolate app"); echo(dial(7000, "203.0.113.3"))')


@also_as_nobody
def test_the_host_reaches_the_commands_servers():
    serve(7002)
    with sever_with('--port 9', 'warning: the command listens on 0.0.0.0:7002,') as inside:
        inside('serve(7002); private = serve(7000, "127.0.0.1"); serve(7001)')
        wait_until(lambda: not any(failure(dial, port) for port in (7000, 7001)))
        echo(dial(7000))
        echo(dial(7001, MACHINE))
        wait_until(lambda: not failure(echo, dial(7001, MACHINE, udp=True)))
        clients = [dial(7001, MACHINE, udp=True) for _ in range(300)]  # This exceeds the limit.
        for client in clients + clients[:1]:
            echo(client)
        assert failure(dial, 7000, MACHINE) == 'ECONNREFUSED'
        inside('api = int(os.environ["SEVER_URL"].split(":")[2])',
               'assert failure(dial, api, MACHINE) == "ECONNREFUSED"')
        inside('private.shutdown(socket.SHUT_RD); assert failure(dial, 7000) == "ECONNREFUSED"')
        assert failure(dial, 7000) == 'ECONNREFUSED'


@also_as_nobody
def test_the_command_adds_and_disables_services():
    serve(7000), serve(7001)
    with sever_with('--port db --delay db,20ms') as inside:
        inside('assert shell("sever with --add db=7000") == "7000"',
               'db = dial(7000); assert echo(db) >= 0.04',
               'assert "already belongs" in shell("! sever with --add twin=7000 2>&1")',
               'udp = dial(7001, udp=True); echo(udp)',
               'shell("sever with --add stats=7001/udp && severctl delay app stats 20ms")',
               'assert echo(udp) >= 0.04',
               'shell("severctl routes disable db"); assert failure(db.recv, 1) == "ECONNRESET"',
               'assert failure(dial, 7000) == "ECONNREFUSED"',
               'shell("severctl routes enable db"); echo(dial(7000))')


def test_all_covers_every_destination_except_the_api():
    serve(7000)
    with sever_with('--all --delay 20ms') as inside:
        for destination in '7000', '7000, "203.0.113.1"', '7000, udp=True':
            inside(f'assert echo(dial({destination})) >= 0.04')
        inside('assert failure(dial, 7001, "203.0.113.1") == "ECONNREFUSED"',
               'shell("severctl isolate app && severctl heal")')


def test_two_hosts_share_a_port():
    serve(7000)
    with sever_with('--port pay=7000:203.0.113.1:7000 --port mail=7000:203.0.113.2:7000 '
                    '--reject pay,100%') as inside:
        inside('assert failure(dial, 7000, "203.0.113.1") == failure(dial, 7000) == "ECONNREFUSED"',
               'echo(dial(7000, "203.0.113.2"))')


def test_a_silent_connection_fails_its_keep_alives_and_is_then_reset():
    listener = socket.create_server(('', 7000))
    for network in 'lab', 'routes':
        with sever_with('--port db=7000', network=network) as inside:
            inside('port = int(os.environ["SEVER_PORT_DB"]); idle, busy = dial(port), dial(port)',
                   'idle.send(b"x"); busy.send(b"x")')
            peers = [listener.accept()[0] for _ in range(2)]
            assert [peer.recv(1) for peer in peers] == [b'x'] * 2
            inside('shell("severctl reset app db 1h silent")', 'busy.send(b"y")',
                   'keep_alive(idle, 1); assert failure(idle.recv, 1) == "ETIMEDOUT"',
                   'shell("severctl faults clear"); assert failure(busy.recv, 1) == "ECONNRESET"')
            assert failure(peers[1].recv, 1) == 'ECONNRESET'


def test_a_sweep_leaves_the_fallback_of_an_attempt_unanswered():
    if '::1' not in shell('ip address show lo'):
        skip('this machine has no IPv6')
    client = """import socket
for host, timeout in ('::1', 0.25), ('127.0.0.1', 1):
    try:
        exit(socket.create_connection((host, 7000), timeout).sendall(b'x'))
    except TimeoutError:
        pass
exit('no answer')"""
    with socket.create_server(('', 7000), family=socket.AF_INET6, dualstack_ipv6=True):
        assert 'status 1: no answer' in subprocess.check_output(
            [*'sever with --port 7000 --sweep --faults unanswered --'.split(), sys.executable, '-c',
             client], text=True)


def test_a_rejection_costs_one_request_of_a_client_with_two_addresses():
    if '::1' not in shell('ip address show lo'):
        skip('this machine has no IPv6')
    with socket.create_server(('', 7000), family=socket.AF_INET6, dualstack_ipv6=True):
        for hosts in ('127.0.0.1', '::1'), ('::1', '127.0.0.1'):
            attempts = f'[failure(socket.create_connection, (host, 7000)) for host in {hosts}]'
            with sever_with('--port db=7000 --reject first=1') as inside:
                inside(f'assert {attempts} == ["ECONNREFUSED"] * 2',
                       f'assert {attempts} == [None] * 2')


@also_as_nobody
def test_a_reset_costs_one_request_and_ends_idle_connections():
    listener = socket.create_server(('', 7000))
    with sever_with('--port db=7000 --reset first=1') as inside:
        inside('first = dial(7000); assert failure(echo, first) == "ECONNRESET"',
               'idle = dial(7000); idle.send(b"x")')
        listener.accept()
        idle = listener.accept()[0]
        assert idle.recv(1) == b'x'
        inside('shell("severctl reset app db"); assert failure(idle.recv, 1) == "ECONNRESET"')
        assert failure(idle.recv, 1) == 'ECONNRESET'


@also_as_nobody
def test_the_server_sees_a_cut():
    listener = socket.create_server(('', 7000))
    with sever_with('--port db=7000') as inside:
        inside('session = dial(7000); shell("severctl cut app db")',
               'late = socket.socket(); late.setblocking(False); late.connect_ex(("", 7000))')
        session = listener.accept()[0]
        keep_alive(session, 1)
        assert failure(session.recv, 1) == 'ETIMEDOUT'
        listener.setblocking(False)
        assert failure(listener.accept) == 'EAGAIN'
        inside('shell("severctl heal"); assert failure(echo, session) == "ECONNRESET"')


def test_the_servers_keep_alives_prevent_an_idle_timeout():
    keep_alive(serve(7000), 9)
    serve(7001)
    with sever_with('--port 7000 --port 7001 --idle-timeout 2500ms,reset') as inside:
        inside('kept = dial(7000); time.sleep(0.5); silent = dial(7001)',
               'assert failure(silent.recv, 1) == "ECONNRESET"; echo(kept)')


@also_as_nobody
def test_an_open_connection_meets_later_faults_and_captures():
    """The kernel forwards a healthy link, and must stop before severd needs its packets."""
    serve(7000)
    with sever_with('--port db=7000') as inside:
        inside('db = dial(7000)')
        for _ in range(2):
            inside('echo(db); shell("severctl delay app db 20ms"); assert echo(db) >= 0.04',
                   'call_api("DELETE", "faults")')
        inside('capture = call_api("GET", "capture"); echo(db, b"needle"); seen = b""',
               'while b"needle" not in seen: seen += capture.read1()')


def test_a_disabled_routes_socket_name_receives_no_connections():
    """Any process may bind the name while the end of a handshake is still on its way."""
    listener = socket.create_server(('', 7000))
    with sever_with('--port db=7000 --delay app->db,300ms') as inside:
        name = shell('grep -Eo "sever-.{32}$" /proc/net/unix')
        inside('db = dial(7000); shell("severctl routes disable db")')
        successor = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        successor.bind('\0' + name)
        server = listener.accept()[0]
        assert select.select([server, successor], [], [], TIMEOUT_S)[0] == [server]


def connect_once(port):
    """Connects, and returns the error number and whether the SYN had to be retransmitted."""
    def count_retransmissions():
        with open('/proc/net/snmp') as counters:
            return dict(zip(*(row.split() for row in counters if row[:4] == 'Tcp:')))['RetransSegs']

    before = count_retransmissions()
    return failure(dial, port), count_retransmissions() != before


def test_routes_reply_to_the_first_syn():
    """Only root may open the raw socket that sends a refusal."""
    if os.getuid() != 0:
        skip('this needs root')
    serve(7000)
    with sever_with('--port db=7000 --port own=7001 --reject db', network='routes') as inside:
        inside('db, own = (int(os.environ[f"SEVER_PORT_{port}"]) for port in (7000, 7001))',
               'assert connect_once(db) == connect_once(own) == ("ECONNREFUSED", False)',
               'serve(7001); assert connect_once(own) == (None, False)')


def test_a_route_reports_a_closed_udp_port():
    """Only root may send ICMP errors."""
    if os.getuid() != 0:
        skip('this needs root')
    with sever_with('--port stats=7000/udp', network='routes') as inside:
        inside('udp = dial(int(os.environ["SEVER_PORT_STATS"]), udp=True)',
               'assert failure(echo, udp) == "ECONNREFUSED"', 'serve(7000); echo(udp)')


@also_as_nobody
def test_the_server_sees_a_cut_on_a_route():
    listener = socket.create_server(('', 7000))
    with sever_with('--port db=7000', network='routes') as inside:
        inside('session = dial(int(os.environ["SEVER_PORT_DB"])); session.send(b"x")')
        session = listener.accept()[0]
        assert session.recv(1) == b'x'
        inside('shell("severctl cut app db")')
        keep_alive(session, 1)
        assert failure(session.recv, 1) == 'ETIMEDOUT'
        inside('shell("severctl heal"); assert failure(echo, session) == "ECONNRESET"')


def test_a_route_reaches_a_server_whose_port_is_translated():
    os.environ['PATH'] += ':/usr/sbin:/sbin'  # An ordinary user's PATH does not include nft.
    serve(7001)
    shell('nft "table ip t { chain c { type nat hook output priority -100; '
          'tcp dport 7000 redirect to 7001; }; }"')
    with sever_with('--port db=7000', network='routes') as inside:
        inside('for _ in range(2): echo(dial(int(os.environ["SEVER_PORT_DB"])))')


def count_bytes_sent_to_the_api():
    port = os.environ['SEVER_URL'].split(':')[2]
    words = shell(f'ss -Hti dport = :{port}').split()
    return sum(int(word.split(':')[1]) for word in words if word.startswith('bytes_acked:'))


def test_traffic_needs_no_requests_but_changes_apply_at_once():
    listener = socket.create_server(('', 7001))
    serve(7000)
    with sever_with('--port db=7000 --port stats=7000/udp') as inside:
        inside('dial(7001).send(os.environ["SEVER_URL"].encode()); udp = dial(7000, udp=True)')
        os.environ['SEVER_URL'] = listener.accept()[0].recv(99).decode()
        before = count_bytes_sent_to_the_api()
        inside('for _ in range(200): echo(dial(7000)); echo(udp)')
        # A request has over 100 bytes, and Sever sends one each second.
        assert before and count_bytes_sent_to_the_api() - before < 200 * 100
        for name, connection in ('db', 'dial(7000)'), ('stats', 'udp'):
            inside(f'shell("severctl routes disable {name}"); '
                   f'assert failure(lambda: echo({connection})) == "ECONNREFUSED"',
                   f'shell("severctl routes enable {name}"); echo({connection})')


def test_the_limit_on_connections_is_named():
    listener = socket.create_server(('', 7000), backlog=99)
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
    with listener, sever_with('--port 7000', "Sever's limit of 64 open connections") as inside:
        inside('held = [dial(7000) for _ in range(65)]',
               'wait_until(lambda: b"limit_reached" in call_api("GET", "status").read())')


def test_a_reply_to_a_connected_udp_socket_proves_a_fault():
    serve(7000)
    with sever_with('--port db=7000/udp --delay db->app,1ms', 'took effect') as inside:
        inside('echo(dial(7000, udp=True))')


def test_the_last_data_arrives_after_the_command_has_ended():
    listener = socket.create_server(('', 7000))
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(('', 7000))
    with sever_with('--port 7000 --port 7000/udp --delay 50ms') as inside:
        inside('dial(7000).send(b"stream"); dial(7000, udp=True).send(b"datagram")')
    assert listener.accept()[0].recv(9) == b'stream' and udp.recv(9) == b'datagram'


if __name__ == '__main__':
    socket.setdefaulttimeout(TIMEOUT_S)
    for line in sys.stdin:
        exec(line)
        print('done', flush=True)
