"""A client's commands come from a README, and have no patterns."""
import json
from pathlib import Path

from harness import sever

REQUIRES = ['namespaces']

# The servers share a directory, and only the first accepts writes. An absent key is an error. Each
# server also has a lower port for peers, which closes its connections.
STORE = '''
import http.server, os, socket, sys, threading
from pathlib import Path
number, mode = int(sys.argv[1]), sys.argv[2]
peers = socket.create_server(('', 6000 + number))
def close_peers():
    while True:
        peers.accept()[0].close()
threading.Thread(target=close_peers).start()
os.makedirs('data', exist_ok=True)
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, text):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())
    def do_POST(self):
        value = self.rfile.read(int(self.headers['Content-Length'])).decode()
        exists = Path('data' + self.path).exists()
        if exists and mode == 'insert':
            return self.reply(409, 'conflict')
        if number == 1:
            Path(value).write_text(value)
            Path(value).rename('data' + self.path)
        if mode == 'term':
            self.reply(200, f'code={number - 1} term={os.getpid()} value={value}')
        else:
            self.reply(200 if number == 1 else 500, 'no leader' * (mode == 'text' and number > 1))
    def do_GET(self):
        file = Path('data' + self.path)
        value = file.read_text() if file.exists() else ''
        if mode == 'json':
            self.reply(200, '{"result": "%s"}' % value)
        else:
            reports_absence = mode == 'text' or (mode == 'leader' and number == 1)
            self.reply(200 if value or reports_absence else 500, value)
http.server.HTTPServer(('', 7000 + number), Handler).serve_forever()
'''
WRITE = 'curl -d {value} localhost:{port}/{key}'
READ = 'curl localhost:{port}/{key}'
LOCALHOST = {'network': 'localhost', 'launcher': 'sh start.sh',
             'nodes': {'a': [6001, 7001], 'b': [6002, 7002]}}


def run(status, mode, client, cluster=None, **keys):
    Path('store.py').write_text(STORE)
    Path('start.sh').write_text(f'for n in 1 2; do python3 store.py $n {mode} & done; wait')
    Path('chaos.yaml').write_text(json.dumps({
        'format': 11, 'name': 'store', 'duration': '3s',
        'cluster': {**(cluster or LOCALHOST), 'system': 'client', 'client': client},
        'workload': {'kind': 'unique-keys', 'clients': 2, 'rate': 20, 'timeout': '5s'},
        'timeline': [{'at': '2s', 'pause': 'a', 'for': '300ms'}],
        'expect': ['no acknowledged write lost'], **keys}))
    return ' '.join(sever(status, 'run chaos.yaml --out out').split())


def calibrated(write=WRITE, read=READ):
    return {'calibrate': True, 'write': write, 'read': read}


def nodes_that_acknowledged():
    lines = map(json.loads, Path('out/history.jsonl').read_text().splitlines())
    return {line['node'] for line in lines if line['type'] == 'ok' and line['f'] == 'write'}


def test_the_port_and_the_http_status_are_found_behind_a_fixed_port_and_a_pipeline():
    output = run(0, 'status', calibrated('curl -viL -d {value} localhost:7001/{key} | cat',
                                         READ + ' | base64'))
    assert "a:7001 b:7002; a successful write returns 'HTTP 200'" in output
    assert nodes_that_acknowledged() == {'a'}


def test_a_new_term_is_a_success_and_another_code_is_not():
    run(0, 'term', calibrated(), duration='5s',
        timeline=[{'at': '2s', 'kill': 'a', 'for': '100ms'}],
        expect=['no acknowledged write lost', 'serves again'])
    assert nodes_that_acknowledged() == {'a'}


# On a busy machine, such a client needs seconds to get a response after the fault.
def test_a_client_that_needs_much_processor_time_gets_a_lower_rate():
    busy = "python3 -c 'import time\nwhile time.process_time() < 0.1: pass'; "
    workload = {'kind': 'unique-keys', 'clients': 2, 'rate': 1000, 'timeout': '10s'}
    output = run(0, 'status', calibrated(busy + WRITE), workload=workload, duration='11s',
                 timeline=[{'at': '6s', 'pause': 'a', 'for': '300ms'}])
    assert 'so the rate was lowered to' in output and '1000 operations per second' not in output
    assert "the write needs a shell because of ';'" in output


def test_a_rehearsal_names_what_makes_the_commands_expensive():
    client = calibrated(WRITE + ' | cat', READ + ' --oauth2-bearer hunter2')
    output = run(0, 'status', client, {**LOCALHOST, 'rehearse': True},
                 workload={'kind': 'unique-keys', 'clients': 2, 'rate': 1000})
    assert "the write needs a shell because of a pipe; " \
           "the read needs a shell because of curl's option --oauth2-bearer" in output


def test_a_store_that_rejects_overwrites_gets_each_key_once():
    output = run(0, 'insert', calibrated(), expect=[
        'no node crashes', 'if tested, reads at most 0s behind'])
    assert 'a stale read can show only as a missing key' in output
    assert 'behind: not tested' in output
    lines = map(json.loads, Path('out/history.jsonl').read_text().splitlines())
    keys = [line['key'] for line in lines if line['type'] == 'invoke' and line['f'] == 'write']
    assert keys and len(keys) == len(set(keys))


def test_the_rehearsal_quotes_the_reads_that_keep_a_client_from_comparing():
    client = {'ready': 'true', 'cas': 'true {from} {to}',
              'read': 'mkdir once 2>&- || (echo no quorum; exit 1)'}
    output = run(2, 'text', client, {**LOCALHOST, 'rehearse': True, 'ready': {'within': '5s'}},
                 workload={'kind': 'register', 'clients': 1, 'keys': 1, 'mix': {'cas': 100}})
    assert 'never succeeded' in output and "its read failed with 'no quorum'" in output


def test_localhost_means_the_node_in_a_lab():
    lab = {'network': 'lab', 'nodes': ['a'], 'ports': {'peer': 6001},
           'command': ['python3', '{experiment_dir}/store.py', '1', 'status']}
    assert 'calibrated the client on a:7001' in run(0, 'status', calibrated(), lab)


def test_a_failed_calibration_shows_the_responses():
    output = run(2, 'status', calibrated(WRITE + ' -X PUT'))
    assert 'check the URL and the method' in output and "b:7002 write 'HTTP 501" in output


def run_register(status, mode, write, read):
    workload = {'kind': 'register', 'clients': 2, 'keys': 2, 'rate': 20, 'timeout': '5s'}
    cluster = LOCALHOST | {'nodes': {'a': 7001, 'b': 7002}}
    return run(status, mode, {'write': write, 'read': read}, cluster, workload=workload,
               expect=['linearizable'])


def test_registers_are_written_first_if_an_absent_key_is_an_error():
    assert 'cannot read an absent key' in run_register(0, 'status', WRITE + ' -sf', READ + ' -sf')


def test_a_follower_that_cannot_read_an_absent_key_gets_one_through_the_leader():
    assert 'cannot read an absent key' in run_register(0, 'leader', WRITE + ' -sf', READ + ' -sf')


def test_a_value_inside_json_names_the_pattern_that_extracts_it():
    output = run_register(2, 'json', WRITE, READ)
    assert '''printed '{"result": "987654321"}': give the client the pattern 'value\'''' in output


def test_a_counterexample_quotes_a_refusal_that_counted_as_stored():
    output = run_register(1, 'text', WRITE, READ)
    assert "was 'no leader'" in output and "pattern 'refused'" in output
    assert 'no leader' not in Path('out/history.jsonl').read_text()


def test_a_server_that_prints_a_constant_error_while_it_starts_gets_its_time():
    # The error lasts until Sever has tried to read its spare key three times.
    read = f'''[ {{key}} != 0 ] || printf x >>tries
        if grep -qs xxx tries; then {READ}; else echo loading; fi'''
    assert 'cannot read an absent key' not in run_register(0, 'text', WRITE + ' -f', read)
