"""Uses the cluster fixtures of examples/fixtures as a project does that has copied them."""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from harness import FAIL, PASS, UNKNOWN, also_as_nobody, require_virtual_time, sever, wait_until

REQUIRES = ['namespaces', 'node', 'pytest', 'redis-cli', 'redis-server', 'etcd', 'curl']
FIXTURES = Path(os.environ['SEVER_SOURCE_DIR'], 'examples/fixtures')
RAFTKV = ('raftkv --id {name} --bind {address} --peers {peers} --data {dir} '
          '--election-timeout 200ms --heartbeat 20ms')
COMMANDS = {'pytest': [sys.executable, '-m', 'pytest', '-p', 'no:cacheprovider', 'test_it.py'],
            'node': ['node', '--test', 'it.test.mjs']}
IN_PARALLEL = ['sh', '-c', '{} & {} && wait $!'.format(*map(' '.join, COMMANDS.values()))]
both = pytest.mark.parametrize('runner', COMMANDS)

# Each scenario is the body of a test, in Python and in JavaScript.
SCENARIOS = {
    'faults': ('''
    old = cluster.wait_leader()
    assert cluster.kill('leader') == [old] and cluster.wait_leader() != old
    assert cluster.pause('follower', duration='1h')
    cluster.isolate('n1')
    cluster.step('delay', 'n1 n2 1s')
    with pytest.raises(SeverError, match='n9'):
        cluster.kill('n9')
    with pytest.raises(SeverError, match='never'):
        cluster.wait_log('never', within='50ms')''', '''
    const old = await cluster.waitLeader();
    assert.deepEqual(await cluster.kill('leader'), [old]);
    assert.notEqual(await cluster.waitLeader(), old);
    await cluster.pause('follower', {duration: '1h'});
    await cluster.isolate('n1');
    await cluster.step('delay', 'n1 n2 1s');
    await assert.rejects(cluster.kill('n9'), /n9/);
    await assert.rejects(cluster.waitLog('never', {within: '50ms'}), /never/);'''),
    'healthy': ('''
    assert all(cluster.request('GET', key)[key] == [] for key in ('partitions', 'faults'))
    for node, address in cluster.nodes.items():
        host, port = cluster.address(node, 6379).split(':')
        assert subprocess.check_output(['redis-cli', '-h', host, '-p', port, 'ping']) == b'PONG\\n'
        assert cluster.exec('redis-cli', '-h', address, 'ping') == 'PONG\\n'
    ''', '''
    for (const key of ['partitions', 'faults']) {
      assert.deepEqual((await cluster.request('GET', key))[key], []);
    }
    for (const [node, address] of Object.entries(cluster.nodes)) {
      const [host, port] = (await cluster.address(node, 6379)).split(':');
      assert.equal(`${execFileSync('redis-cli', ['-h', host, '-p', port, 'ping'])}`, 'PONG\\n');
      assert.equal(await cluster.exec('redis-cli', '-h', address, 'ping'), 'PONG\\n');
    }'''),
    'fails': ('''
    cluster.restart('n2')
    cluster.wait_log('the node starts', 'n2')
    assert False''', '''
    await cluster.restart('n2');
    await cluster.waitLog('the node starts', 'n2');
    assert.fail();'''),
    'crashes': ('''
    os.kill(cluster.request('GET', 'processes')['processes']['n1']['pid'], 9)
    while cluster.request('GET', 'run')['nodes'][0]['state'] != 'down':
        time.sleep(0.01)''', '''
    process.kill((await cluster.request('GET', 'processes')).processes.n1.pid, 9);
    while ((await cluster.request('GET', 'run')).nodes[0].state !== 'down') await sleep(10);'''),
    'ends': ('''
    open('crash', 'w').close()
    while os.path.exists(cluster.url.removeprefix('unix:')):
        time.sleep(0.01)
    os.remove('crash')
    cluster.restart('n1')''', '''
    writeFileSync('crash', '');
    while (existsSync(cluster.url.slice('unix:'.length))) await sleep(10);
    rmSync('crash');
    await cluster.restart('n1');'''),
    'revives': ('''
    cluster.restart('n1')''', '''
    await cluster.restart('n1');'''),
    'moves': ('''
    old = cluster.nodes['n1']
    cluster.restart('n1', '--new-address')
    assert cluster.nodes['n1'] != old''', '''
    const old = cluster.nodes.n1;
    await cluster.restart('n1', '--new-address');
    assert.notEqual(cluster.nodes.n1, old);'''),
    'mistypes': ('''
    cluster.kill('n1')
    cluster.restart('nl')''', '''
    await cluster.kill('n1');
    await cluster.restart('nl');'''),
    'hangs': ('''
    cluster.pause('n1')
    open('started', 'w').close()
    time.sleep(600)''', '''
    await cluster.pause('n1');
    writeFileSync('started', '');
    await sleep(600_000);'''),
}
SCENARIOS['revives'] = tuple(map(str.__add__, SCENARIOS['crashes'], SCENARIOS['revives']))
PYTHON = '''import os, subprocess, time, pytest
from sever_cluster import SeverError, cluster_fixture
cluster = cluster_fixture('cluster.yaml')
'''
JAVASCRIPT = '''import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {existsSync, rmSync, writeFileSync} from 'node:fs';
import {test} from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';
import {useCluster} from './sever-cluster.mjs';
'''


def write(*scenarios, load=('true',), server=f'echo the node starts; exec {RAFTKV}', nodes=3):
    for name in 'sever_cluster.py', 'sever-cluster.mjs', 'sever-cluster.cjs', 'sever-summary.cjs':
        shutil.copy(FIXTURES / name, '.')
    python, javascript = PYTHON, JAVASCRIPT
    for i, name in enumerate(scenarios):
        python += f'def test_{i}_{name}(cluster):{SCENARIOS[name][0]}\n'
        javascript += (f"test('{i} {name}', async (t) => {{ const cluster = await "
                       f"useCluster(t, 'cluster.yaml'); {SCENARIOS[name][1]} }});\n")
    Path('test_it.py').write_text(python)
    Path('it.test.mjs').write_text(javascript)
    # Only the workload uses the variable, and a wrap has to accept that.
    Path('cluster.yaml').write_text(json.dumps({
        'name': 'fixture', 'duration': '2m', 'vars': {'side': 'all', 'nodes': nodes},
        'cluster': {'network': 'lab', 'nodes': '{var.nodes}', 'command': ['sh', '-c', server],
                    'ports': {'client': 6379, 'peer': 16379}, 'leader': 'role:leader',
                    'peers': '{name}={address}:{port.peer}', 'ready': {'within': '60s'}},
        'workload': {'command': list(load), 'side': '{var.side}'}, 'expect': ['command succeeds']}))


def start(command):
    return subprocess.Popen(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            start_new_session=True)


def run(status, command):
    with start(command) as process:
        output = process.stdout.read()
    print(output)
    assert process.returncode == status
    assert not leftovers()
    return output


def leftovers():
    """Each case has its own TMPDIR, which all of its processes inherit or mention."""
    directory = tempfile.gettempdir()
    found = list(Path(directory).glob('tmp.*'))
    for process in Path('/proc').glob('[0-9]*'):
        try:
            text = (process / 'environ').read_bytes() + (process / 'cmdline').read_bytes()
        except OSError:
            continue
        found += [process] * (directory.encode() in text)
    return found


@both
def test_a_crash_fails_a_test_that_restarts_the_node(runner):
    write('revives')
    assert 'n1 crashed during the test' in run(1, COMMANDS[runner])


@both
def test_addresses_follow_a_node_that_moves(runner):
    write('moves', 'healthy', load=COMMANDS[runner])
    sever(PASS, 'run cluster.yaml --set nodes=1')


def test_an_invalid_step_is_not_a_known_failure():
    write('mistypes', load=COMMANDS['pytest'])
    experiment = json.loads(Path('cluster.yaml').read_text())
    Path('cluster.yaml').write_text(json.dumps(experiment | {'expected': ['command succeeds']}))
    assert "unknown node 'nl'" in sever(UNKNOWN, 'test cluster.yaml')


@also_as_nobody
def test_parallel_runners_get_clusters_that_recover_after_each_test():
    write('faults', 'healthy')
    output = run(0, IN_PARALLEL)
    # Before version 20.12, Node does not say whether a test has passed, so it shows all logs.
    version = subprocess.check_output(['node', '--version'], text=True)[1:].split('.')
    if (int(version[0]), int(version[1])) < (20, 12):
        output = output.replace('# --- the log of', '')
    assert 'the log of' not in output


@both
def test_a_failure_shows_the_logs_since_the_test_began(runner):
    write('fails')
    output = run(1, COMMANDS[runner])
    assert 'the node starts' in output.partition('the log of n2')[2]
    assert 'the node starts' not in output.partition('the log of n3')[2].partition('\n=')[0]


@both
def test_a_crash_fails_the_test_and_the_next_gets_a_new_cluster(runner):
    write('crashes', 'healthy')
    output = run(1, COMMANDS[runner])
    assert 'has not recovered from the test: n1 ' in output
    assert {'pytest': '2 passed, 1 error', 'node': 'pass 1'}[runner] in output


@both
def test_a_crash_of_the_only_node_is_explained(runner):
    write('ends', 'healthy', nodes=1, server=(
        f'{RAFTKV} & until [ -e "{Path.cwd()}/crash" ]; do sleep 0.05; done; '
        'kill $!; echo out of memory; exit 7'))
    output = run(1, COMMANDS[runner])
    assert 'n1 ended by itself, exit status 7' in output.partition('the cluster has ended')[2]
    assert 'out of memory' in output.partition('the log of n1')[2]
    assert 'No such file' not in output and 'ENOENT' not in output
    assert {'pytest': '1 passed', 'node': 'pass 1'}[runner] in output


@both
def test_a_cluster_that_cannot_start_says_why(runner):
    write('healthy', server='echo "no such" option; exit 3')
    assert 'no such option' in run(1, COMMANDS[runner])


@both
def test_a_killed_runner_leaves_nothing(runner):
    write('hangs')
    with start(COMMANDS[runner]) as process:
        wait_until(Path('started').exists)
        assert leftovers()
        os.killpg(process.pid, signal.SIGKILL)
    wait_until(lambda: not leftovers())


def test_parallel_runners_take_turns_in_the_cluster_of_a_run():
    write('faults', 'healthy', load=IN_PARALLEL)
    output = sever(PASS, 'run', 'cluster.yaml', '--out', 'a-long-name-' * 10)
    assert output.count('s  kill n') == 2 and 'no failover was tested' not in output


@both
def test_a_failure_is_the_verdict_of_a_run(runner):
    write('fails', load=COMMANDS[runner])
    sever(FAIL, 'run cluster.yaml --out out')
    assert 'the log of n2' in Path('out/command.log').read_text()


@both
def test_the_failover_example_passes(runner):
    example = {'pytest': 'test_failover.py', 'node': 'failover.test.mjs'}[runner]
    run(0, [*COMMANDS[runner][:-1], FIXTURES / example])


SEEDED = '''import socket, pytest
from sever_cluster import cluster_fixture
cluster = cluster_fixture('cluster.yaml', strict=STRICT)
@pytest.fixture(scope='session')
def redis(cluster):
    return lambda *words: cluster.exec('redis-cli', '-h', cluster.nodes['n1'], *words)
@pytest.fixture(scope='module')
def seeded(redis):
    redis('incr', 'k')
    yield
    assert redis('get', 'k') == '1\\n'
def test_idle(cluster, seeded):
    cluster.isolate('n1')
    cluster.pause('n1')
def test_advice(cluster, seeded):
    with socket.create_connection(tuple(cluster.address('n1', 6379).split(':')), 30) as link:
        link.sendall(b'PING\\r\\n')
        assert link.recv(99)
        cluster.step('loss', '* n1 100%')
        link.sendall(b'PING\\r\\n')
        link.settimeout(1)
        pytest.raises(TimeoutError, link.recv, 99)
'''
SUITE = '''import assert from 'node:assert/strict';
import {useCluster} from './sever-cluster.mjs';
describe('a suite', () => {
  let cluster;
  beforeAll(async () => { cluster = await useCluster(null, 'cluster.yaml'); });
  afterEach(() => cluster.endTest());
  afterAll(() => cluster.release());
  test('idle', async () => { await cluster.isolate('n1'); await cluster.kill('n1'); });
  test('next', async () => {
    await cluster.exec('redis-cli', '-h', cluster.nodes.n1, 'ping');
    await assert.rejects(cluster.kill('n1', {for: '1s'}), /no option 'for'/);
    await assert.rejects(useCluster(null, 'cluster.yaml', {strikt: true}), /no option/);
  });
});
'''
STRICT_TEST = '''test('strict', async (t) => {
  await (await useCluster(t, 'cluster.yaml', {strict: true})).isolate('n2');
});
'''


def write_separate_servers():
    write()
    Path('cluster.yaml').write_text(json.dumps({'name': 'stores', 'cluster': {
        'network': 'lab', 'nodes': 2, 'command': 'redis-server --protected-mode no',
        'ports': {'client': 6379}}}))


@pytest.mark.parametrize('strict', [False, True])
def test_pytest_serves_wider_scopes_and_reports_a_fault_without_effect(strict):
    write_separate_servers()
    Path('test_it.py').write_text(SEEDED.replace('STRICT', str(strict)))
    output = run(int(strict), COMMANDS['pytest'])
    assert 'no effect: isolate n1' in output
    assert f'2 passed, 1 {"error" if strict else "warning"} in' in output


def find_runner(runner):
    tools = FIXTURES.parents[1] / 'build/test-runners'
    if (tools / 'skipped').exists():
        pytest.skip((tools / 'skipped').read_text())
    return tools / 'node_modules/.bin' / runner


@pytest.mark.parametrize('runner', ['node', 'vitest', 'jest'])
def test_a_javascript_suite_shares_a_cluster_and_reports_a_fault_without_effect(runner):
    write_separate_servers()
    text, setup, summary = SUITE + STRICT_TEST, './sever-summary.cjs', 'pass 2'
    if runner == 'node':
        command = ['node', '--require', setup, '--test', 'it.test.mjs']
        text += ('import {before as beforeAll, after as afterAll, afterEach, describe, test} '
                 "from 'node:test';")
    elif runner == 'vitest':
        command = [find_runner(runner), 'run', '--globals', '--testTimeout=60000',
                   '--hookTimeout=60000', '--silent']
        Path('vitest.config.mjs').write_text(f"export default {{test: {{globalSetup: '{setup}'}}}}")
        summary = '1 failed | 2 passed'
    else:
        command = ['node', '--experimental-vm-modules', find_runner(runner), '--config', json.dumps(
            {'testRegex': 'test.mjs', 'transform': {}, 'testTimeout': 60000, 'globalSetup': setup})]
        text, summary = SUITE, '2 passed, 2 total'
    Path('it.test.mjs').write_text(text)
    with start(['env', 'NO_COLOR=1', *command]) as process:
        output = process.stdout.read()
    before, _, after = output.partition(summary)
    assert 'no effect: isolate n1' in before, output
    warnings = after.partition('Warnings from Sever')[2]
    assert warnings.count('no effect: isolate n1') == 1 and 'it.test.mjs:5' in warnings, output
    assert process.returncode == ('no effect: isolate n2' in output) == (runner != 'jest'), output
    wait_until(lambda: not leftovers())


def test_jest_needs_no_flag_in_a_commonjs_project():
    write_separate_servers()
    Path('package.json').write_text('{}')
    Path('it.test.js').write_text("const assert = require('node:assert/strict');"
                                  "const {useCluster} = require('./sever-cluster.cjs');"
                                  + SUITE[SUITE.index('describe'):])
    command = ['env', 'NO_COLOR=1', find_runner('jest'), '--testTimeout=60000', '--silent',
               'it.test.js']
    with start(command) as process:
        output = process.stdout.read()
    assert process.returncode == 0 and '2 passed, 2 total' in output, output
    assert "Warning in 'a suite idle'" in output and 'no effect: isolate n1' in output, output


def test_the_commands_of_the_guide_work():
    require_virtual_time()
    script = FIXTURES.parents[1] / 'tests/integration/documents/documents.py'
    subprocess.run([sys.executable, script, 'chaos/doc/TESTS.md', os.getcwd()], check=True)
