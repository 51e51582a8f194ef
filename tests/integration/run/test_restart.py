"""Tests the restart policy on real nodes."""
import json
import os
import re
import subprocess
from pathlib import Path

from harness import FAIL, PASS, UNKNOWN, sever

REQUIRES = ['namespaces']
SERVER = ('raftkv --id n1 --bind {address} --peer-port 16379 --peers n1={address}:16379 '
          '--data {dir}')
EXPERIMENT = '''
name: restart policy
duration: 2s
cluster:
  nodes: 1
  command: [sh, -c, '%s']
  ports: {client: 6379}
  ready: {within: 30s}
  restart: %s
workload: {kind: register, clients: 1}
timeline: [%s]
expect: [no node crashes]
'''
BREAK = '{at: 100ms, run: {node: n1, command: touch broken}}'
# The server's own lines must not come after the script's last words.
UNTIL_BROKEN = SERVER + ' >/dev/null 2>&1 & until test -e broken; do sleep .02; done; '


def run(script, policy, timeline=BREAK):
    """Returns the output and the exits. On a busy machine, a pass can become unknown."""
    Path('restart.yaml').write_text(EXPERIMENT % (script, policy, timeline))
    output = sever(None, 'run restart.yaml --out out')
    return output, json.loads(Path('out/journal.json').read_text())['exits']


def test_expected_exits_are_restarted_and_reported():
    output, exits = run('mkdir once && exit 12; ' + UNTIL_BROKEN + 'rm broken; exit 12', '12')
    assert [(each['excused'], each['restarts']) for each in exits] == [(True, True)]
    assert 'restarted 1 time during the startup' in output and 'restarted 1 time\n' in output
    assert 'verdict: pass' in output or 'verdict: unknown' in output


def test_another_status_is_a_crash():
    output, exits = run(UNTIL_BROKEN + 'exit 0', 'on-failure')
    assert 'verdict: fail' in output and 'restarts' not in exits[0]


def test_a_signal_is_restarted_but_remains_a_crash():
    output, exits = run(UNTIL_BROKEN + 'rm broken; kill -9 $$', 'always')
    assert 'verdict: fail' in output and exits[0]['restarts']


def test_a_loop_fails_even_if_the_timeline_ends_first():
    output, exits = run(UNTIL_BROKEN + 'exit 12', '{when: [12], within: 3s}')
    assert 'verdict: fail' in output and 'is in a restart loop' in exits[-1]['what']


def test_a_loop_fails_even_if_its_second_exit_comes_during_the_audit():
    script = 'test -e broken && sleep 4 && exit 12; ' + UNTIL_BROKEN + 'exit 12'
    text = EXPERIMENT % (script, '{when: [12], within: 6s}', BREAK)
    Path('restart.yaml').write_text(text.replace('register', 'set') + 'audit: {within: 4s}')
    assert 'is in a restart loop' in sever(FAIL, 'run restart.yaml')


def test_a_loop_is_dated_by_its_first_exit():
    script = UNTIL_BROKEN + 'echo page $$ is torn; exit 12'
    _, exits = run(script, '{when: [12], within: 1s}')
    verdict = json.loads(Path('out/journal.json').read_text())['verdict']
    violation = verdict['expectations'][0]['violation']
    assert len(exits) > 1 and violation['time_ns'] == exits[0]['time_ns']
    assert (violation['node'], violation['signature']) == ('n1', 'page # is torn')
    mark = re.search('class="failure" data-at="([0-9.]+)"', Path('out/report.html').read_text())
    assert abs(float(mark[1]) - exits[0]['time_ns'] / 1e9) < 0.001


def test_a_loop_is_noticed_while_a_client_waits_for_its_last_operation():
    """The probe hangs until the node has been started six times, which is after the timeline."""
    wait = (f'cd "{os.path.abspath("out/n1")}"; '
            'while test -e broken && test $(wc -l <starts) -lt 6; do sleep .02; done')
    Path('restart.yaml').write_text(json.dumps({
        'name': 'a waiting client', 'duration': '1s',
        'cluster': {'nodes': 1, 'ports': {'client': 6379},
                    'command': ['sh', '-c', f'echo >>starts; {UNTIL_BROKEN}exit 12'],
                    'restart': {'when': 12, 'delay': '300ms', 'within': '4s'}},
        'workload': {'kind': 'register', 'clients': 1},
        'probes': {'waits': {'shell': wait, 'timeout': '60s'}},
        'timeline': [{'at': '100ms', 'run': {'node': 'n1', 'command': 'touch broken'}}],
        'expect': ['no node crashes']}))
    done = subprocess.run(['sever', 'run', 'restart.yaml', '--out', 'out'], text=True,
                          capture_output=True, timeout=50)
    assert done.returncode == 1 and 'is in a restart loop' in done.stdout, done


def test_a_node_that_responds_only_after_the_load_has_come_back():
    for deadline, status in ('', PASS), (' within 1s', UNKNOWN):
        Path('restart.yaml').write_text(json.dumps({
            'name': 'a slow start', 'duration': '1s',
            'cluster': {'nodes': 1, 'ports': {'client': 6379}, 'ready': {'within': '30s'},
                        'command': ['sh', '-c', f'mkdir once || sleep 2; exec {SERVER}']},
            'workload': {'kind': 'register', 'clients': 1, 'timeout': '200ms'},
            'timeline': [{'at': '600ms', 'restart': 'n1'}],
            'expect': ['all nodes come back' + deadline]}))
        sever(status, 'run', 'restart.yaml')


def test_steps_apply_to_a_node_that_awaits_its_restart():
    steps = BREAK + ', {at: 900ms, pause: n1, for: 100ms}, {at: 1200ms, kill: n1, for: 100ms}'
    output, exits = run(UNTIL_BROKEN + 'rm broken; exit 12', '{when: 12, delay: 10s}', steps)
    assert all(each['excused'] for each in exits) and 'restart n1' in output
