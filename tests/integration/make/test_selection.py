"""Tests which tests `make check` selects, in a copy of the sources."""
import os
import shutil
import subprocess
from pathlib import Path

REQUIRES = ['git', 'make']
TOP = Path(__file__).resolve().parents[3]


def run(*words):
    return subprocess.run(words, env={'PATH': os.environ['PATH']}, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


def setup_function():
    shutil.copy(TOP / 'Makefile', '.')
    for name in '.ci', 'proxy', 'ctl', 'chaos', 'examples', 'tests':
        shutil.copytree(TOP / name, name, symlinks=True, ignore=shutil.ignore_patterns('corpus'))


def plan(*variables):
    return run('make', '--dry-run', '--old-file=build-tests', 'MAKE=true', 'check', *variables)


def test_several_goals_get_one_make_each_in_their_order():
    assert run('make', '-j3', 'MAKE=echo', 'clients', 'all').split() == [
        '--no-print-directory', 'clients', '--no-print-directory', 'all']


def plan_after_change(file, config='asan'):
    with open(file, 'a') as text:
        text.write('\n')
    output = plan(f'CONFIG={config}', 'TEST_SINCE=HEAD')
    run('git', 'checkout', file)
    return output


def test_a_change_selects_the_sanitized_tests_that_use_the_file():
    for words in ['init'], ['add', '.'], ['commit', '-m', 'Start']:
        run('git', '-c', 'user.name=test', '-c', 'user.email=test@localhost', '-c', 'gc.auto=0',
            *words)
    output = plan_after_change('proxy/clock/clock_control.c')
    assert 'run/test_checks.py' in output and 'integration/severd/' in output
    output = plan_after_change('tests/integration/lib/harness.py')
    assert 'run/test_checks.py' in output and 'severd/test_lab' not in output
    output = plan_after_change('chaos/history/parse.c', 'tsan')
    assert 'unit/chaos/run/' in output and 'unit/proxy/' not in output
    output = plan_after_change('chaos/doc/SEVER.md')
    assert 'unit/proxy/' in output and 'integration/' not in output
    os.remove('examples/raftkv/core/raft.c')
    output = plan('CONFIG=asan', 'TEST_SINCE=HEAD')
    assert 'severd/test_routed' in output and 'severd/test_capture' not in output


def test_a_test_in_the_wrong_place_is_refused():
    Path('tests/integration/run/cut_test.py').write_text('def test_cut(): pass\n')
    assert 'nothing runs the tests in tests/integration/run/cut_test.py:' in plan()


def test_each_test_is_in_exactly_one_of_the_two_suites() -> None:
    quick, slow, both = ({word for word in plan(*suite).split() if '/test_' in word or '::' in word}
                         for suite in (['SUITE=quick'], ['SUITE=slow'], []))
    assert quick and slow and not quick & slow and quick | slow == both


def test_only_finds_a_slow_test_and_its_packages() -> None:
    output = run('make', '--dry-run', 'test', 'ONLY=run/test_checks.py')
    assert 'integration/run/test_checks.py' in output and 'image test-all' in output
