"""Without a fault, the network of a cluster on localhost works as the host's does."""
import resource
import socket
import subprocess
from pathlib import Path

from harness import also_as_nobody, sever, skip, wait_until
from localhost import THREE, ask, ctl, prepare, reaches, screen, wrap

REQUIRES = ['namespaces']
ECHO = '''import resource, select, socket
resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
poller, sockets = select.epoll(), {}
def watch(new):
    sockets[new.fileno()] = new
    poller.register(new, select.EPOLLIN)
    return new
listener = watch(socket.create_server(('127.0.0.1', 11000)))
while True:
    ready = sockets[poller.poll(maxevents=1)[0][0]]
    if ready is listener:
        watch(listener.accept()[0])
    elif request := ready.recv(99):
        if request == b'close':
            listener.close()
        if request == b'listen':
            listener = watch(socket.create_server(('127.0.0.1', 11000)))
        ready.send(request)
    else:
        ready.close()
'''


def setup_function():
    prepare()
    Path('echo.py').write_text(ECHO)


def limit_files(soft, hard):
    return lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def echo(connection, request=b'hello'):
    connection.send(request)
    assert connection.recv(99) == request
    return connection


def connect():
    """The server's port is among the relay's spare source ports."""
    return socket.create_connection(('127.0.0.1', 11000), 60)


def test_ten_thousand_connections_outlive_their_listener():
    hard = 10240
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < hard:
        skip('the hard limit of open files is too low')
    limit_files(hard, hard)()
    with wrap(script='python3 echo.py', preexec_fn=limit_files(1024, hard)):
        pool = [echo(connect()) for _ in range(10000)]
        echo(pool[0], b'close')
        listening = f':{11000:04X} 00000000:0000 0A'
        wait_until(lambda: listening not in Path('/proc/net/tcp').read_text())
        echo(pool[-1], b'listen')
        for connection in pool[::50] + [connect()]:
            echo(connection)
        assert 'its limit' not in screen()


def test_a_full_relay_is_reported_and_accepts_again():
    with wrap(script='python3 echo.py', preexec_fn=limit_files(400, 400)):
        pool = [echo(connect()) for _ in range(300)]
        waiting = connect()
        wait_until(lambda: 'its limit of 300 connections' in screen())
        pool[0].close()
        echo(waiting)


def test_the_limits_of_udp_sessions_and_published_ports_are_reported():
    with wrap(script='python3 member.py 7001'):
        for port in range(20000, 22100):
            with socket.socket(type=socket.SOCK_DGRAM) as client:
                client.bind(('127.0.0.1', port))
                client.sendto(b'x', ('127.0.0.1', 7001))
                if port < 22048:
                    client.settimeout(60)
                    assert client.recv(9) == b'7001'
        wait_until(lambda: 'its limit of UDP sessions' in screen())
        ask(7001, 'globals().update(all=[socket.create_server(("", 8000 + i)) '
                  'for i in range(260)])')
        wait_until(lambda: 'its limit of 512 listening sockets' in screen())
        assert ask(7001)


def test_a_run_reports_a_full_outward_relay():
    Path('clients.py').write_text('''import member, socket
pool = [socket.create_connection(('127.0.0.1', 11000)) for _ in range(300)]
assert all(client.send(b'x') and client.recv(1) for client in pool)
member.serve(7001)''')
    Path('test.yaml').write_text('''name: many clients
duration: 1s
cluster: {network: localhost, launcher: python3 clients.py, nodes: {n1: 7001},
          allow: ["localhost:11000"]}
timeline: [{at: 100ms, pause: n1, for: 200ms}]
expect: [no node crashes]''')
    service = subprocess.Popen(['python3', 'echo.py'])
    try:
        wait_until(lambda: socket.socket().connect_ex(('127.0.0.1', 11000)) == 0)
        output = sever(0, 'run', 'test.yaml', '--out', '../out', preexec_fn=limit_files(400, 400))
        assert 'to the host has reached its limit of 300' in ' '.join(output.split())
    finally:
        service.kill()


def test_servers_beyond_the_limit_of_nodes_are_refused():
    Path('many.py').write_text('''import os, signal, socket
for port in range(7001, 7065):
    if os.fork() == 0:
        listener = socket.create_server(('127.0.0.1', port))
        break
signal.pause()''')
    output = sever(2, 'try', '--out', '../out', '--', 'python3', 'many.py')
    assert 'more servers than the limit of 63 nodes' in output


def test_testing_a_port_does_not_cut_off_the_hosts_service():
    Path('tester.py').write_text('''import member, socket
early = socket.create_connection(('127.0.0.1', 6000))
socket.create_server(('', 6000)).close()
early.send(b'GET /PORT HTTP/1.0\\r\\n\\r\\n')
assert early.recv(1) and member.reach(6000, timeout=30) == 6000
member.serve(7001)''')
    service = subprocess.Popen(['python3', 'member.py', '6000'])
    try:
        wait_until(lambda: ask(6000))
        with wrap(script='python3 tester.py'):
            assert reaches(7001, 6000) and 'ANOTHER PROGRAM' not in screen()
            service.kill()
            wait_until(lambda: ask(7001, 'reach(6000)') == 'refused')
    finally:
        service.kill()


@also_as_nobody
def test_multicast_broadcast_and_a_ttl_of_one_arrive():
    Path('hops.py').write_text('''from socket import *
here, beacon = inet_aton('127.0.0.1'), socket(type=SOCK_DGRAM)
beacon.setsockopt(SOL_SOCKET, SO_REUSEADDR, 1)
beacon.setsockopt(SOL_SOCKET, SO_BROADCAST, 1)
beacon.setsockopt(IPPROTO_IP, IP_ADD_MEMBERSHIP, inet_aton('239.1.2.3') + here)
beacon.setsockopt(IPPROTO_IP, IP_MULTICAST_IF, here)
beacon.bind(('', 7500))
beacon.settimeout(30)
def connect(host, timeout):
    with socket(AF_INET6) as client:
        client.setsockopt(IPPROTO_IP, IP_TTL, 1)
        client.setsockopt(IPPROTO_IPV6, IPV6_UNICAST_HOPS, 1)
        client.settimeout(timeout)
        return client.connect_ex((host, 7002)) == 0''')
    hops, ports = '__import__("hops")', (7001, 7002, 7003)
    with wrap('--nodes', '3', script=THREE):
        assert all(ask(port, hops) for port in ports)
        for group in '239.1.2.3', '127.255.255.255':
            ask(7001, f'{hops}.beacon.sendto(b"{group}", ("{group}", 7500))')
            assert [ask(port, f'{hops}.beacon.recv(99).decode()') for port in ports] == [group] * 3
        ctl('isolate n3')
        for host in '::1', '::ffff:127.0.0.1':
            assert ask(7001, f'{hops}.connect("{host}", 30)') == 'True'
            assert ask(7003, f'{hops}.connect("{host}", 0.4)') == 'False'
