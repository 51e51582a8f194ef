"""Tests log triggers and startup faults on real nodes."""
import json
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, sever

REQUIRES = ['namespaces']
SERVER = ('exec raftkv --id {name} --bind {address} -p {port.client} --peer-port {port.peer} '
          '--peers {peers} --data {dir}/db')
# Only the control run completes this bootstrap, so a fault cannot come too late for it.
BOOTSTRAP = ('if [ -e begun ]; then %s; else touch begun; echo creating; '
             'pwd | grep -q /rehearsal/ || exec sleep 600; fi')
INTERRUPT = {'when': '^creating$', 'kill': 'writer', 'for': '10ms'}


def run(status, out, script='true', cluster=(), **sections):
    Path('test.yaml').write_text(json.dumps({
        'name': 'test', 'duration': '1s', 'expect': ['serves again', 'no node crashes'],
        'cluster': {'nodes': 1, 'command': ['sh', '-c', f'{script}; {SERVER}'],
                    'ports': {'client': 6379, 'peer': 16379}, 'ready': {'within': '30s'},
                    'peers': '{name}={address}:{port.peer}'} | dict(cluster),
        'workload': {'kind': 'register', 'clients': 3}} | sections))
    return sever(status, 'run', 'test.yaml', '--out', out)


def test_a_step_and_its_replay_hit_the_node_whose_sidecar_writes_the_line():
    sidecar = ['sh', '-c', 'echo one line; mkfifo pipe; exec cat 0<>pipe']
    write = {'node': 'n2', 'command': ['sh', '-c', '(printf one; sleep 0.1; echo " line") >pipe']}
    output = run(PASS, 'out', cluster={'nodes': 3, 'also': {'file': sidecar}}, duration='1.5s',
                 timeline=[{'at': '500ms', 'run': write},
                           {'when': '^one line$', 'pause': 'writer', 'for': '300ms'}])
    assert 'pause n2, ' in output and 'after n2 logged "^one line$"' in output, output
    log = Path('out/report.html').read_text().split('Log of n2/file')[1].split('</pre>')[0]
    assert ' s  one line' in log, log
    replay = Path('out/replay.yaml')
    replay.write_text(replay.read_text().replace('node: "n2"', 'node: "n3"'))
    assert 'pause n3, ' in sever(PASS, 'run', replay, '--out', 'again')


def test_a_trigger_that_never_fires_is_no_pass():
    never = {'when': {'logs': 'too early', 'within': '50ms'}, 'kill': 'writer'}
    output = run(CANNOT_RUN, 'out', 'echo too early', replay=True, duration='300ms',
                 expect=['no node crashes'], timeline=[never, {'at': '100ms', 'restart': 'writer'}])
    assert output.count('NOT TRIGGERED') == 2, output
    assert 'NOT TRIGGERED' in sever(CANNOT_RUN, 'run', 'out/replay.yaml', '--out', 'again')
    nemesis = {'faults': ['pause'], 'interval': '300ms', 'quiet': '700ms', 'triggers': 'too early'}
    output = run(UNKNOWN, 'random', 'echo too early', duration='1.5s', nemesis=nemesis)
    assert 'the trigger "too early" never led to a fault' in output, output


def test_a_cluster_that_survives_its_startup_passes():
    script = 'if [ {name} = n1 ]; then %s; fi' % (BOOTSTRAP % 'true')
    output = run(PASS, 'out', script, startup='300ms', timeline=[INTERRUPT],
                 cluster={'nodes': 3, 'first': 'n1', 'once': 'true'})
    assert 'restart n1\n' in output, output  # The other nodes have not been launched by then.
    assert 'the faults came while the cluster started' in output, output
    assert not Path('out/rehearsal').exists()


def test_a_crash_after_an_interrupted_bootstrap_fails_and_replays():
    output = run(FAIL, 'out', BOOTSTRAP % 'exit 7', startup='300ms', timeline=[INTERRUPT])
    assert 'FAIL     no node crashes' in output and 'FAIL     serves again' in output, output
    assert 'exit status 7' in sever(FAIL, 'run', 'out/replay.yaml', '--out', 'again')


def test_a_cluster_that_hangs_after_an_interrupted_bootstrap_fails():
    output = run(FAIL, 'out', BOOTSTRAP % 'exec sleep 600', startup='300ms', timeline=[INTERRUPT],
                 cluster={'ready': {'within': '4s'}})
    assert 'never became ready after the startup faults' in output, output


def test_a_cluster_that_never_starts_is_not_a_finding():
    output = run(CANNOT_RUN, 'out', 'echo creating; exit 7', startup='300ms', timeline=[INTERRUPT])
    assert 'FAIL ' not in output, output
    assert Path('out/rehearsal/n1/log').read_text() == 'creating\n'


def test_a_start_without_faults_neither_prepares_nor_changes_the_project():
    script = ('echo start >>{experiment_dir}/starts; [ ! -e begun ] || exit 7; touch begun; '
              'echo creating; pwd | grep -q /rehearsal/ || exec sleep 600')
    output = run(FAIL, 'out', script, startup='300ms', timeline=[INTERRUPT])
    assert 'this does not happen without the faults' in output, output
    assert Path('starts').read_text() == 'start\n' * 2
    assert not Path('out/rehearsal').exists()


def test_the_error_of_a_start_comes_from_the_run_without_faults():
    output = run(CANNOT_RUN, 'out', BOOTSTRAP % 'exit 7' + '; echo unknown option; exit 9',
                 startup='300ms', timeline=[INTERRUPT])
    assert 'unknown option' in output and 'FAIL ' not in output, output
