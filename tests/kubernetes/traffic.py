"""Sends traffic between two pods, and reports what became of it in each direction."""
import collections
import contextlib
import select
import socket
import time

from cluster import SERVER_PORT

COUNT = 10
Path = collections.namedtuple('Path', 'client server target')
Transits = collections.namedtuple('Transits', 'there back')  # These are lists of seconds.


def direct(client, server):
    return Path(client, server, (server.address, SERVER_PORT))


def stamp():
    return b'%020.6f' % time.monotonic()


def age(message):
    return time.monotonic() - float(message)


def exchange_datagrams(path, responses=COUNT, seconds=20, linger=0.05):
    """Sends COUNT requests on a new flow, and answers each that arrives.

    It waits for the expected number of responses, and then a little longer for unexpected ones.
    """
    transits = Transits([], [])
    with path.client.socket() as client, path.server.socket(port=SERVER_PORT) as server:
        for _ in range(COUNT):
            client.sendto(stamp(), path.target)
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            for ready in select.select([client, server], [], [], left)[0]:
                message, sender = ready.recvfrom(100)
                (transits.there if ready is server else transits.back).append(age(message))
                if ready is server:
                    server.sendto(stamp(), sender)
            if len(transits.back) >= responses:
                deadline = min(deadline, time.monotonic() + linger)
    return transits


def arrivals(path, responses=COUNT, **options):
    """Returns how many requests and responses arrive."""
    return tuple(map(len, exchange_datagrams(path, responses, **options)))


def is_connected(path):
    return arrivals(path, seconds=0.5) == (COUNT, COUNT)


def is_cut(path):
    return arrivals(path, seconds=0.5) == (0, 0)


@contextlib.contextmanager
def connection(path, seconds=20):
    """Yields both ends of a TCP connection."""
    with path.server.socket(socket.SOCK_STREAM, SERVER_PORT) as listener, \
            path.client.socket(socket.SOCK_STREAM) as client:
        listener.listen()
        listener.settimeout(seconds)
        client.settimeout(seconds)
        client.connect(path.target)
        with listener.accept()[0] as server:
            server.settimeout(seconds)
            yield client, server


def exchange_segments(path):
    transits = Transits([], [])
    with connection(path) as (client, server):
        for _ in range(3):
            client.send(stamp())
            transits.there.append(age(server.recv(100)))
            server.send(stamp())
            transits.back.append(age(client.recv(100)))
    return transits


def resolves_names(pod, seconds=10):
    labels = b''.join(bytes([len(label)]) + label
                      for label in b'kubernetes.default.svc.cluster.local.'.split(b'.'))
    with pod.socket() as client, contextlib.suppress(TimeoutError):
        client.settimeout(seconds)
        client.sendto(b'\0\1\1\0\0\1\0\0\0\0\0\0' + labels + b'\0\1\0\1', ('10.96.0.10', 53))
        return socket.inet_aton('10.96.0.1') in client.recv(512)
    return False
