#!/usr/bin/env python3
"""Compares a cluster on localhost with plain loopback. `make bench-localhost` runs it."""
import json
import os
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SERVER, CLIENT = ('127.0.0.1', 27001), ('127.0.0.1', 27002)
STREAM_BYTES, BLOCK_BYTES, SOCKETS, ROUNDS = 1 << 30, 1 << 18, 100000, 5
IDLE_SERVERS, IDLE_SETTLING_S, IDLE_S, IDLE_GOAL_PERCENT = 50, 10, 20, 3


def serve():
    listener, block = socket.create_server(SERVER), bytes(BLOCK_BYTES)
    while True:
        with listener.accept()[0] as peer:
            while request := peer.recv(1):
                for _ in range(STREAM_BYTES // BLOCK_BYTES if request == b's' else 1):
                    peer.sendall(block if request == b's' else request)


def median_us(action):
    times = []
    for _ in range(1000):
        began = time.perf_counter()
        action()
        times.append(time.perf_counter() - began)
    return statistics.median(times) * 1e6


def connect_and_ask():
    with socket.socket() as peer:
        peer.connect(SERVER)
        peer.send(b'x')
        peer.recv(1)


def measure():
    connection_us, buffer = median_us(connect_and_ask), bytearray(BLOCK_BYTES)
    with socket.create_connection(SERVER) as peer:
        round_trip_us = median_us(lambda: (peer.send(b'x'), peer.recv(1)))
        began, left = time.perf_counter(), STREAM_BYTES
        peer.send(b's')
        while left:
            left -= peer.recv_into(buffer)
    return connection_us, round_trip_us, STREAM_BYTES * 8e-9 / (time.perf_counter() - began)


def send_from_new_sockets():
    for _ in range(SOCKETS):
        with socket.socket(type=socket.SOCK_DGRAM) as sender:
            sender.sendto(b'x', SERVER)


def obey():
    listener = socket.create_server(CLIENT)
    while True:
        with listener.accept()[0] as peer:
            action = {b'm': measure, b'u': send_from_new_sockets}.get(peer.recv(1), list)
            peer.send(json.dumps(action()).encode())


def order(letter):
    with socket.create_connection(CLIENT) as peer:
        peer.send(letter)
        return json.load(peer.makefile())


def print_row(name):
    medians = map(statistics.median, zip(*(order(b'm') for _ in range(ROUNDS))))
    print('| {} | {:.0f} µs | {:.0f} µs | {:.1f} Gbit/s |'.format(name, *medians), flush=True)


def ctl(*words):
    return json.loads(subprocess.check_output(['severctl', '--json', *words]))


def own_cpu_s(pid):
    """Adds up the threads of Sever's own processes, at and below this one."""
    is_own, total = Path(f'/proc/{pid}/exe').resolve().name.startswith('sever'), 0
    for thread in Path(f'/proc/{pid}/task').iterdir():
        if is_own:
            total += int((thread / 'schedstat').read_text().split()[0]) / 1e9
        total += sum(map(own_cpu_s, (thread / 'children').read_text().split()))
    return total


def print_idle_cost(program):
    script = f'for n in $(seq {IDLE_SERVERS}); do "$0" "$1" wait $((27100 + n)) & done; wait'
    with subprocess.Popen(['sever', 'wrap', '--localhost', '--nodes', str(IDLE_SERVERS), '--json',
                           '--out', 'idle', '--', 'sh', '-c', script, sys.executable, program],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as wrap:
        try:
            assert len(json.loads(wrap.stdout.readline())['nodes']) == IDLE_SERVERS
            time.sleep(IDLE_SETTLING_S)
            before_s = own_cpu_s(wrap.pid)
            time.sleep(IDLE_S)
            percent = 100 * (own_cpu_s(wrap.pid) - before_s) / IDLE_S
            print(f'With {IDLE_SERVERS} idle servers, Sever uses {percent:.1f}% of a core. '
                  f'The goal is at most {IDLE_GOAL_PERCENT}%.')
        finally:
            wrap.terminate()


def main(program):
    print('| | connection with one request | round trip | one stream |\n|---|---|---|---|')
    plain = [subprocess.Popen([program, role]) for role in ('serve', 'obey')]
    while socket.socket().connect_ex(SERVER) or socket.socket().connect_ex(CLIENT):
        time.sleep(0.05)
    print_row('plain loopback')
    for process in plain:
        process.kill()
        process.wait()
    os.environ['SEVER_URL'] = 'unix:out/severd.sock'
    with subprocess.Popen(['sever', 'wrap', '--localhost', '--nodes', '2', '--json', '--out', 'out',
                           '--', 'sh', '-c', '"$0" serve & "$0" obey', program],
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as wrap:
        try:
            wrap.stdout.readline()
            print_row('`sever wrap --localhost`')
            ctl('isolate', 'n1')
            order(b'u')
            print(f'\nOf {SOCKETS} datagrams from n2 to n1, a partition dropped:',
                  {link['link']: sum(link['dropped'].values())
                   for link in ctl('links')['links'] if any(link['dropped'].values())})
        finally:
            wrap.terminate()


if sys.argv[1:] == ['serve']:
    datagrams = socket.socket(type=socket.SOCK_DGRAM)
    datagrams.bind(SERVER)
    serve()
elif sys.argv[1:] == ['obey']:
    obey()
elif sys.argv[1:2] == ['wait']:
    with socket.create_server(('127.0.0.1', int(sys.argv[2]))) as idle:
        while True:
            idle.accept()[0].close()
else:
    with tempfile.TemporaryDirectory() as directory:
        own_path = os.path.abspath(__file__)
        os.chdir(directory)
        if sys.argv[1:] != ['idle']:
            main(own_path)
        print_idle_cost(own_path)
