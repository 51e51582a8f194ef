"""A small test suite for suite.yaml. Sever passes the cluster's addresses in the environment."""
import itertools
import os
import socket
import sys
import time
import unittest

ATTEMPTS = int(sys.argv[1])
ADDRESSES = itertools.cycle(os.environ['SEVER_ADDRESSES'].split(','))
PORT = int(os.environ['SEVER_PORT_CLIENT'])


def call(*words: str) -> str:
    """Sends a command to the nodes in turn, and returns the last line of the first good reply."""
    request = f'*{len(words)}\r\n' + ''.join(f'${len(word)}\r\n{word}\r\n' for word in words)
    for _ in range(ATTEMPTS):
        try:
            with socket.create_connection((next(ADDRESSES), PORT), timeout=0.5) as connection:
                connection.sendall(request.encode())
                reply = connection.recv(4096).decode()
            if reply and not reply.startswith('-'):
                return reply.split()[-1]
        except OSError:
            pass
        time.sleep(0.05)
    raise ConnectionError(f'no node has answered {words[0]}')


class Store(unittest.TestCase):
    def test_a_value_is_read_back(self) -> None:
        for number in range(40):
            self.assertEqual(call('SET', f'key{number}', str(number)), '+OK')
            self.assertEqual(call('GET', f'key{number}'), str(number))
            time.sleep(0.1)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
