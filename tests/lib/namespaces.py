"""Moves the calling process into new namespaces. The process must have only one thread."""
import ctypes
import fcntl
import os
import socket
import struct
from pathlib import Path

MOUNT, USER, NETWORK = 0x20000, 0x10000000, 0x40000000
MS_REC, MS_PRIVATE = 0x4000, 0x40000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
PR_SET_DUMPABLE, PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE = 4, 47, 2
CAPABILITY_VERSION_3 = 0x20080522
LIBC = ctypes.CDLL(None, use_errno=True)


def call(function, *arguments):
    words = (ctypes.c_ulong(word) if isinstance(word, int) else word for word in arguments)
    if getattr(LIBC, function)(*words) != 0:
        raise OSError(ctypes.get_errno(), f'{function}: {os.strerror(ctypes.get_errno())}')


def enter_network():
    """The new network has only a loopback device, which is up."""
    call('unshare', NETWORK)
    with socket.socket() as handle:
        fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack('16sH22x', b'lo', IFF_UP))


def enter_user():
    """Keeps the user's IDs, and passes all capabilities on to the programs that it starts."""
    user, group = os.getuid(), os.getgid()
    call('prctl', PR_SET_DUMPABLE, 1, 0, 0, 0)  # After setuid(), root would own /proc/self.
    call('unshare', USER)
    Path('/proc/self/setgroups').write_text('deny')
    Path('/proc/self/uid_map').write_text(f'{user} {user} 1')
    Path('/proc/self/gid_map').write_text(f'{group} {group} 1')
    count = int(Path('/proc/sys/kernel/cap_last_cap').read_text()) + 1
    high, low = divmod((1 << count) - 1, 1 << 32)
    call('capset', struct.pack('Ii', CAPABILITY_VERSION_3, 0),
         struct.pack('6I', low, low, low, high, high, high))
    for capability in range(count):
        call('prctl', PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, capability, 0, 0)


def enter_network_and_mounts():
    """An ordinary user also gets a user namespace, which permits the other two."""
    if os.getuid() != 0:
        enter_user()
    enter_network()
    call('unshare', MOUNT)
    call('mount', b'none', b'/', None, MS_REC | MS_PRIVATE, None)
