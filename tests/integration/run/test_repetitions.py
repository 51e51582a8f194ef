"""Tests that a control run leaves the user's files alone, and has a time limit of its own."""
import ctypes
import errno
import json
import os
import shutil
import struct
from pathlib import Path

import pytest

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, also_as_nobody, sever

REQUIRES = ['namespaces']
RAFTKV = ('raftkv --id {name} --bind {address} --peer-port 16379 --peers {name}={address}:16379 '
          '--data {dir}/kv --election-timeout 100ms --heartbeat 20ms')
KILL = {'at': '300ms', 'kill': 'n1', 'for': '100ms'}
# These tests fail if the node has been restarted. The first argument is the node's directory.
TESTS = '''
cd "$2" && mkdir lock && grep -q clean state && rm input || exit 1
echo dirty >state
if [ $(wc -l <"$1/starts") = 1 ]; then
    echo passed >report; rm -rf screenshots lock
else
    echo failed >report; mkdir screenshots; exit 1
fi
'''
LANDLOCK_CREATE_RULESET = 444


def write(*steps, nodes=1, network='lab', **keys):
    Path('e.yaml').write_text(json.dumps({
        'name': 'repetitions', 'duration': '1s', 'timeline': steps, 'expect': ['no node crashes'],
        'cluster': {'network': network, 'nodes': nodes, 'ports': {'client': 6379},
                    'command': ['sh', '-c', 'echo >>{dir}/starts; exec ' + RAFTKV],
                    'ready': {'within': '60s'}}, **keys}))


def check(script, at='end', **keys):
    return {'at': at, 'check': {'command': ['sh', '-c', script], **keys}}


def run(status, *words, **options):
    shutil.rmtree('out', ignore_errors=True)
    return sever(status, *(words or ['run']), 'e.yaml', '--json', '--out', 'out', **options)


def run_tests_that_write(directory='{experiment_dir}', network='lab', **options):
    """Returns the result, after checking that the project is as the failed run has left it."""
    Path('tests.sh').write_text(TESTS)
    Path('state').write_text('clean')
    Path('input').touch()
    for leftover in 'lock', 'screenshots':
        shutil.rmtree(leftover, ignore_errors=True)
    write(KILL, check('sh {experiment_dir}/tests.sh {dir}/n1/data ' + directory), network=network)
    result = run(FAIL, **options)
    assert Path('report').read_text() == 'failed\n' and Path('state').read_text() == 'dirty\n'
    assert Path('screenshots').is_dir() and Path('lock').is_dir() and not Path('input').exists()
    assert not list(Path('out').glob('*control+*'))
    return result


def in_user_namespace(script):
    return {'before': ['unshare', '-rmn', 'sh', '-c', script + ' && exec "$@"', 'sh']}


WITHOUT_NAMESPACES = in_user_namespace(
    'ip link set lo up && echo 0 >/proc/sys/user/max_mnt_namespaces')


def refuse_landlock():
    program = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *line) for line in [
        (0x20, 0, 0, 0),  # Load the number of the system call, and compare it.
        (0x15, 0, 1, LANDLOCK_CREATE_RULESET),
        (0x06, 0, 0, 0x50000 | errno.ENOSYS),
        (0x06, 0, 0, 0x7fff0000)]))
    prctl, word = ctypes.CDLL(None).prctl, ctypes.c_long
    no_new_privileges, seccomp = 38, 22
    assert prctl(no_new_privileges, word(1), word(0), word(0), word(0)) == 0
    assert prctl(seccomp, word(2), struct.pack('HP', 4, ctypes.addressof(program))) == 0


@also_as_nobody
def test_a_control_run_neither_changes_the_project_nor_sees_leftovers():
    for directory in '{experiment_dir}', os.getcwd():
        assert run_tests_that_write(directory)['control'] == {'verdict': 'pass', 'directory': None}


@also_as_nobody
def test_a_tool_that_searches_the_project_finds_no_second_copy():
    write(KILL, check('find {experiment_dir} -name e.yaml; exit 2'))
    assert run(CANNOT_RUN)['control']['verdict'] == 'fail'


def test_shrinking_leaves_the_files_of_the_failed_run():
    write(KILL, check('wc -l <{dir}/n1/data/starts | tee -a {experiment_dir}/report | grep -qx 1'),
          duration='500ms')
    run(FAIL)
    assert sever(PASS, 'shrink', 'out', '--json')['reproduced']
    assert Path('report').read_text() == '2\n'
    assert not list(Path('out').glob('try-*'))


def test_a_copy_covers_a_project_that_contains_a_mount():
    os.mkdir('volume')
    options = in_user_namespace('mount -t tmpfs tmpfs volume')
    assert run_tests_that_write(os.getcwd(), **options)['control']['verdict'] == 'pass'


def test_without_namespaces_a_control_run_works_in_a_copy():
    if ctypes.CDLL(None).syscall(LANDLOCK_CREATE_RULESET, None, ctypes.c_long(0), 1) < 0:
        pytest.skip('this kernel lacks Landlock')
    options = {'network': 'routes', **WITHOUT_NAMESPACES}
    assert run_tests_that_write(**options)['control']['verdict'] == 'pass'
    assert 'may be broken' in str(run_tests_that_write(os.getcwd(), **options)['warnings'])
    write(KILL, check('sh {experiment_dir}/missing.sh'), network='routes')
    assert run(CANNOT_RUN, **WITHOUT_NAMESPACES)['control']['verdict'] == 'fail'


def test_without_any_private_view_the_control_run_is_not_tried():
    result = run_tests_that_write(network='routes', preexec_fn=refuse_landlock,
                                  **WITHOUT_NAMESPACES)
    assert result['control']['verdict'] == 'cannot run'
    assert 'was not tried' in str(result['warnings'])


def test_a_leftover_in_the_temporary_directory_does_not_break_the_test():
    write(KILL, check('mkdir $TMPDIR/lock 2>&- && test $(wc -l <{dir}/n1/data/starts) = 1'))
    assert run(FAIL)['control']['verdict'] == 'pass'


def test_a_home_directory_with_a_mount_stays_unchanged():
    home = Path.cwd() / 'home'
    (home / 'volume').mkdir(parents=True)
    os.mkdir('project')
    os.chdir('project')
    write(KILL, check('wc -l <{dir}/n1/data/starts >$HOME/report; false'))
    run(CANNOT_RUN, HOME=str(home), **in_user_namespace('mount -t tmpfs tmpfs ~/volume'))
    assert (home / 'report').read_text() == '2\n'


def test_another_message_is_another_failure():
    write(KILL, check('echo started $(wc -l <{dir}/n1/data/starts) times; exit 1'))
    assert Path(run(FAIL)['control']['directory'], 'check-1.log').read_text() == 'started 1 times\n'
    write(KILL, check('date +%T.%N; echo "pid $$ cannot read {dir}/dump or $(mktemp)"; exit 1'))
    run(CANNOT_RUN)


def test_a_check_on_the_remaining_nodes_is_tried_on_those():
    during = KILL | {'for': '600ms'}
    write(during, check('sh missing.sh', '400ms', node='rest'), nodes=2)
    assert run(CANNOT_RUN)['control']['verdict'] == 'fail'


def test_a_silent_error_during_a_fault_gets_a_control_run():
    write(KILL | {'for': '600ms'}, check('exit 7', '400ms'))
    run(CANNOT_RUN)


def test_a_check_that_has_passed_earlier_is_not_broken():
    once = 'mkdir {dir}/once'
    write(check(once, '0s'), KILL, check(once))
    assert 'control' not in run(FAIL)


def test_a_command_may_need_the_fault():
    command = ['sh', '-c', 'until [ -e {dir}/check-1.log ]; do sleep 0.05; done; exit 1']
    steps = KILL, check('true', '600ms')
    write(*steps, duration='30s', workload={'command': command})
    assert run(CANNOT_RUN)['control']['verdict'] == 'fail'
    write(*steps, duration='30s', workload={'command': command, 'needs_fault': True})
    assert 'control' not in run(FAIL)


def test_each_run_of_a_seed_has_its_own_time_limit():
    write(KILL, check('false'), duration='6s', expected=['fail checks pass'])
    assert 'fails without any fault too' in str(run(CANNOT_RUN, 'test', '--timeout', '11900ms'))


def test_a_failure_whose_control_run_was_cut_short_is_not_known():
    write(KILL, check('test $(wc -l <{dir}/n1/data/starts) = 1 && sleep 25'),
          expected=['fail checks pass'])
    assert 'did not finish' in str(run(UNKNOWN, 'test', '--timeout', '10s'))


def test_a_failure_whose_control_run_fails_otherwise_is_not_known():
    write(KILL, check('echo starts: $(wc -l <{dir}/n1/data/starts); false'),
          expected=['fail checks pass'])
    run(FAIL)
    assert 'in another way' in sever(UNKNOWN, 'test e.yaml')


def test_a_search_stops_once_its_test_is_broken():
    write(KILL, check('false'))
    assert run(CANNOT_RUN, 'run', '--search', 9, '--jobs', 1)['searched']['seeds'] == 1
