"""Tests when a check counts for `serves again` in an experiment that has no other request."""
import json
from pathlib import Path

import pytest

from harness import FAIL, PASS, UNKNOWN, also_as_nobody, sever

REQUIRES = ['namespaces']
SERVER = """import os, select, signal, socket, sys
fate = sys.argv[2] if os.path.exists('started') else 'serves'
open('restarted' if os.path.exists('started') else 'started', 'w').close()
if fate != 'closes':
    tcp, udp = socket.create_server((sys.argv[1], 8000)), socket.socket(type=socket.SOCK_DGRAM)
    udp.bind((sys.argv[1], 8000))
while fate == 'serves':
    if tcp in select.select([tcp, udp], [], [])[0]:
        with tcp.accept()[0] as client:
            client.send(client.recv(99))
    else:
        udp.sendto(*udp.recvfrom(9))
signal.pause()
"""
both_networks = pytest.mark.parametrize('network', ['lab', 'routes'])


def ask(node: str, protocol: str = 'tcp', then: str = 'head -c 1 <&3') -> str:
    return f'exec 3<>/dev/{protocol}/{{address.{node}}}/8000; echo >&3; {then}; '


def run(status: int, script: str, network: str = 'lab', fate: str = 'serves',
        at: str = 'end') -> str:
    """Restarts n2, which then has this fate. The check runs in that node."""
    Path('server.py').write_text(SERVER)
    steps = [{'at': '500ms', 'kill': 'n2', 'for': '100ms'},
             {'at': at, 'check': {'node': 'n2', 'command': ['bash', '-ec', script], 'retry': '5s'}}]
    Path('e.yaml').write_text(json.dumps({
        'name': 'e', 'duration': '1500ms', 'expect': ['serves again'], 'audit': {'within': '5s'},
        'cluster': {'nodes': 2, 'network': network, 'ports': {'echo': 8000},
                    'command': ['python3', '{experiment_dir}/server.py', '{address}', fate]},
        'timeline': steps[::-1] if at == '0s' else steps}))
    return sever(status, 'run e.yaml')


@both_networks
def test_a_check_counts_for_the_nodes_that_respond(network: str) -> None:
    assert 'n1,n2 responded to a check' in run(PASS, ask('n1') + ask('n2'), network)
    assert 'no check got a response from n1' in run(PASS, ask('n2'), network, at='1s')


@also_as_nobody
def test_a_datagram_is_a_response() -> None:
    assert 'n2 responded to a check' in run(PASS, ask('n2', 'udp'))


@both_networks
def test_a_connection_to_a_server_that_hangs_does_not_count(network: str) -> None:
    script = ask('n1') + ask('n2', then='true')
    assert 'no check got a response from n2' in run(UNKNOWN, script, network, 'hangs')


@both_networks
def test_a_check_without_a_request_does_not_count(network: str) -> None:
    assert 'no check got a response' in run(UNKNOWN, 'sleep 0.3', network)


def test_a_check_before_the_fault_does_not_count() -> None:
    assert 'no check got a response' in run(UNKNOWN, ask('n2'), at='0s')


def test_a_failed_check_does_not_count() -> None:
    output = run(FAIL, ask('n2') + 'test ! -e restarted')
    assert 'a failed check does not show' in output and 'no check got a response' not in output


def test_a_check_overrides_no_failure() -> None:
    run(FAIL, ask('n1'), fate='closes')


def test_an_http_error_does_not_count() -> None:
    script = ask('n1') + ask('n2').replace('echo', 'echo HTTP/1.1 503')
    assert 'no check got a response from n2' in run(UNKNOWN, script)
