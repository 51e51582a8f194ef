"""Tests the faults that an experiment's command sets itself."""
import json
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, also_as_nobody, require_virtual_time, sever

REQUIRES = ['namespaces', 'curl', 'redis-cli']
RAFTKV = ('raftkv --id {name} --bind {address} --peer-port 16379 --peers {name}={address}:16379 '
          '--data {dir} --election-timeout 100ms --heartbeat 20ms')
PRELUDE = '''set -ex
api() {
    curl -fsS -H "Authorization: Bearer $SEVER_TOKEN" --unix-socket "${SEVER_URL#unix:}" \\
        -X "$1" "http://localhost/v1/$2" ${3:+-d "$3"}
}
shows() { severctl status | grep -q "$1"; }
lacks() { ! shows "$1"; }
ask() { node=$1; shift; redis-cli -h "$(printenv "SEVER_ADDRESS_$node")" "$@"; }
'''


def write(script, nodes=3, command=RAFTKV, cluster=None, **keys):
    Path('test.sh').write_text(PRELUDE + script)
    Path('test.yaml').write_text(json.dumps({
        'name': 'own faults', 'duration': '40s',
        'cluster': {'network': 'lab', 'nodes': nodes, 'command': command,
                    'ports': {'client': 6379}, 'ready': {'within': '60s'}, **(cluster or {})},
        'workload': {'command': ['sh', 'test.sh'], 'side': 'all'},
        'expect': ['command succeeds'], **keys}))


def events(output, text):
    return sum(line.partition('s  ')[2].startswith(text) for line in output.splitlines())


@also_as_nobody
def test_they_count_as_the_runs_and_are_not_replayed():
    write('severctl kill n1; severctl restart n1; severctl wait ready; ask N1 ping')
    output = sever(PASS, 'run test.yaml --out out')
    assert '2 faults had an effect while the command ran' in output
    assert any(' n1 ' in line and '  kill n1: ' in line.partition(' n1 ')[2]
               for line in output.splitlines()), 'the table lacks the fault'
    assert 'kill n1' in Path('out/report.html').read_text()
    assert events(sever(PASS, 'run out/replay.yaml'), 'kill n1') == 1


def test_a_fault_without_an_effect_tests_nothing():
    write('severctl cut n1 n2; severctl heal')
    output = sever(UNKNOWN, 'run test.yaml')
    assert 'no fault had an effect' in output and 'random' not in output


def test_a_failure_after_a_fault_is_not_called_broken():
    write('severctl kill n1; ask N1 ping', timeline=[{'at': '0s', 'pause': 'n3'}])
    assert 'broken' not in sever(FAIL, 'run test.yaml')


def test_a_check_that_they_break_is_not_called_broken():
    write('ask N1 set key value; severctl kill n1; severctl restart n1; severctl wait ready',
          nodes=1, command='redis-server --protected-mode no --dir {dir}',
          timeline=[{'at': 'end',
                     'check': ['sh', '-c', 'redis-cli -h {address.n1} get key | grep value']}])
    assert 'broken' not in sever(FAIL, 'run test.yaml')


def test_a_power_loss_does_not_wait_for_a_sync():
    require_virtual_time()
    write('for i in 1 2 3 4; do severctl power-off n1; severctl restart n1; done',
          cluster={'disk': {}}, duration='5s')
    assert 'sync that the step waited for' not in sever(PASS, 'run test.yaml --virtual')


def test_ending_faults_or_a_refused_step_is_no_fault():
    write('''api POST steps '{"heal": "all"}'; api DELETE steps; severctl resume n1''')
    assert 'before any fault was injected' in sever(CANNOT_RUN, 'run test.yaml')


def test_the_command_ends_only_its_own_faults():
    write('''
        severctl pause n1; severctl kill n2; severctl cut n1 n2 --name own
        severctl delay n1 n2 5ms --name slow; severctl clock n1 +5s
        api DELETE steps | grep '"count":5'
        lacks '^partitions.*own\\|^fault\\|^clock\\|^node *n[12]'
        api DELETE steps | grep '"count":0'
        severctl kill n2; severctl restart all; severctl heal; severctl wait ready
        lacks 'n2 was'; shows 'n3 was killed'; shows theirs
        ''', timeline=[{'at': '0s', 'kill': 'n3'},
                       {'at': '0s', 'cut': 'n2 n3', 'name': 'theirs'}])
    assert '(exit status 0)' in sever(None, 'run test.yaml')


def test_the_timeline_leaves_the_faults_of_the_command_alone():
    """The timeline waits for the line that n2 prints when the command restarts it."""
    write('''
        severctl kill n1; severctl cut n1 n2 --name own; severctl restart n2
        until severctl logs n3 | grep again; do sleep 0.05; done
        shows 'n1 was killed'; shows '^partitions.*own'
        severctl restart n1
        until shows 'n1 is paused'; do sleep 0.05; done
        ''', command=['sh', '-c', f'mkdir {{dir}}/seen || echo again; exec {RAFTKV}'],
          timeline=[{'at': '0s', 'when': 'again', 'kill': 'n3'}, {'at': '100ms', 'heal': 'all'},
                    {'at': '100ms', 'restart': 'all'}, {'at': '200ms', 'pause': 'n1'}])
    assert '(exit status 0)' in sever({PASS, UNKNOWN}, 'run test.yaml')


def test_a_search_mixes_them_with_random_faults():
    write('''
        for round in 1 2 3; do
            severctl kill n1; ask N2 ping || true; api DELETE steps; sleep 0.2
        done''', nemesis={'faults': ['kill'], 'interval': '200ms'})
    assert 'CANNOT RUN' not in sever(PASS, 'run test.yaml --search 2')


def test_a_power_loss_repeats_shrinks_and_can_be_debugged():
    require_virtual_time()
    write('''
        ask N1 set key value; sleep 1
        severctl power-off n1; severctl restart n1; severctl wait ready
        [ "$(ask N1 get key)" = value ]
        ''', nodes=2, cluster={'disk': {}},
          command='redis-server --protected-mode no --dir {dir} --appendonly yes --appendfsync no',
          timeline=[{'at': '200ms', 'pause': 'n2', 'for': '100ms'}])
    assert sever(FAIL, 'run test.yaml --virtual --out out --json')['repeatable']
    assert sever(FAIL, 'run out/replay.yaml --json')['as_recorded']
    assert sever(PASS, 'debug', 'out', '--at', '500ms', '--node', 'n1', '--',
                 'grep', '-rl', 'value', '{dir}').strip().endswith('.aof')
    assert "the command's own faults suffice" in sever(PASS, 'shrink out')
    output = sever(FAIL, 'run out/shrunk.yaml')
    assert events(output, 'power-off n1') == 1 and events(output, 'pause n2') == 0
