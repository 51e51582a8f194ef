"""Tests what `sever try` takes from system files: recognition, variables and restarts."""
import json
from pathlib import Path

import pytest
import yaml
from harness import CANNOT_RUN, FAIL, PASS, also_as_nobody, sever

REQUIRES = ['namespaces', 'curl', 'nats-server', 'redis-server']
SERVER = """
import http.server, os, sys
port, cluster = int(sys.argv[1]), sys.argv[2]
if '--found' in sys.argv and os.path.exists(f'state{port}'):
    sys.exit('ERROR: the cluster exists already')
open(f'state{port}', 'w').close()
os.makedirs(cluster, exist_ok=True)  # A shared directory stands in for replication.
class Handler(http.server.SimpleHTTPRequestHandler):
    def translate_path(self, path):
        return cluster + path
    def do_POST(self):
        with open(f'new{port}', 'wb') as file:
            file.write(self.rfile.read(int(self.headers['Content-Length'])))
        os.rename(f'new{port}', cluster + self.path)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(cluster.encode())
http.server.HTTPServer(('127.0.0.1', port), Handler).serve_forever()
"""
URL = 'http://localhost:{port.client}/k{key}'
SYSTEM = {'name': 'MyDB', 'port': 7000, 'vars': {'mode': 'safe'}, 'bootstrap_options': ['--found'],
          'after_total_outage': 'an operator has to found it again',
          'keys_client': {'write': {'post': URL, 'body': '{value}'}, 'read': {'get': URL},
                          'setup': 'test "$MODE" = quick'},
          'detect': {'processes': ['mydb.py'],
                     'identify': ['sh', '-c', 'curl -sf -d x "$HOST:$PORT/name"']}}
COMMANDS = ('--write', 'curl -d {value} localhost:{port}/{key}',
            '--read', 'curl localhost:{port}/{key}')
OWN = '--store', './mydb.yaml', '--set', 'mode=quick'


def run_try(status, servers, *options, system=SYSTEM):
    Path('mydb.py').write_text(SERVER)
    Path('mydb.yaml').write_text(json.dumps(system))
    Path('Procfile').write_text(''.join(f'n{i}: python3 mydb.py 700{i} {words}\n'
                                        for i, words in enumerate(servers, 1)))
    return ' '.join(sever(status, 'try', *options, '--out', 'out', 'Procfile').split())


def test_an_own_file_adds_a_system_whose_founder_rejoins():
    output = run_try(PASS, ['a --found', 'a', 'b'], *OWN, '--only', 'kill n1', '--for', '1s',
                     '--save', 'saved')
    assert 'recognized MyDB' in output and 'assumes mode=quick' in output
    assert 'n3, which runs a separate store' in output
    assert yaml.safe_load(Path('saved/kill-one.yaml').read_text())['vars'] == {'mode': 'quick'}


def test_each_fault_waits_until_the_cluster_has_formed():
    third_attempt = 'echo >>attempts; test $(($(wc -l <attempts) % 3)) = 0 && echo formed'
    detect = SYSTEM['detect'] | {'formed': ['sh', '-c', third_attempt]}
    run_try(PASS, ['a', 'a'], *OWN, '--only', 'kill n1', '--only', 'kill all', '--for', '1s',
            system=SYSTEM | {'detect': detect})
    assert next(Path('out/run-1').rglob('once.log')).read_text() == 3 * 'formed\n'


def test_a_total_outage_that_needs_an_operator_is_behaviour():
    output = run_try(PASS, ['a --found', 'a'], *OWN, '--only', 'kill all')
    assert 'behaviour: the nodes do not all come back by themselves; an operator' in output


def test_an_option_of_one_node_leaves_its_restart_untested():
    output = run_try(CANNOT_RUN, ['a --found', 'a'], *COMMANDS, '--only', 'kill all')
    assert 'n1 does not restart, and only it has --found' in output
    assert 'the cluster exists already' in output


def test_a_declared_option_leaves_the_restart_of_all_nodes_untested():
    system = {key: value for key, value in SYSTEM.items() if key != 'after_total_outage'}
    output = run_try(CANNOT_RUN, ['a --found', 'a'], *OWN, '--only', 'kill all', system=system)
    assert 'n1 does not restart, and only it has --found' in output


def test_a_refused_login_is_named_beside_another_store():
    Path('redis.conf').write_text('port 7003\nuser default on >word ~* +@all\n')
    Path('Procfile').write_text('a: nats-server -a 127.0.0.1 -p 7001\n'
                                'b: nats-server -a 127.0.0.1 -p 7002\nc: redis-server redis.conf\n')
    output = sever(CANNOT_RUN, 'try', 'Procfile')
    assert output.count('a separate store (nats)') == 1 and 'set SEVER_PASSWORD' in output


def test_an_unknown_variable_is_refused():
    assert 'it has mode=quick' in run_try(CANNOT_RUN, ['a'], *OWN, '--set', 'speed=1')


@also_as_nobody
def test_a_bundled_client_finds_its_port_and_its_login():
    output = sever(PASS, 'try', '--only', 'kill all', '--out', 'out', '--', 'sh', '-c',
                   'nats-server -js -sd data -a 127.0.0.1 -p 5000 -m 4223 --user app --pass word')
    assert 'recognized NATS JetStream' in output and 'replicas=1' in output
    assert json.loads(Path('out/try.json').read_text())['writes_checked'] > 0


def test_erlangs_shared_daemon_restarts():
    Path('epmd').write_text("""
import http.server, os, time
if os.fork() == 0:
    time.sleep(0.3)  # The real one, too, opens its port after its parent has gone.
    server = http.server.HTTPServer(('127.0.0.1', 4369), http.server.SimpleHTTPRequestHandler)
    server.serve_forever()
""")
    Path('start.sh').write_text('python3 epmd; python3 -m http.server -b 127.0.0.1 7001 & wait')
    output = sever(PASS, 'try', '--check', 'curl -f localhost:7001/ && curl -f localhost:4369/',
                   '--only', 'kill all', '--', 'sh', 'start.sh')
    assert 'epmd' in output and 'could not test' not in output


def test_a_vanished_store_counts_no_writes_and_no_power_loss_is_blamed():
    Path('Procfile').write_text('nats: rm -rf data; exec nats-server -js -sd data -a 127.0.0.1\n')
    Path('nats.yaml').write_text('cluster: {network: localhost, procfile: Procfile}\n'
                                 'audit: {within: 3s, settle: 1s}\n')
    output = sever(FAIL, 'try', '--only', 'kill all', '--out', 'out', 'nats.yaml')
    assert 'had vanished' in output and ' 0 of ' not in output and 'power loss' not in output
    assert json.loads(Path('out/try.json').read_text())['rows'][0]['writes_lost'] is None


@pytest.mark.parametrize('schedule, status', [('""', PASS), ('3600 1 300 100 60 10000', FAIL)],
                         ids=['cache', 'snapshots'])
def test_a_redis_that_saves_snapshots_is_no_cache(schedule, status):
    Path('redis.conf').write_text('port 7001\ninclude disk.conf\n')
    Path('disk.conf').write_text(f'save {schedule}\n')
    output = sever(status, 'try', '--only', 'kill all', '--settle', '1s', '--',
                   'redis-server', 'redis.conf')
    assert ('is a cache, and lost writes in 1 row' in output) == (status == PASS)
