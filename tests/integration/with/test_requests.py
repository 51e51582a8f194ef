"""Tests faults that begin at a request, with real TCP, TLS and DTLS.

The cases start this file again as a client: test_requests.py CODE
"""

import contextlib
import json
import os
import socket
import socketserver
import ssl
import subprocess
import sys
import threading
import time
import urllib.request

from harness import sever

REQUIRES = ['namespaces', 'openssl']
TIMEOUT_S = 60
SCRIPT = os.path.abspath(__file__)
NETWORKS = 'lab', 'routes'
LINES = [b'login\n', b'insert\n', b'commit\n']
EXPERIMENT = """
name: a slow request
duration: 4s
cluster:
  nodes: 3
  command: [raftkv, --id, "{name}", --bind, "{address}", -p, "{port.client}",
            --peer-port, "{port.peer}", --peers, "{peers}", --data, "{dir}"]
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
workload: {kind: register, clients: 2, keys: 1, rate: 50, mix: {read: 1, write: 1}}
timeline:
  - {at: 0s, fault: {type: latency, link: n1<->n2, delay: 1ms, request: 1}}
expect: [linearizable]
"""


class Lines(socketserver.BaseRequestHandler):
    """Notes each line and echoes it. A plain server speaks first."""

    def handle(self):
        peer = self.request
        with contextlib.suppress(OSError):
            if self.server.tls:
                peer = self.server.tls.wrap_socket(peer, server_side=True)
            else:
                peer.sendall(b'hello\n')
            for line in peer.makefile('rb'):
                self.server.executed.append(line)
                with contextlib.suppress(OSError):
                    peer.sendall(line)


# ---- for the command -----------------------------------------------------------------------------

def address():
    return '127.0.0.1', int(os.environ['SEVER_PORT_DB'])


def connect(tls=False):
    peer = socket.create_connection(address(), TIMEOUT_S)
    if tls:
        context = ssl.create_default_context(cafile='cert.pem')
        return context.wrap_socket(peer, server_hostname='localhost')
    assert peer.recv(99) == b'hello\n'
    return peer


def talk(peer, lines=LINES):
    """Returns the replies that arrive before the connection ends."""
    replies = []
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        for line in lines:
            peer.sendall(line)
            replies.append(peer.recv(99))
    return [reply for reply in replies if reply]


def get(path):
    request = urllib.request.Request(
        os.environ['SEVER_URL'] + '/v1/' + path,
        headers={'Authorization': 'Bearer ' + os.environ['SEVER_TOKEN']})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        return json.load(response)


def severctl(words):
    subprocess.run(['severctl', *words.split()], check=True)


def stay_silent():
    peer = connect()
    assert talk(peer, LINES[:1]) == LINES[:1]
    peer.sendall(LINES[1])
    peer.shutdown(socket.SHUT_WR)
    while not any(fault['significant'] for fault in get('faults')['faults']):
        time.sleep(0.01)
    assert talk(connect()) == LINES
    peer.setblocking(False)
    with contextlib.suppress(BlockingIOError):
        sys.exit(f'the silent connection received {peer.recv(99)}')


def use_older_and_newer():
    older = connect()
    severctl('reset db->app request=2 connection=2')
    severctl('reset app->db request=3 once=true')
    pool = [older, connect(), connect(), connect()]
    assert [len(talk(peer)) for peer in pool] == [3, 2, 1, 3]


def use_warm_pool(fault, error):
    pool = [connect() for _ in range(3)]
    severctl(fault)
    pool[1].settimeout(0.5)
    try:
        pool[1].sendall(b'insert\n')
        sys.exit(f'the first request got {pool[1].recv(99)}')
    except error:
        assert [talk(peer) for peer in (pool[0], pool[2], connect())] == [LINES] * 3


def record():
    older = connect()
    severctl('faults add record app<->db --name plain')
    severctl('faults add record db->app preview=7B --name shown')
    talk(older)
    peer = connect()
    talk(peer, [b'get 1\n', b'get 22\n', b'\xffput 1234\n'])
    plain, shown = (get(f'faults/{name}/requests')['requests'] for name in ('plain', 'shown'))
    keys = 'connection', 'request', 'at_byte', 'bytes', 'reply_bytes'
    assert [[row[key] for key in keys] for row in plain] == [
        [1, 0, 0, 0, 6], [1, 1, 1, 6, 6], [1, 2, 7, 7, 7], [1, 3, 14, 10, 10]], plain
    assert plain[1]['fingerprint'] == plain[2]['fingerprint'] != plain[3]['fingerprint']
    assert not any('preview' in row for row in plain)
    assert [row['preview'] for row in shown[1:]] == ['get 1.', 'get 22.', '.put 12'], shown
    assert bytes.fromhex(shown[3]['preview_hex']) == b'\xffput 12'
    assert not any('preview_hex' in row for row in plain)
    assert not any('closed' in row for row in plain)
    peer.close()
    deadline = time.monotonic() + TIMEOUT_S
    while not get('faults/plain/requests')['requests'][-1].get('closed'):
        assert time.monotonic() < deadline


def lose_the_commits_reply():
    severctl('faults add record app->db --name seen')
    peer = connect(tls=True)
    assert peer.version() == 'TLSv1.3' and talk(peer) == LINES
    commit = get('faults/seen/requests')['requests'][-1]
    severctl(f'reset db->app at_byte={commit["at_byte"]}')
    for _ in range(5):
        assert talk(connect(tls=True)) == LINES[:2]


def shake_hands_over_dtls():
    output = subprocess.run(['openssl', 's_client', '-dtls', '-connect', '%s:%d' % address(),
                             '-CAfile', 'cert.pem', '-brief'], input=b'', capture_output=True,
                            timeout=TIMEOUT_S).stderr
    assert b'CONNECTION ESTABLISHED' in output, output
    assert sum(fault['touched'] for fault in get('faults')['faults']) == 1


# ---- for the cases -------------------------------------------------------------------------------

def run_client(options, code, status=0):
    sever(status, 'with', *options.split(), '--', sys.executable, SCRIPT, code, timeout=TIMEOUT_S)


def run(options, code, status=0, tls=None):
    """Returns the lines that the server has executed."""
    with socketserver.ThreadingTCPServer(('127.0.0.1', 0), Lines) as server:
        server.executed, server.tls = [], tls
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        run_client(f'--port db={server.server_address[1]} {options}', code, status)
        server.shutdown()
    return server.executed


def make_certificate():
    subprocess.run('openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj '
                   '/CN=localhost -keyout key.pem -out cert.pem'.split(), check=True,
                   capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain('cert.pem', 'key.pem')
    return context


def test_a_request_or_its_reply_is_lost():
    code = 'assert talk(connect()) == LINES[:1]'
    assert run('--network routes --reset app->db,request=2', code) == LINES[:1]
    assert run('--reset db->app,request=2', code) == LINES[:2]


def test_half_of_a_reply_arrives():
    run('--limit db->app,3B,request=2', 'assert talk(connect()) == [LINES[0], b"ins"]')


def test_one_connection_goes_silent():
    assert run('--timeout db,0,at_byte=7,once=true', 'stay_silent()') == LINES[:1] + LINES


def test_a_byte_splits_pipelined_requests():
    code = 'peer = connect(); talk(peer, [b"".join(LINES)])'
    assert run('--reset app->db,at_byte=14', code) == LINES[:2]


def test_only_the_chosen_new_connections_are_affected():
    run('', 'use_older_and_newer()')


def test_only_the_next_request_of_a_warm_pool_is_affected():
    for network in NETWORKS:
        executed = run(f'--network {network}',
                       'use_warm_pool("reset db->app once=true", ConnectionResetError)')
        assert executed == [b'insert\n'] + 3 * LINES
    assert run('', 'use_warm_pool("loss app<->db 100% once=true", TimeoutError)') == 3 * LINES


def test_a_request_that_never_comes_has_no_effect():
    run('--reset db,request=4', 'assert talk(connect()) == LINES', status=2)


def test_requests_are_listed():
    run('', 'record()')


def test_a_reply_is_lost_under_tls():
    assert run('', 'lose_the_commits_reply()', tls=make_certificate()) == 6 * LINES


def test_dtls_survives_one_lost_datagram():
    make_certificate()
    for network, link in zip(NETWORKS, ('app->db', 'db->app')):
        with subprocess.Popen('openssl s_server -dtls -accept 127.0.0.1:0 -cert cert.pem -key '
                              'key.pem'.split(), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as server:
            try:
                port = int(next(line for line in server.stdout if 'ACCEPT' in line).split(':')[1])
                run_client(f'--network {network} --port db={port}/udp --loss {link},100%,request=2',
                           'shake_hands_over_dtls()')
            finally:
                server.kill()


def test_the_simulator_refuses_a_request():
    with open('point.yaml', 'w') as file:
        file.write(EXPERIMENT)
    result = subprocess.run(['sever', 'sim', 'point.yaml'], capture_output=True, text=True)
    assert result.returncode == 2 and 'requests apart' in result.stderr, result


if __name__ == '__main__':
    exec(sys.argv[1])
