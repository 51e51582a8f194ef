"""Wraps a cluster on localhost for a test, which gets a network of its own for the fixed ports."""
import contextlib
import ctypes
import fcntl
import json
import os
import signal
import socket
import struct
import subprocess
import urllib.parse
import urllib.request
from pathlib import Path

MEMBER = (Path(__file__).parents[1] / 'localhost/member.py').read_text()
THREE = 'for port in 7003 7002 7001; do python3 member.py $port & done; wait'


def prepare():
    new_user, new_network, set_dumpable, set_flags = 0x10000000, 0x40000000, 4, 0x8914
    libc, user, group = ctypes.CDLL(None), os.geteuid(), os.getegid()
    libc.prctl(set_dumpable, 1, 0, 0, 0)
    assert libc.unshare(new_network | (new_user if user else 0)) == 0
    if user:  # In a user namespace, the ID of nobody would stand for every unknown user.
        Path('/proc/self/setgroups').write_text('deny')
        Path('/proc/self/uid_map').write_text(f'1000 {user} 1')
        Path('/proc/self/gid_map').write_text(f'1000 {group} 1')
    with socket.socket() as control:
        fcntl.ioctl(control, set_flags, struct.pack('16sH22x', b'lo', 1))
    os.mkdir('project')
    os.chdir('project')
    Path('member.py').write_text(MEMBER)
    os.environ.update(SEVER_URL=f'unix:{Path.cwd().parent}/out/severd.sock', no_proxy='*',
                      XDG_CACHE_HOME=f'{Path.cwd().parent}/cache')


@contextlib.contextmanager
def wrap(*words, script=None, status=0, **options):
    """Yields the process, whose `nodes` map each name to its published ports."""
    if script:
        Path('start.sh').write_text(script)
        words = (*words, '--localhost', '--', 'sh', 'start.sh')
    with open('../screen', 'w') as errors:
        process = subprocess.Popen(['sever', 'wrap', '--json', '--out', '../out', *words],
                                   stdout=subprocess.PIPE, stderr=errors, text=True, **options)
    try:
        nodes = json.loads(process.stdout.readline())['nodes']
        process.addresses = {node['name']: node['address'] for node in nodes}
        process.nodes = {node['name']: [int(port) for port in node['published']]
                         for node in nodes}
        yield process
    finally:
        process.send_signal(signal.SIGTERM)
        process.communicate(timeout=120)
        print(screen())
    assert process.returncode == status


def screen():
    return Path('../screen').read_text()


def ctl(line, status=0):
    done = subprocess.run(['severctl', *line.split()], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=120)
    assert done.returncode == status, done.stdout
    return done.stdout


def ask(port, expression='PORT', host='127.0.0.1'):
    """Returns what the member makes of the expression, or None if it cannot be reached."""
    try:
        with urllib.request.urlopen(f'http://{host}:{port}/{urllib.parse.quote(expression)}',
                                    timeout=100) as response:
            return response.read().decode()
    except OSError:
        return None


def reaches(source, target, options=''):
    return ask(source, f'reach({target}, timeout=30, {options})') == str(target)


def is_cut(source, target, options=''):
    return ask(source, f'reach({target}, timeout=0.4, {options})') == 'silent'


def add_address(address):
    """Gives the test's own network an address that is not a loopback address."""
    set_address = 0x8916
    with socket.socket() as control:
        fcntl.ioctl(control, set_address,
                    struct.pack('16sH2x4s16x', b'lo:1', socket.AF_INET, socket.inet_aton(address)))
