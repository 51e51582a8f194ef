"""A power loss waits until a node has something to lose."""
from pathlib import Path

from harness import FAIL, sever

REQUIRES = ['namespaces', 'curl', 'fuse']
# It reserves the ids of eight seconds at a time, and never syncs that.
IDS = '''
import http.server, os, time
os.makedirs('data', exist_ok=True)
log = open('data/blocks', 'a+')
log.seek(0)
blocks, last, until = len(log.readlines()), 0, 0
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        global blocks, last, until
        if time.monotonic() > until:
            blocks, until = blocks + 1, time.monotonic() + 8
            last = blocks * 100000
            print(blocks, file=log, flush=True)
        last += 1
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'%d' % last)
http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
'''


def test_a_power_loss_meets_the_next_reservation_of_ids():
    Path('ids.py').write_text(IDS)
    Path('Procfile').write_text('ids: exec python3 ids.py\n')
    result = sever(FAIL, 'try', '--generate', 'curl -X POST localhost:7001/', '--only', 'power-off',
                   '--json', 'Procfile')
    assert list(result['rows'][0]['findings']) == ['ids are unique']
