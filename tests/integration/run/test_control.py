"""Tests that a verdict compares a run with its baseline and with a run without faults."""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
RAFTKV = ('raftkv --id {name} --bind {address} --peer-port 16379 --peers {name}={address}:16379 '
          '--data {dir}/kv --election-timeout 100ms --heartbeat 20ms')
KILL = {'at': '300ms', 'kill': 'n1', 'for': '100ms'}
STARTED_ONCE = 'test $(wc -l <{dir}/starts) = 1'


def write(*steps, before='', cluster=(), **keys):
    """Each node counts its starts, so that a check can tell whether the fault has happened."""
    Path('e.yaml').write_text(json.dumps({
        'name': 'control', 'duration': '1s', 'timeline': steps, 'expect': ['no node crashes'],
        'cluster': {'network': 'lab', 'nodes': 1, 'ports': {'client': 6379},
                    'command': ['sh', '-c', 'echo >>{dir}/starts; %s exec %s' % (before, RAFTKV)],
                    'ready': {'within': '60s'}, **dict(cluster)}, **keys}))


def command(line, **keys):
    return {'node': 'n1', 'command': ['sh', '-c', line], **keys}


def check(line, **keys):
    return {'at': 'end', 'check': command(line, **keys)}


def result_of(status, *words, **options):
    shutil.rmtree('out', ignore_errors=True)
    return sever(status, *(words or ['run']), 'e.yaml', '--json', '--out', 'out', **options)


def test_a_command_that_is_too_slow_without_faults_is_no_known_failure():
    progress = 'while :; do cksum /proc/uptime | tr 0-9 g-p; sleep 0.1; done'
    write(KILL, workload={'command': ['sh', '-c', progress]}, expect=['command succeeds'],
          expected=['fail command succeeds'])
    assert "give it a longer 'duration'" in ' '.join(sever(CANNOT_RUN, 'test', 'e.yaml').split())


def test_a_check_that_only_the_fault_breaks_fails():
    write(KILL, check(STARTED_ONCE))
    assert result_of(FAIL)['control'] == {'verdict': 'pass', 'directory': None}
    assert not Path('out/control').exists()


def test_every_report_shows_a_broken_check():
    write(KILL, check('false'), expected='fail')
    result = result_of(CANNOT_RUN)
    assert result['obstacle_cause'] == 'broken-test'
    assert Path(result['control']['directory'], 'n1/data/starts').read_text() == '\n'
    for name in 'report.txt', 'report.html', 'junit.xml', 'journal.json':
        assert 'fails without any fault too' in Path('out', name).read_text(), name
    assert '<failure' not in Path('out/junit.xml').read_text()
    assert result_of(CANNOT_RUN, 'test')['tests'][0]['result'] == 'cannot run'


def test_a_control_works_in_a_directory_with_a_long_path():
    os.mkdir('d' * 120)
    os.chdir('d' * 120)
    write(KILL, check('false'))
    assert result_of(CANNOT_RUN)['control']['verdict'] == 'fail'


def test_another_exit_status_is_another_failure():
    write(KILL, check('exit $((10 + $(wc -l <{dir}/starts)))'))
    result_of(FAIL)


def test_some_checks_get_no_control():
    during = [KILL | {'for': '500ms'}, {'at': '400ms', 'check': 'false'}]
    for steps in [check('false')], [KILL, check('false', needs_fault=True)], during:
        write(*steps)
        assert 'control' not in result_of(FAIL)


def test_a_mistake_in_a_check_during_a_fault_is_a_broken_test():
    mistake = {'at': '400ms', 'check': [sys.executable, '-c', 'import nosuch']}
    write(KILL | {'for': '500ms'}, mistake, expected='fail checks pass')
    assert "add 'needs_fault: true'" in str(result_of(CANNOT_RUN, 'test')['tests'][0])


def test_a_control_provides_the_baseline_after_a_fault_at_the_start():
    for condition, status in (STARTED_ONCE, FAIL), ('test {name} = n2', PASS):
        client = {'add': condition + ' && echo {value} >>{dir}/../../set',
                  'final': 'cat {dir}/../../set 2>/dev/null || true', 'on_node': True}
        write(KILL | {'at': '0s'}, cluster={'nodes': 2, 'system': 'client', 'client': client},
              workload={'kind': 'set', 'clients': 2, 'rate': 20, 'timeout': '10s'},
              duration='3s', expect=['serves again'], audit={'within': '1s'})
        result = result_of(status)
        assert status == PASS or result['expectations'][0]['summary'].startswith('n1 ')


def test_a_run_step_may_be_the_fault():
    write({'at': '0s', 'run': command('touch {dir}/damage')}, KILL, check('! ls {dir}/damage'))
    result_of(FAIL)


def test_a_run_step_may_prepare_a_broken_check():
    write({'at': '0s', 'run': command('touch {dir}/dump')}, KILL, check('grep typo {dir}/dump'))
    result_of(CANNOT_RUN)


def test_an_unprivileged_user_gets_a_control():
    user = {} if os.getuid() else {'user': 65534, 'group': 65534, 'extra_groups': []}
    with tempfile.TemporaryDirectory(dir='/tmp') as directory:
        os.chdir(directory)
        for program in 'sever', 'severd', 'raftkv':
            shutil.copy(shutil.which(program), directory)
        os.chown(directory, user.get('user', -1), -1)
        os.environ['PATH'] = directory + ':' + os.defpath
        write(KILL, check('false'))
        assert result_of(CANNOT_RUN, **user)['control']['verdict'] == 'fail'


def test_an_interrupted_control_leaves_the_failure_and_no_process():
    os.mkfifo('fifo')
    write(KILL, check(STARTED_ONCE + ' && exec sleep 99 >{experiment_dir}/fifo'))
    with subprocess.Popen(['sever', 'run', 'e.yaml', '--out', 'out']) as run:
        with open('fifo') as fifo:
            run.send_signal(signal.SIGINT)
            assert fifo.read() == ''
        assert run.wait() == -signal.SIGINT
    verdict = json.loads(Path('out/journal.json').read_text())['verdict']
    assert verdict['verdict'] == 'fail' and 'did not finish' in str(verdict['warnings'])


def test_a_crash_on_a_full_disk_of_the_host_is_no_failure():
    write(KILL, before=STARTED_ONCE + ' || cat /dev/zero >{dir}/filler &&',
          cluster={'ready': {'within': '5s'}})
    mount = 'mkdir out && mount -t tmpfs -o size=8m,mode=755 tmpfs out && exec "$@"'
    result = result_of(CANNOT_RUN, before=['unshare', '-rm', 'sh', '-c', mount, 'sh'])
    assert result['obstacle_cause'] == 'broken-test' and 'full' in result['obstacle']


def test_a_node_must_serve_what_it_served_before():
    keys = {'cluster': {'nodes': 2}, 'expect': ['serves again'], 'audit': {'within': '1s'}}
    probe = {'shell': STARTED_ONCE, 'on_node': True, 'timeout': '10s'}
    write(KILL, probes={'up': probe}, **keys)
    result = result_of(FAIL)
    assert result['baseline']['nodes']['n1']['probes'] == ['up']
    assert 'n1 had answered the probe up' in result['expectations'][0]['summary']
    write(KILL, probes={'up': probe | {'shell': 'test {name} = n2'}}, **keys)
    assert result_of(PASS)['baseline']['nodes']['n1']['probes'] == []


def test_a_known_dip_does_not_cover_one_node_that_never_serves_again():
    dip = 'availability at least 99%'
    probe = {'shell': STARTED_ONCE, 'on_node': True, 'every': '50ms', 'timeout': '10s'}
    write(KILL | {'at': '1500ms'}, duration='2200ms', probes={'up': probe}, cluster={'nodes': 2},
          audit={'within': '1s'}, expect=[dip], expected=['fail ' + dip])
    assert 'n1 had answered the probe up' in str(result_of(FAIL, 'test'))
    assert 'the outage lasted until the end' in Path('out/report.txt').read_text()


def test_a_suite_keeps_the_data_of_one_passing_seed():
    write(KILL)
    runs = result_of(PASS, 'test', '--seeds', '2')['tests'][0]['runs']
    assert [Path(run['directory'], 'n1/data/starts').exists() for run in runs] == [True, False]
    assert all(Path(run['directory'], 'n1/log').exists() for run in runs)
