"""witness.py PORT is a member that describes its surroundings, and records its last signal."""
import os
import signal
import socket
import stat
import sys
from pathlib import Path

import member


def read_proc(name):
    return Path('/proc/self', name).read_text().splitlines()


def describe_start():
    keys = 'Umask', 'SigBlk', 'Uid', 'Gid', 'Cpus_allowed'
    files = {fd: f'/proc/self/fd/{fd}' for fd in range(3, 256)}
    return {
        # Linux ignores the limit on locks, in which Sever keeps its tag.
        'limits': [line for line in read_proc('limits') if 'file locks' not in line],
        'status': [line for line in read_proc('status') if line.startswith(keys)],
        # The C library reserves two signals, which make ignores. They are not listed as valid.
        'ignored': [int(number) for number in sorted(signal.valid_signals())
                    if signal.getsignal(number) == signal.SIG_IGN],
        'priority': os.nice(0), 'directory': os.getcwd(), 'host': socket.gethostname(),
        'arguments': sys.argv, 'variable': os.environ.get('MODE'),
        'input': (os.isatty(0), stat.S_IFMT(os.fstat(0).st_mode)),
        'files': {fd: os.readlink(path) for fd, path in files.items() if os.path.exists(path)}}


def describe_connections(peer):
    with socket.create_connection(('127.0.0.1', peer)) as client:
        addresses = client.getsockname()[0], client.getpeername()
    return [addresses] + [member.reach(port, host, udp, timeout=30) for port in (peer, 7009)
                          for host in ('127.0.0.1', '::1') for udp in (False, True)]


def leave(number, _):
    Path(f'signal-{sys.argv[1]}').write_text(signal.Signals(number).name)
    os._exit(0)


if __name__ == '__main__':
    member.start, member.describe_connections = describe_start(), describe_connections
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, leave)
    member.serve(int(sys.argv[1]))
