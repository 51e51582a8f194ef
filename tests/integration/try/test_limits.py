"""A try that meets a limit ends at once, and names it."""
from pathlib import Path

import pytest
from harness import sever

REQUIRES = ['namespaces', 'curl']
SERVER = '''
import http.server
http.server.HTTPServer(('127.0.0.1', 7001), http.server.SimpleHTTPRequestHandler).serve_forever()
'''
CHECK = ('--check', 'curl localhost:7001/data')
WRITES = ('--write', 'curl localhost:7001/data?{key}={value}',
          '--read', 'curl localhost:7001/data?{key}')


def refuse(requests, **options):
    return sever(2, 'try', *requests, '--request-timeout', '30s', '--out', 'out',
                 '--', 'python3', 'server.py', **options)


def test_a_changed_file_that_exceeds_the_memory_is_refused():
    Path('data').write_bytes(b'x' * (20 << 20))
    Path('server.py').write_text(f"open('data', 'r+').write('y')\n{SERVER}")
    Path('meminfo').write_text('MemAvailable: 16000 kB\n')
    before = ('unshare', '-rm', 'sh', '-c', 'mount --bind meminfo /proc/meminfo && exec "$@"', '-')
    assert 'keeps each changed file whole in memory' in refuse(CHECK, before=before)


def test_too_few_open_files_are_refused():
    assert 'ulimit -n' in refuse(CHECK, before=('prlimit', '--nofile=40'))


@pytest.mark.parametrize('requests', [CHECK, WRITES], ids=['check', 'writes'])
def test_a_response_that_exceeds_the_limit_is_refused(requests):
    with open('data', 'w') as data:
        data.truncate(65 << 20)
    Path('server.py').write_text(SERVER)
    assert 'the output exceeds the limit of 64 MiB' in ' '.join(refuse(requests).split())
