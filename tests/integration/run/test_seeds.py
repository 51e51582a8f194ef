"""Tests what a seed draws besides its faults: the values of variables, and the user's commands."""
import json
import tempfile
from pathlib import Path

import pytest
from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
CLUSTER = {'nodes': 1, 'ports': {'client': 6379, 'peer': 16379}, 'ready': {'within': '30s'},
           'peers': '{name}={address}:{port.peer}',
           'command': 'raftkv --id {name} --bind {address} -p {port.client} '
                      '--peer-port {port.peer} --peers {peers} --data {dir}/db'}
PAUSES = {'faults': ['pause'], 'interval': '100ms', 'quiet': '700ms'}


def write(**sections):
    Path('test.yaml').write_text(json.dumps({
        'name': 'test', 'duration': '2s', 'expect': ['no node crashes'], 'cluster': CLUSTER,
        'workload': {'kind': 'register', 'clients': 3}} | sections))


def test_a_simulated_search_names_the_value_that_its_failures_share():
    write(vars={'action': ['refuse', 'exit'], 'rate': [20, 30]}, duration='4s',
          cluster=CLUSTER | {'nodes': 3}, arguments=['--on-minority', '{var.action}'],
          workload={'kind': 'register', 'clients': 3, 'rate': '{var.rate}'},
          timeline=[{'at': '500ms', 'isolate': 'n1'}], expect=['minority shuts down within 3s'])
    search = ['sim', 'test.yaml', '--search', '16', '--keep-going']
    searched = sever(FAIL, *search, '--json', '--out', 'out')['searched']
    causes = searched['distinct_causes']
    assert [cause['shared_values'] for cause in causes] == [{'action': 'refuse'}]
    counts = searched['values']['action']
    assert counts['exit']['pass'] == 16 - counts['refuse']['fail'] > 0, counts
    assert 'they all drew action=refuse, as did 0 other seeds' in sever(FAIL, *search)
    assert 'drew' not in sever(FAIL, *search[:3], '2', '--keep-going', '--set', 'action=refuse')
    assert 'refuse' in Path('out/replay.yaml').read_text()
    sever(PASS, *search, '--set', 'action=exit')
    assert 'no seed has tested rate=' in sever(PASS, *search[:3], '1', '--set', 'action=exit')
    suite = sever(FAIL, 'test', 'test.yaml', '--sim', '--seeds', '16')
    assert suite.count(': pass\n') == counts['exit']['pass'], suite
    assert 'they all drew action=refuse, as did 0 other seeds' in suite, suite
    [test] = sever(FAIL, 'test', 'test.yaml', '--sim', '--seeds', '16', '--json')['tests']
    assert (test['distinct_causes'], test['values']) == (causes, searched['values'])
    suite = sever(PASS, 'test', 'test.yaml', '--sim', '--set', 'action=exit')
    assert 'no seed has tested rate=' in suite, suite


def test_a_suite_looks_for_the_programs_of_all_its_seeds():
    for programs in ['raftkv', 'absent'], ['absent', 'raftkv']:
        write(vars={'program': programs},
              cluster=CLUSTER | {'command': CLUSTER['command'].replace('raftkv', '{var.program}')})
        [test] = sever(CANNOT_RUN, 'test', 'test.yaml', '--seeds', '8', '--json')['tests']
        assert test['result'] == 'cannot run' and 'absent' in test['reason'], test
        assert 'absent' in sever(CANNOT_RUN, 'validate', 'test.yaml')
    write(vars={'name': ['a', 'b']}, name='{var.name}', requires=['false'])
    [test] = sever(CANNOT_RUN, 'test', 'test.yaml', '--seeds', '8', '--json')['tests']
    assert test['result'] == 'skipped', test


def test_each_seed_of_a_real_search_gets_its_own_values():
    write(vars={'level': ['info', 'nonsense']}, arguments=['--log-level', '{var.level}'],
          duration='1s')
    searched = sever(CANNOT_RUN, 'run', 'test.yaml', '--search', '3', '--json')['searched']
    counts = searched['values']['level']
    assert counts['info']['pass'] == 3 - counts['nonsense']['cannot run'] in (1, 2), counts


def test_mistakes_are_refused_whichever_seed_runs():
    for sections, message in [
        ({'vars': {'n': [1] * 31 + [99]}, 'cluster': CLUSTER | {'nodes': '{var.n}'}}, '99'),
        ({'vars': {'n': [1, 2]}, 'seed': '{var.n}'}, "'seed' must be the same"),
        ({'vars': {'n': [1, 2]}, 'duration': '{var.n}s'}, "'duration' must be the same"),
        ({'vars': {'n': []}}, "a variable's list"),
        ({'nemesis': PAUSES | {'commands': ['true']}}, 'commands must be a map'),
        ({'nemesis': PAUSES | {'commands': {'a': {'command': 'true', 'node': 'rest'}}}}, "'rest'"),
        ({'nemesis': PAUSES | {'commands': {'a': 'true'}}}, 'the simulator starts no programs'),
    ]:
        write(**sections)
        assert message in sever(CANNOT_RUN, 'sim', 'test.yaml'), message


def write_command(script, **sections):
    """The script finds the number of the node's attempt in $n."""
    command = ['sh', '-c', f'echo >>attempts; n=$(wc -l <attempts); {script}']
    write(nemesis=PAUSES | {'commands': {'backup': command}}, audit={'within': '2s'}, **sections)


def test_a_command_may_fail_if_it_works_again_in_a_run_and_its_replay():
    write_command('test $n != 2')
    sever(PASS, 'run', 'test.yaml', '--out', 'out')
    assert 'name: "backup"' in Path('out/replay.yaml').read_text()
    sever(PASS, 'run', 'out/replay.yaml')


def test_a_command_that_stops_working_fails_a_run_and_its_replay():
    write_command('test $n -le 2')
    for words in ('test.yaml', '--out', 'out'), ('out/replay.yaml',):
        output = sever(FAIL, 'run', *words)
        assert "serves again: the command 'backup' had worked, but keeps failing on n1" in output


def test_a_command_that_works_only_once_does_not_blame_the_system():
    write_command('test $n = 1')
    for words in ('test.yaml', '--out', 'out'), ('out/replay.yaml',):
        assert 'works only once without faults too' in sever(PASS, 'run', *words)


def test_a_command_that_works_only_once_needs_no_requests():
    write_command('test $n = 1', workload={})
    sever(PASS, 'run test.yaml --out out')
    sever(PASS, 'run out/replay.yaml')


def test_a_command_may_work_once_on_each_node():
    write_command('test $n = 1', cluster=CLUSTER | {'nodes': 3}, duration='3s')
    sever(PASS, 'run', 'test.yaml')


def test_a_command_that_works_only_once_among_faults_fails():
    write_command('test $n = 1 || pwd | grep -q /control/')
    assert 'without faults, it can be repeated' in sever(FAIL, 'run', 'test.yaml')


def test_shrinking_keeps_the_fault_that_breaks_a_command_after_its_first_success():
    server = ['sh', '-c', f'mkdir started || touch restarted; exec {CLUSTER["command"]}']
    steps = [{'at': '100ms', 'name': 'a', 'run': {'node': 'n1', 'command': 'test ! -e restarted'}},
             {'at': '800ms', 'kill': 'n1', 'for': '100ms'}]
    write(cluster=CLUSTER | {'command': server}, timeline=steps, replay=True,
          audit={'within': '2s'})
    assert 'without faults, it can be repeated' in sever(FAIL, 'run test.yaml --out out')
    sever(PASS, 'shrink out --time 60s')
    assert 'kill' in Path('out/shrunk.yaml').read_text()


def test_a_command_must_work_again_on_each_node_that_can_repeat_it():
    def run(status, script):
        attempt = {'name': 'a', 'run': {'node': 'all', 'command': ['sh', '-c', script]}}
        steps = [{'at': '100ms'} | attempt, {'at': '500ms'} | attempt,
                 {'at': '1s', 'pause': 'n1', 'for': '100ms'},
                 {'at': '1500ms', 'run': ['touch', 'late']}]
        write(cluster=CLUSTER | {'nodes': 3}, timeline=steps, replay=True, audit={'within': '3s'})
        return sever(status, 'run', 'test.yaml')
    assert 'keeps failing on n2' in run(FAIL, 'test ! -e ../../late || test {name} != n2')
    run(PASS, 'test ! -e ../../late || mkdir ../../compacted')


def test_a_command_that_never_succeeds_is_no_pass():
    for command in 'sleep 600', 'false':
        write(nemesis=PAUSES | {'commands': {'broken': command}})
        output = sever(CANNOT_RUN, 'run', 'test.yaml', '--out', command)
        assert "the command 'broken' never succeeded" in output, output
    sever(CANNOT_RUN, 'run', 'false/replay.yaml')


def test_a_value_that_never_works_is_not_excused():
    write(vars={'level': ['true', 'false']}, nemesis=PAUSES | {'commands': {'a': '{var.level}'}})
    searched = sever(CANNOT_RUN, 'run', 'test.yaml', '--search', '3', '--json')['searched']
    assert searched['values']['level']['false']['cannot run'] in (1, 2), searched


def test_a_fault_that_has_ended_excuses_no_command():
    write(timeline=[{'at': '100ms', 'pause': 'n1'}, {'at': '200ms', 'resume': 'n1'},
                    {'at': '1s', 'name': 'a', 'run': {'node': 'n1', 'command': 'false'}}])
    assert 'interrupt' not in sever(CANNOT_RUN, 'run', 'test.yaml')


def test_a_broken_check_does_not_fail_a_seed_whose_control_run_is_interrupted():
    """The first control run ends only when the second one has begun to hang."""
    with tempfile.TemporaryDirectory(dir='/dev/shm') as shared:
        script = ('case {dir} in */seed-2/control*) touch $0; sleep 60;; '
                  '*/control*) until [ -e $0 ]; do sleep 0.1; done;; esac; exit 1')
        check = {'node': 'n1', 'command': ['sh', '-c', script, f'{shared}/hangs']}
        write(timeline=[{'at': '500ms', 'pause': 'n1', 'for': '200ms'},
                        {'at': 'end', 'check': check}], expect=['checks pass'])
        output = sever(CANNOT_RUN, 'run', 'test.yaml', '--search', '3', '--jobs', '2')
        assert Path(shared, 'hangs').exists() and 'the test is broken' in output, output


def test_the_seeds_of_a_search_leave_the_project_alone():
    step = {'node': 'n1', 'command': ['sh', '-c', 'echo new >$0/notes', '{experiment_dir}']}
    write(duration='500ms', timeline=[{'at': '100ms', 'run': step}])
    Path('notes').write_text('old')
    sever(PASS, 'run', 'test.yaml', '--search', '2', '--out', 'out')
    assert Path('notes').read_text() == 'old' and not list(Path('out').rglob('.view'))


@pytest.mark.parametrize('cluster', [
    {'network': 'routes'}, {'network': 'lab'},
    {'network': 'localhost', 'nodes': {'n1': 7001}}], ids=lambda cluster: cluster['network'])
def test_a_node_inherits_no_descriptor_of_the_caller(cluster):
    if cluster['network'] == 'localhost':
        cluster = cluster | {'launcher': 'sh node.sh 127.0.0.1'}
    else:
        cluster = cluster | {'nodes': 1, 'ports': {'client': 7001},
                             'command': 'sh {experiment_dir}/node.sh {address}'}
    Path('node.sh').write_text('! ls -l /proc/$$/fd/ | grep lock && '
                               'exec python3 -m http.server -b $1 7001')
    write(duration='500ms', cluster=cluster, workload={})
    with open('lock', 'w') as lock:
        sever(PASS, 'run', 'test.yaml', pass_fds=[lock.fileno()])
