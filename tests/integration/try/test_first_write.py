"""`sever try` gets a first write through clusters that make this difficult."""
import json
import subprocess
from pathlib import Path

import yaml
from harness import CANNOT_RUN, PASS, sever, wait_until

REQUIRES = ['namespaces', 'curl']
# The servers share a directory. Each also has a lower port for its peers.
STORE = """
import http.server, os, socket, sys, threading, time
from pathlib import Path
port, mode = int(sys.argv[1]), sys.argv[2]
def serve_peers(listener=socket.create_server(('127.0.0.1', port - 1000))):
    while True:
        with listener.accept()[0] as peer:
            if peer.recv(8) and mode == 'fragile':
                os._exit(2)
threading.Thread(target=serve_peers).start()
for step in 'abcdefghijklmnop' * (mode == 'late'):
    print('loading', step, flush=True)
    time.sleep(0.2)
loaded = time.monotonic() + 5 * (mode == 'computing')
while time.monotonic() < loaded:
    pass
os.makedirs('data', exist_ok=True)
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, text):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        value = self.rfile.read(int(self.headers['Content-Length'])).decode()
        if mode == 'replica':
            return self.reply(503, 'read only')
        if mode == 'storage':
            return self.reply(404, 'no such page')
        with open('data' + self.path, 'a') as file:
            file.write(value + ' ')
        self.reply(200, 'stored')
    def do_GET(self):
        if mode == 'storage':
            return self.reply(404, 'no such page')
        file = Path('data' + self.path)
        self.reply(200, file.read_text() if file.exists() else '')
http.server.ThreadingHTTPServer(('127.0.0.1', port), Handler).serve_forever()
"""


def write_project(mode, *options, more=''):
    """Returns the arguments of its try."""
    Path('store.py').write_text(STORE)
    Path('start.sh').write_text(
        f'for port in 7001 7002; do python3 store.py $port {mode} & done; {more} wait\n')
    return ['try', '--write', 'curl -d {value} localhost:{port}/{key}',
            '--read', 'curl localhost:{port}/{key}', '--only', 'kill all', '--out', 'out',
            *options, '--', 'sh', 'start.sh']


def run_try(status, mode, *options, more=''):
    return ' '.join(sever(status, *write_project(mode, *options, more=more)).split())


def survey_nodes(mode, more=''):
    """Ends the try once it has begun the run of its first experiment."""
    with subprocess.Popen(['sever', *write_project(mode, more=more)]) as process:
        try:
            wait_until(Path('out/run-1').exists, 120)
        finally:
            process.terminate()
    return read_cluster('out/run-1.yaml')['nodes']


def read_cluster(path):
    return yaml.safe_load(Path(path).read_text())['cluster']


def test_a_port_that_kills_its_node_is_avoided_in_the_saved_test_too():
    assert 'sends no request to 6001, 6002' in run_try(PASS, 'fragile', '--save', 'saved')
    assert read_cluster('saved/kill-all.yaml')['client']['avoid_ports'] == [6001, 6002]
    advice = ' '.join(sever(CANNOT_RUN, 'run out/run-1.yaml').split())
    assert "give the client 'avoid_ports: [6001, 6002]'" in advice


def test_a_port_that_opens_after_silent_work_is_found():
    """Two servers would get more time than three."""
    assert survey_nodes('computing', more='python3 store.py 7003 computing &') == \
        {'n1': [6001, 7001], 'n2': [6002, 7002], 'n3': [6003, 7003]}


def test_a_router_gets_the_requests():
    Path('router.py').write_text(STORE)
    run_try(PASS, 'storage', '--save', 'saved', more='python3 router.py 7000 plain &')
    assert read_cluster('saved/kill-all.yaml')['without_clients'] == \
        {'n1': 'voting', 'n2': 'voting'}
    assert json.loads(Path('out/try.json').read_text())['writes_checked'] > 0


def test_the_replicas_of_a_primary_with_its_own_program_keep_their_clients():
    Path('primary.py').write_text(STORE)
    run_try(PASS, 'replica', '--save', 'saved', more='python3 primary.py 7000 plain &')
    assert 'without_clients' not in read_cluster('saved/kill-all.yaml')
    assert 'n1:7001 n2:7002' in Path('out/run-2/report.txt').read_text()


def test_the_survey_waits_while_the_logs_show_progress():
    assert survey_nodes('late') == {'n1': [6001, 7001], 'n2': [6002, 7002]}


def test_a_client_port_may_be_on_localhost_while_the_peers_have_their_own_addresses():
    own_address = "(f'127.0.0.{port - 7000}', 6000)"
    Path('store.py').write_text(STORE.replace("('127.0.0.1', port - 1000)", own_address))
    sever(PASS, 'try', '--write', 'curl -d {value} localhost:{port}/{key}',
          '--read', 'curl localhost:{port}/{key}', '--only', 'kill all', '--out', 'out', '--',
          'sh', '-c', 'for port in 7001 7002; do python3 store.py $port plain & done; wait')
    history = map(json.loads, Path('out/run-1/history.jsonl').read_text().splitlines())
    assert {entry['node'] for entry in history if entry['type'] == 'ok'} == {'n1', 'n2'}


def test_a_late_server_is_found_beyond_the_stated_number_of_nodes():
    Path('start.py').write_text('''import subprocess, time
for port, pause in ('7001', 0), ('7002', 3), ('7100', 600):
    subprocess.Popen(['python3', '-m', 'http.server', '-b', '127.0.0.1', port])
    time.sleep(pause)
''')
    sever(PASS, 'try', '--nodes', '2', '--check', 'curl -f localhost:7100', '--only', 'pause n1',
          '--for', '1s', '--', 'python3', 'start.py')
