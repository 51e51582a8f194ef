"""Tests `sever try`, and the keys of an experiment on which it is built."""
import json
import re
import shutil
import signal
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import pytest
import yaml
from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, also_as_nobody, sever, wait_until

REQUIRES = ['namespaces']
STORE = Path(__file__).with_name('store.py').read_text()
CLIENT = ('--write', 'curl -d {value} localhost:{port}/{key}',
          '--read', 'curl localhost:{port}/{key}')
LOSS = 'no acknowledged write lost'
SETTLE = ('--settle', '2s')


def write_project(behaviours='', directory='.'):
    Path(directory).mkdir(exist_ok=True)
    Path(directory, 'store.py').write_text(STORE)
    Path(directory, 'start.sh').write_text(
        f'for port in 7001 7002 7003; do python3 store.py $port {behaviours} & done; wait\n')


def run_try(status, *options, rows=(), client=CLIENT, cluster=('--', 'sh', 'start.sh'), **keys):
    selection = [word for row in rows for word in ('--only', row)]
    return sever(status, 'try', *client, *selection, *options, *cluster, **keys)


@also_as_nobody
def test_a_healthy_store_gets_a_table_and_keeps_its_files():
    write_project()
    Path('store-7001.dat').write_text('/mine 1\n')
    output = run_try(PASS, '--out', 'out', rows=['isolate n2', 'kill all'])
    table = output[output.index('fault  '):].split('\n\n')[0].splitlines()
    assert max(map(len, table)) <= 100
    assert '--consensus' not in output
    assert 'CAP' in output and 'no proof' in ' '.join(output.split())
    isolation, kill = json.loads(Path('out/try.json').read_text())['rows']
    assert isolation['effect']['affected']['nodes'] == ['n2']
    assert isolation['effect']['affected']['service'] in ('refuse', 'block')
    assert kill['writes_lost'] == 0 < kill['writes_checked']
    assert [case.get('name') for case in ElementTree.parse('out/junit.xml').getroot()] == \
        ['isolate n2', 'kill all']
    assert '<summary>kill all</summary>' in Path('out/report.html').read_text()
    assert kill['description'] == 'All nodes are killed at once, and restarted.'
    assert kill['description'] in Path('out/report.html').read_text()
    assert {str(path): path.read_text() for path in Path().glob('*.dat')} == \
        {'store-7001.dat': '/mine 1\n'}


def test_a_loss_of_unsynced_writes_is_a_finding_with_a_story():
    write_project()
    shutil.copy(shutil.which('curl'), 'curl')  # A client's program may lie on the disk.
    delay, power = run_try(FAIL, '--json', '--save', 'saved', '--out', 'out', '--jobs', '2',
                           *SETTLE,
                           client=[word.replace('curl', './curl') for word in CLIENT],
                           rows=['delay', 'power-off'])['rows']
    assert f'may fail {LOSS}' in Path('saved/power-off.yaml').read_text()
    assert 'may fail' not in Path('saved/disturbances.yaml').read_text()
    assert delay['result'] == 'pass'
    assert list(power['findings']) == [LOSS] and power['writes_lost'] > 0
    page = Path('out/report.html').read_text()
    assert 'last returned one of them' in page and 'A read of one now gets' in page
    assert page.split('<svg class="window"')[-1].count('class="hit"') >= 3
    again = yaml.safe_load(Path(power['again'].removeprefix('sever run ')).read_text())
    assert LOSS in again['expect'] and 'expected' not in again


def test_stale_reads_are_a_finding_with_consensus():
    write_project('caches')
    result = run_try(FAIL, '--consensus', '--json', '--save', 'saved', rows=['isolate n2'])
    assert list(result['rows'][0]['findings']) == ['no stale reads']
    assert '--consensus' not in result['conclusion']
    assert 'may fail no stale reads' in Path('saved/random.yaml').read_text()
    assert 'EXPECTED FAIL' in sever(PASS, 'test saved/partitions.yaml')
    assert '--write' in run_try(CANNOT_RUN, '--consensus', client=('--check', 'true'))


def write_project_with_script(setup):
    write_project()
    Path('node.sh').write_text(f'set -e; {setup}; exec python3 store.py $1\n')
    Path('start.sh').write_text('for port in 7001 7002 7003; do sh node.sh $port & done; wait\n')


def test_a_script_that_can_restart_its_node_gets_a_test():
    write_project_with_script('true')
    run_try(PASS, '--save', 'saved', rows=['restart'])
    write_project_with_script('mkdir setup-$1')
    assert 'FAIL     no node crashes' in sever(FAIL, 'run saved/node-scripts.yaml')


def test_a_script_that_may_be_setup_is_shown_but_not_counted():
    write_project_with_script('mkdir setup-$1')
    kill, script = run_try(PASS, '--json', '--save', 'saved', '--out', 'out', '--jobs', '2',
                           rows=['kill all', 'restart'])['rows']
    assert kill['result'] == 'pass' and script['effect']['exits']
    assert script['result'] == 'skipped' and '--restarts script' in script['reason']
    assert not any('restarts:' in test.read_text() for test in Path('saved').glob('*.yaml'))
    assert 'reused the calibration of the client on n1:7001' in \
        Path('out/run-2/report.txt').read_text()


@pytest.mark.parametrize('node, port', [('n1', 7002), ('n3', 7003)], ids=['first', 'added'])
def test_a_client_that_fails_over_does_not_hide_a_node_that_never_returns(node, port):
    write_project()
    Path('node.py').write_text(f"""
import os, runpy, signal, sys
if sys.argv[1] == '{port}' and os.path.exists('store-{port}.dat'):
    signal.pause()
runpy.run_path('store.py', run_name='__main__')
""")
    Path('start.sh').write_text(Path('start.sh').read_text().replace('store.py', 'node.py'))
    Path('client.sh').write_text('exec curl -s ${2:+-d $2} localhost:7001/$1')
    Path('e.yaml').write_text('''
name: hidden
duration: 1s
cluster:
  {network: localhost, launcher: sh start.sh, nodes: {n1: 7002, n2: 7001, n3: 7003},
   ready: {within: 10s}}
workload: {}
audit: {within: 5s}
expect: [no node crashes]
''')
    client = '--write', 'sh client.sh {key} {value}', '--read', 'sh client.sh {key}'
    run_try(UNKNOWN, '--for', '1s', '--out', 'out', rows=[f'kill {node}'], client=client,
            cluster=['e.yaml'])
    row, = json.loads(Path('out/try.json').read_text())['rows']
    assert row['result'] == 'unknown' and f'{node} opened no port' in row['reason']


def test_a_dead_cluster_is_not_accused_of_a_loss_and_its_command_repeats_the_outage():
    write_project('breaks')
    Path('e.yaml').write_text('''
name: dead
duration: 1s
cluster: {network: localhost, launcher: sh start.sh, nodes: {n1: 7001, n2: 7002, n3: 7003}}
workload: {}
audit: {within: 3s}
expect: [no node crashes]
''')
    output = run_try(FAIL, '--out', 'out', rows=['kill all'], cluster=['e.yaml'])
    assert 'within: 3s' in Path('out/run-1.yaml').read_text()
    assert 'sever try out/run-1.yaml' in output
    row, = json.loads(Path('out/try.json').read_text())['rows']
    assert list(row['findings']) == ['serves again'] and row['writes_lost'] is None
    assert 'FAIL     serves again' in sever(FAIL, row['again'].removeprefix('sever '))


def test_a_node_that_hangs_on_its_unread_output_is_no_finding():
    Path('web.py').write_text('''
import http.server, signal
signal.signal(signal.SIGCONT, lambda *_: print('x' * 2000000))
class Handler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass
http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
''')
    launcher = "import subprocess as s; s.Popen(['python3', 'web.py'], stdout=s.PIPE).wait()"
    output = sever(CANNOT_RUN, 'try', '--check', 'curl localhost:7001', '--only', 'pause', '--',
                   'python3', '-c', launcher)
    assert 'nothing reads its output' in ' '.join(output.split())


def test_an_undeclared_shutdown_is_a_crash_that_spoils_no_later_row():
    write_project('exits')
    output = run_try(FAIL, '--for', '7s', '--jobs', '1', '--out', 'out',
                     rows=['isolate n2', 'delay'])
    assert '--minority-exit 70' in output and 'clean table' not in ' '.join(output.split())
    rows = json.loads(Path('out/try.json').read_text())['rows']
    assert [row['result'] for row in rows] == ['fail', 'pass']


def test_a_node_that_stays_behind_is_named_and_replaced():
    write_project('lags')
    output = run_try(PASS, '--for', '7s', '--jobs', '1', '--out', 'out',
                     rows=['isolate n2', 'clock'])
    assert re.search('behaviour: +stale reads in 1 row', output) and '--consensus' in output
    rows = json.loads(Path('out/try.json').read_text())['rows']
    assert [row['effect']['lagging'] for row in rows] == [['n2'], []]
    assert len(json.loads(Path('out/run-1/faults.json').read_text())) == 1


def test_a_missing_write_with_an_unfamiliar_response_is_unknown():
    write_project('hoards')
    output = ' '.join(run_try(UNKNOWN, '--for', '12s', *SETTLE, rows=['isolate n2']).split())
    assert 'may be a refusal' in output and 'kept here' in output
    assert 'none of them was lost' not in output


def test_a_client_port_that_opens_late_is_found():
    write_project('joins')
    assert ':7003 :8003' in run_try(PASS, rows=['kill all'])


def test_a_declared_shutdown_is_behaviour():
    write_project('exits')
    output = run_try(PASS, '--for', '7s', '--minority-exit', '70', rows=['isolate n2'])
    assert 'shut down after' in output and 'The minority shut down' in output


def test_saved_tests_pass_in_a_copy_until_the_store_gets_worse():
    write_project(directory='first')
    row, = run_try(PASS, '--json', '--save', 'tests/chaos', *SETTLE, rows=['kill all'],
                   cwd='first')['rows']
    assert row['effect']['lacking'] == []
    test = Path('first/tests/chaos/kill-all.yaml').read_text()
    assert ('replicated: true' in test) == row['effect']['converged']
    assert 'exists already' in run_try(CANNOT_RUN, '--save', 'tests/chaos', cwd='first')
    shutil.move('first', 'second')
    sever(PASS, 'validate tests/chaos/random.yaml', cwd='second')
    sever(PASS, 'test tests/chaos/kill-all.yaml', cwd='second')
    write_project('forgets', 'second')
    assert LOSS in sever(FAIL, 'test tests/chaos/kill-all.yaml', cwd='second')


def test_a_check_replaces_the_client_and_a_finished_job_is_not_killed():
    write_project()
    Path('Procfile').write_text('release: true\nweb: python3 store.py 7001\n')
    output = run_try(PASS, rows=['kill all'], client=['--check', 'curl localhost:7001/ping'],
                     cluster=['Procfile'])
    assert 'writes lost' not in output


def test_mistakes_name_their_cure():
    write_project()
    assert '--write' in run_try(CANNOT_RUN, client=[])
    assert "'kill all'" in run_try(CANNOT_RUN, rows=['explode'])
    assert '0 to 255' in run_try(CANNOT_RUN, '--minority-exit', 'x')
    assert '-- goes before' in sever(CANNOT_RUN, 'try start.sh')


def test_real_data_in_a_lab_needs_permission():
    Path('e.yaml').write_text(json.dumps({'cluster': {
        'network': 'lab', 'nodes': 3, 'ports': {'client': 6379},
        'command': 'raftkv --no-such-option --data=/var/lib/sever-test/{name}'}}))
    assert '--allow-real-data' in sever(CANNOT_RUN, 'try e.yaml')


def test_an_interruption_keeps_the_finished_rows():
    write_project()
    command = ['sever', 'try', *CLIENT, '--save', 'saved', '--out', 'out', '--', 'sh', 'start.sh']
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        wait_until(Path('out/run-1/faults.json').exists)
        process.send_signal(signal.SIGTERM)
        assert 'out/report.html' in process.stdout.read()
    sever(PASS, 'validate saved/kill-all.yaml')
    assert process.returncode == -signal.SIGTERM
    result = json.loads(Path('out/try.json').read_text())
    assert result['verdict'] == 'cannot run'
    results = {row['fault']: row['result'] for row in result['rows']}
    assert (results['kill all'], results['delay and loss']) == ('pass', 'not reached')


def test_a_fault_lasts_until_the_others_serve():
    write_project()
    Path('e.yaml').write_text('''
name: paced
duration: 4s
cluster:
  network: localhost
  launcher: sh start.sh
  nodes: {n1: 7001, n2: 7002, n3: 7003}
probes:
  put: {post: "http://localhost:{port}/key", body: "1", every: 200ms, timeout: 2s}
workload: {side: all}
audit: {each_fault: true}
timeline:
  - {at: 1s, isolate: n2, for: 2s, until: others serve, limit: 40s}
expect: [serves again]
expected: [may fail serves again]
''')
    sever(PASS, 'test e.yaml --out out')
    episode, = json.loads(Path('out/1-e-1/faults.json').read_text())
    assert 2.5e9 < episode['length_ns'] < 30e9 and episode['others']['service'] == 'serve'
    assert 'until: others serve' in Path('out/1-e-1/replay.yaml').read_text()
    Path('e.yaml').write_text(
        Path('e.yaml').read_text().replace(', for: 2s, until: others serve, limit: 40s', ''))
    assert "needs the key 'for'" in sever(CANNOT_RUN, 'validate e.yaml')
