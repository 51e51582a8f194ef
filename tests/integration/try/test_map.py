"""`sever try` shows its map of the cluster, and sends the requests where the user meant them."""
import json
import os
import re
from pathlib import Path

import pytest
import yaml
from harness import CANNOT_RUN, PASS, sever

REQUIRES = ['namespaces', 'curl', 'redis-cli']
# A master copies each value to both volumes, and connects to them only then. Each server also has a
# lower port for its peers. With a status, the volumes give that response to all but the master.
SERVER = """
import http.server, socket, sys, threading, urllib.request
role, port, data = sys.argv[1], int(sys.argv[2]), {}
def serve_peers(listener=socket.create_server(('127.0.0.1', port - 1000))):
    while True:
        listener.accept()[0].close()
threading.Thread(target=serve_peers).start()
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, body):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body)
    def do_POST(self):
        data[self.path] = self.rfile.read(int(self.headers['Content-Length']))
        if sys.argv[3:] and 'curl' in self.headers['User-Agent']:
            return self.reply(int(sys.argv[3]), b'')
        for volume in (7001, 7002) * (role != 'volume'):
            urllib.request.urlopen(f'http://127.0.0.1:{volume}{self.path}', data[self.path]).read()
        self.reply(200, b'stored')
    def do_GET(self):
        if sys.argv[3:]:
            return self.reply(int(sys.argv[3]), b'')
        self.reply(200, data.get(self.path, b''))
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer(('127.0.0.1', port), Handler).serve_forever()
"""
READ = ['--read', 'curl localhost:{port}/{key}']


def run_try(*options, status=PASS, only='delay'):
    Path('server.py').write_text(SERVER)
    Path('Procfile').write_text('front: python3 server.py master 7000\n'
                                'disk1: python3 server.py volume 7001\n'
                                'disk2: python3 server.py volume 7002\n')
    output = sever(status, 'try', *options, '--only', only, '--save', 'saved', '--out', 'out',
                   'Procfile')
    return ' '.join(output.split())


def read_saved():
    return yaml.safe_load(next(Path('saved').glob('*.yaml')).read_text())


def test_the_group_that_calls_the_others_gets_the_requests():
    output = run_try('--write', 'curl -d {value} localhost:{port}/{key}', *READ)
    assert 'group front: takes the requests; calls disk' in output
    assert 'The requests also work on disk' in output
    nodes = json.loads(Path('out/try.json').read_text())['map']
    assert [(node['group'], node['calls'], node['takes_requests']) for node in nodes] == \
        [('front', ['disk1', 'disk2'], True), ('disk', [], False), ('disk', [], False)]
    assert set(read_saved()['cluster']['without_clients']) == {'disk1', 'disk2'}
    assert '<svg class="map"' in Path('out/report.html').read_text()


def test_the_first_cluster_waits_only_briefly_for_a_backend():
    """Its experiment is written before the rehearsal shows that the master calls the volumes."""
    output = run_try('--write', 'curl -d {value} localhost:7000/{key}',
                     '--read', 'curl localhost:7000/{key}', only='isolate disk1')
    assert int(re.search(r'isolate disk1, (\d+)s', output)[1]) < 30


def test_the_first_cluster_does_not_wait_for_a_failover_that_the_rehearsal_rules_out():
    Path('server.py').write_text(SERVER)
    Path('start.sh').write_text("""python3 server.py master 7000 & python3 server.py master 7003 &
        python3 server.py volume 7001 404 & python3 server.py volume 7002 404 & wait""")
    # The masters do not share their data, so the verdict says nothing here.
    output = sever(None, 'try', '--write', 'curl -d {value} localhost:{port}/{key}', *READ,
                   '--group', 'lone=n2', '--only', 'isolate n2', '--', 'sh', 'start.sh')
    assert int(re.search(r'isolate n2, (\d+)s', output)[1]) < 10


@pytest.mark.parametrize('options, requested', [([], [True, True, True]),
                                                (['--consensus'], [False, True, False])],
                         ids=['plain', 'consensus'])
def test_a_named_port_is_spread_over_replicas_unless_consensus_is_claimed(options, requested):
    output = sever(PASS, 'try', '--write', 'redis-cli -p 7002 set {key} {value}',
                   '--read', 'redis-cli -p 7002 get {key}', '--only', 'delay', '--out', 'out',
                   *options,
                   '--', Path(os.environ['SEVER_SOURCE_DIR'], 'examples/localhost/start.sh'))
    assert ('its group takes the same requests' in ' '.join(output.split())) == all(requested)
    nodes = json.loads(Path('out/try.json').read_text())['map']
    assert [node['takes_requests'] for node in nodes] == requested


def test_a_check_finds_its_port():
    output = run_try('--check', 'curl -f -d x localhost:{port}/', '--group', 'a=disk2')
    assert 'Sever uses {port.2} for {port}' in output and 'group a: takes the requests' in output
    assert read_saved()['probes']['check']['shell'] == 'curl -f -d x localhost:{port.2}/'


def test_a_group_needs_known_nodes():
    output = run_try('--check', 'true', '--group', 'a=disk3', status=CANNOT_RUN)
    assert "no node is called 'disk3': choose among front, disk1, disk2" in output
