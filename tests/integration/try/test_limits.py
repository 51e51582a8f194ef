"""A try that meets a limit ends at once, and names it."""
from pathlib import Path

from harness import sever

REQUIRES = ['namespaces', 'curl']
SERVER = '''
import http.server
http.server.HTTPServer(('127.0.0.1', 7001), http.server.SimpleHTTPRequestHandler).serve_forever()
'''
TRY = ('try', '--check', 'curl localhost:7001/data', '--request-timeout', '30s', '--out', 'out',
       '--', 'python3', 'server.py')


def test_a_changed_file_that_exceeds_the_memory_is_refused():
    Path('data').write_bytes(b'x' * (20 << 20))
    Path('server.py').write_text(f"open('data', 'r+').write('y')\n{SERVER}")
    Path('meminfo').write_text('MemAvailable: 16000 kB\n')
    before = ('unshare', '-rm', 'sh', '-c', 'mount --bind meminfo /proc/meminfo && exec "$@"', '-')
    assert 'keeps each changed file whole in memory' in sever(2, *TRY, before=before)


def test_a_response_that_exceeds_the_limit_is_refused():
    with open('data', 'w') as data:
        data.truncate(65 << 20)
    Path('server.py').write_text(SERVER)
    assert 'failed because the output exceeds the limit of 64 MiB' in sever(2, *TRY)
