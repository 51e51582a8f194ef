"""Tests tests/runner on a copy, with shell scripts and Python files as the test programs."""
import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from harness import wait_until

TESTS = Path(__file__).resolve().parents[2]
# Each case is a shell function. It passes unless it returns 1 to fail or 2 to be skipped.
PROGRAM = '''#!/bin/sh
%s
for name in %s; do
    if [ "$SEVER_LIST_TESTS" ]; then echo "[   CASE   ] $name"; continue; fi
    [ "${CMOCKA_TEST_FILTER:-$name}" = $name ] || continue
    echo "[ RUN      ] $name"
    echo $name >>started
    $name
    case $? in
    0) echo "[       OK ] $name" ;;
    2) echo "[  SKIPPED ] $name" ;;
    *) echo "[  FAILED  ] $name"; status=1 ;;
    esac
done
exit ${status:-0}
'''
PYTHON_CASES = '''
import os
import pytest
from harness import note_repetition

def test_changes_its_process():
    os.environ['CHANGED'] = '1'
    open('file', 'x')
    note_repetition('it was too early')

def test_has_a_process_and_a_directory_of_its_own():
    assert 'CHANGED' not in os.environ and not os.listdir()

def test_is_skipped():
    pytest.skip('the moon is down')

def test_fails():
    assert 1 + 1 == 3

def test_crashes():
    os._exit(0)
'''


def setup_function():
    shutil.copytree(TESTS / 'runner', 'tests/runner')
    for name in ('run.sh', 'lib/namespaces.py', 'integration/conftest.py', 'integration/pytest.ini',
                 'integration/lib/harness.py', 'lib/rotation.py'):
        Path('tests', name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(TESTS / name, f'tests/{name}')
    for name in 'durations', 'expected', 'rules':
        write_table(name)
    os.environ.pop('RUN_AT_MNT', None)


def write_table(name, *rows):
    Path(f'tests/runner/{name}.txt').write_text('\n'.join(rows))


def write_program(name, **cases):
    path = Path('tests', name)
    path.parent.mkdir(exist_ok=True)
    functions = ''.join(f'{case}() {{ {body}; }}\n' for case, body in cases.items())
    path.write_text(PROGRAM % (functions, ' '.join(cases)))
    path.chmod(0o755)
    return path


def run(status, *words):
    done = subprocess.run(['tests/run.sh', *words], text=True, stdout=subprocess.PIPE)
    assert done.returncode == status, done.stdout
    return done.stdout


def take_started():
    names = Path('started').read_text().split()
    os.remove('started')
    return names


def test_the_longest_cases_start_first_and_timed_ones_last():
    unit = write_program('unit/test_u', u1=':', u2=':')
    program = write_program('integration/test_i', timed=':', new=':', short=':', long=':')
    write_table('durations', '9 integration/test_i::long', '5 unit/test_u',
                '2 integration/test_i::short', '99 integration/test_i::timed')
    write_table('rules', 'timed integration/*::timed')
    output = run(0, '-j1', '-l', 'all', unit, program)
    assert output.endswith('\nall: 6 passed, 0 failed, 0 skipped\n')
    assert take_started() == ['long', 'u1', 'u2', 'short', 'new', 'timed']


def test_a_timed_case_waits_for_the_end_of_all_others():
    programs = [write_program('integration/test_a', slow='sleep .5; touch ended'),
                write_program('integration/test_b', timed='test -e ended')]
    write_table('rules', 'timed integration/test_b::timed')
    assert ': 2 passed' in run(0, *programs)


def test_each_job_is_repeated_on_request():
    assert ': 6 passed' in run(0, '-n3', write_program('integration/test_i', a=':', b=':'))


def test_cases_are_selected_by_parts_of_their_names():
    program = write_program('integration/test_i', apple=':', pear=':', plum=':')
    run(0, '-j1', '-k', 'app', '-k', 'plum', program)
    assert take_started() == ['apple', 'plum']
    run(1, '-k', 'app', '-k', 'cherry', program)
    assert not Path('started').exists()


def test_the_parts_of_a_suite_run_each_case_once() -> None:
    program = write_program('integration/test_i', **dict.fromkeys('abcdefgh', '[ ! "$TEST_PART" ]'))
    for part in '1/3', '2/3', '3/3':
        os.environ['TEST_PART'] = part
        assert f'takes only part {part}' in run(0, '-x', f'{program}::h', program)
    assert sorted(take_started()) == list('abcdefg')
    os.environ['TEST_PART'] = '4/3'
    run(1, program)


def test_no_case_starts_after_the_deadline() -> None:
    os.environ['TEST_DEADLINE'] = '1'
    output = run(0, write_program('integration/test_i', a=':', b=':'))
    assert 'the time limit was reached\n      integration/test_i (2)' in output
    assert not Path('started').exists()


def test_durations_are_added_to_those_of_earlier_runs() -> None:
    Path('times').write_text('7 integration/test_i::slow\n9 unit/test_other\n')
    run(1, '-d', 'times', write_program('integration/test_i', new='sleep 2', slow='false'))
    lines = Path('times').read_text().splitlines()
    assert lines[1].endswith(' integration/test_i::new')
    assert lines[2:] == ['7 integration/test_i::slow', '9 unit/test_other']


def test_the_results_are_written_as_json() -> None:
    program = write_program('integration/test_i', a=':', b='false', c='return 2')
    run(1, '-r', 'results', program)
    assert {row['target']: row['result'] for row in json.loads(Path('results').read_text())} == {
        f'{program}::a': 'pass', f'{program}::b': 'fail', f'{program}::c': 'skip'}


def test_the_printed_command_repeats_only_the_failed_case():
    for kind in 'unit', 'integration':
        output = run(1, write_program(f'{kind}/test_x', good=':', bad='echo why; false'))
        assert '| why\n' in output and output.endswith(': 1 passed, 1 failed, 0 skipped\n')
        take_started()
        assert subprocess.getstatusoutput(re.search(r'run it again .*?\): (.*)', output)[1])[0] == 1
        assert take_started() == ['bad']


def test_a_program_that_stops_early_or_hangs_fails():
    programs = [write_program('unit/test_early', good=':', leaves='exit 0'),
                write_program('unit/test_empty'), write_program('integration/test_empty'),
                write_program('unit/test_status', good='status=23'), 'tests/unit/test_missing']
    assert run(1, *programs).endswith(': 2 passed, 5 failed, 0 skipped\n')
    assert 'timed out' in run(1, '-t1', write_program('unit/test_hang', hangs='sleep 600'))


def test_a_failed_teardown_of_a_group_is_a_failure():
    program = write_program('unit/test_x', good='trap "echo \'[  FAILED  ] GROUP TEARDOWN\'" EXIT')
    assert run(1, program).endswith(': 1 passed, 1 failed, 0 skipped\n')


def test_an_interrupt_stops_the_jobs():
    program = write_program('unit/test_hang', hangs='echo $$ >new; mv new pid; sleep 600')
    with subprocess.Popen(['tests/run.sh', program]) as runner:
        wait_until(Path('pid').exists)
        runner.send_signal(signal.SIGTERM)
    assert runner.returncode == 130 and not Path('/proc', Path('pid').read_text().strip()).exists()


def test_an_interrupted_python_case_leaves_no_directory_and_no_server():
    Path('tests/integration/test_p.py').write_text(f'''
import subprocess
def test_hangs():
    subprocess.run('exec 9>{os.getcwd()}/lock; flock 9; ln -s $PWD {os.getcwd()}/case;'
                   'exec sleep 600',
                   shell=True, start_new_session=True)
''')
    with subprocess.Popen(['tests/run.sh', 'tests/integration/test_p.py']) as runner:
        wait_until(Path('case').exists)
        runner.send_signal(signal.SIGTERM)
    assert not Path('case').exists()
    subprocess.run(['flock', '--wait', '20', 'lock', 'true'], check=True)


def test_a_python_file_without_cases_says_why():
    file = Path('tests/integration/test_p.py')
    file.write_text('import pytest\npytest.importorskip("moon")\n')
    assert "skipped: could not import 'moon'" in run(0, file)
    assert 'does not list this' in run(1, '-s', file)
    file.write_text('')
    assert 'has run no test' in run(1, file)


def test_a_python_case_without_the_prefix_is_refused():
    Path('tests/integration/test_p.py').write_text('def test_cuts(): pass\ndef cut(): pass\n')
    assert 'Nothing uses cut.' in run(1, 'tests/integration/test_p.py')


def test_an_exception_in_a_thread_fails_its_case_unless_it_is_a_socket_error():
    Path('tests/integration/test_p.py').write_text('''
import pytest, threading
@pytest.mark.parametrize('code', ['assert 0', '1 / 0', 'raise ConnectionResetError'])
def test_thread(code):
    thread = threading.Thread(target=exec, args=[code])
    thread.start()
    thread.join()
''')
    output = run(1, 'tests/integration/test_p.py')
    assert output.endswith(': 1 passed, 2 failed, 0 skipped\n') and 'Reset' not in output


def test_skips_and_repetitions_are_listed_and_must_be_expected_in_ci():
    programs = [write_program('unit/test_a', gone='echo "[  REASON  ] it needs a moon"; return 2'),
                write_program('unit/test_b', part='echo "[ OMITTED  ] it is dark"',
                              twice='echo "[  REPEAT  ] it rained"; echo "[  REPEAT  ] it rained"')]
    output = run(0, *programs)
    assert output.endswith('''
  repeated: it rained
      unit/test_b::twice (2 times)
  skipped: in part, because it is dark
      unit/test_b::part
  skipped: it needs a moon
      unit/test_a::gone
tests: 2 passed, 0 failed, 1 skipped
''')
    rows = ['skip unit/test_a::* it needs a moon', 'skip * in part, * dark', 'repeat * it rained']
    write_table('expected', *rows)
    assert run(0, '-s', *programs).endswith(': 2 passed, 0 failed, 1 skipped\n')
    for wrong in 'skip * it rained', 'repeat unit/test_a* it rained', 'repeat * it snowed':
        write_table('expected', *rows[:2], wrong)
        assert 'FAIL  unit/test_b::twice was repeated: it rained' in run(1, '-s', *programs)


def test_python_cases_are_reported_like_the_others():
    Path('tests/integration/test_p.py').write_text(PYTHON_CASES)
    output = run(1, 'tests/integration/test_p.py')
    assert output.endswith(': 2 passed, 2 failed, 1 skipped\n'), output
    for part in 'repeated: it was too early', 'skipped: the moon is down', 'assert (1 + 1) == 3':
        assert part in output
    command = re.search(r'run it again .*?\): (.*)::test_fails', output)[1]
    assert '2 failed, 2 passed, 1 skipped' in subprocess.getoutput(command)
    Path('tests/integration/test_p.py').write_text(PYTHON_CASES + 'import missing\n')
    assert "No module named 'missing'" in run(1, 'tests/integration/test_p.py')
