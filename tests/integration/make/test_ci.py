"""Tests the stages of tests/ci.sh with a mock of make, and the progress of a build."""
import math
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

REQUIRES = ['git', 'make']
TESTS = Path(__file__).resolve().parents[2]
OPTIONAL = ['asan', 'dist', 'images', 'kubernetes', 'systems', 'truth', 'virtual']


def run(status: int, *words: str, **variables: str) -> str:
    done = subprocess.run(words, env={'PATH': f'{Path.cwd()}:{os.environ["PATH"]}', **variables},
                          text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == status, done.stdout
    return done.stdout


def mock(name: str, script: str) -> None:
    Path(name).write_text(f'#!/bin/sh\n{script}\n')
    Path(name).chmod(0o755)


def setup_function() -> None:
    os.makedirs('tests/lint')
    shutil.copy(TESTS / 'lint/base.py', 'tests/lint')
    for name in 'ci.sh', 'progress.sh':
        shutil.copy(TESTS / name, 'tests')
    for name in 'nice', 'chrt':  # The tests must not depend on idle time.
        mock(name, 'shift 2; exec "$@"')


def commit() -> None:
    run(0, 'git', 'init')
    run(0, 'git', '-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit',
        '--allow-empty', '-m', 'Change')


def read_results(output: str) -> dict[str, str]:
    return dict(re.findall(r'(?m)^  (\S+) +(.*)', output.partition('== ci: slice')[2]))


def test_all_stages_run_and_all_failures_are_reported() -> None:
    mock('make', 'case "$*" in *" test" | *" lint") exit 2 ;; esac')
    mock('tests/lint/run.sh', 'exec sleep 1000')  # The work in the background must be stopped.
    output = run(1, 'tests/ci.sh', SLICE='3')
    assert re.match(r'passed \(\d+ s; \d+ s of CPU', read_results(output)['test-all'])
    assert read_results(output)['asan'].startswith('passed (part 4/')
    assert output.endswith('SLICE=3 tests/ci.sh test lint\n')
    assert 'no stage' in run(2, 'tests/ci.sh', 'tset')


def test_a_stage_is_prepared_beside_earlier_stages_but_not_beside_itself() -> None:
    mock('tests/lint/run.sh', 'exec flock lock sh -c "touch began; exec sleep 1000"')
    mock('make', 'case "$*" in *" test") until [ -e began ]; do sleep 0.1; done ;;\n'
                 '*" lint") flock --nonblock lock true ;; esac')
    run(0, 'tests/ci.sh', 'test', 'lint')


def test_every_part_goes_first_in_some_slice() -> None:
    mock('make', 'case "$*" in *check) echo "$TEST_PART" >>parts ;; esac')
    orders = [list(read_results(run(0, 'tests/ci.sh', '--plan', SLICE=str(number))))
              for number in range(len(OPTIONAL))]
    firsts = [order[-len(OPTIONAL)] for order in orders]
    assert sorted(firsts) == OPTIONAL
    for turn in range(6):
        run(0, 'tests/ci.sh', 'asan', SLICE=str(firsts.index('asan') + turn * len(OPTIONAL)))
    assert sorted(Path('parts').read_text().split()) == [f'{part}/6' for part in range(1, 7)]
    for count in re.findall(r'part \d+/(\d+)', run(0, 'tests/ci.sh', '--plan')):
        assert math.gcd(int(count), len(OPTIONAL)) == 1


def test_the_time_limit_leaves_out_only_optional_stages() -> None:
    mock('make', 'case "$*" in *CONFIG=?san*) ;; *) [ -z "$TEST_DEADLINE$TEST_PART" ] ;; esac')
    commit()
    results = read_results(run(0, 'tests/ci.sh', CI_MINUTES='0'))
    assert all(results[stage].startswith('passed') for stage in ('asan-unit', 'tsan', 'compare'))
    assert {f'{suite}-smoke' for suite in ('dist', 'images', 'systems', 'kubernetes')} < {*results}
    possible = [stage for stage in results if 'because it needs' not in results[stage]]
    late = OPTIONAL + [stage for stage in possible if stage.endswith('-smoke')][1:]
    for stage in possible:
        assert results[stage].startswith('left out' if stage in late else 'passed')


def test_every_smoke_test_goes_first_in_some_slice() -> None:
    orders = [list(read_results(run(0, 'tests/ci.sh', '--plan', SLICE=str(number))))
              for number in range(4)]
    assert len({order[order.index('lint') + 1] for order in orders}) == 4


def test_only_the_integration_tests_of_threads_are_divided() -> None:
    mock('make', 'case "$*" in *check) echo "$3:$TEST_PART" >>parts; [ $3 = SUITE=slow ] ;; esac')
    run(1, 'tests/ci.sh', 'tsan', SLICE='1')
    assert Path('parts').read_text().split() == ['SUITE=quick:', 'SUITE=slow:2/6']


def test_the_analyzers_get_the_last_landed_commit_unless_everything_is_wanted() -> None:
    mock('make', 'echo "base: $LINT_BASE."')
    commit()
    landed = run(0, 'git', 'rev-parse', 'HEAD').strip()
    run(0, 'git', 'add', 'make')
    commit()
    assert f'base: {landed}.' in run(0, 'tests/ci.sh', 'lint')
    assert 'base: .' in run(0, 'tests/ci.sh', 'lint', ALL='1')


def test_the_base_of_the_analyzers_is_the_last_landed_commit_with_other_sources() -> None:
    commits = []
    for text in 'abc':
        Path('source').write_text(text)
        run(0, 'git', 'init')
        run(0, 'git', 'add', 'source')
        commit()
        commits.append(run(0, 'git', 'rev-parse', 'HEAD'))
    assert run(0, 'python3', 'tests/lint/base.py') == commits[1]
    for landed in commits[0], commits[2]:
        run(0, 'git', 'update-ref', 'refs/remotes/origin/main', landed.strip())
        assert run(0, 'python3', 'tests/lint/base.py') == commits[0]


def test_pytest_starts_no_test_and_no_fixture_after_the_deadline() -> None:
    Path('test_late.py').write_text('def setup_module(): assert False\ndef test_it(): pass\n')
    assert '1 skipped' in run(0, sys.executable, '-Bm', 'pytest', '-p', 'rotation', 'test_late.py',
                              PYTHONPATH=f'{TESTS}/lib', TEST_DEADLINE='1')


def test_a_stage_that_cannot_work_is_left_out_with_the_reason() -> None:
    mock('uname', 'echo aarch64')
    assert read_results(run(0, 'tests/ci.sh', 'images-smoke', 'compare')) == {
        'images-smoke': 'left out, because it needs x86-64',
        'compare': 'left out, because it needs git-history'}


def test_every_commit_changes_the_slice() -> None:
    for expected in 1, 2, 3:
        commit()
        assert f'ci: slice {expected}\n' in run(0, 'tests/ci.sh', '--plan', 'asan')


def test_a_build_shows_a_few_lines_of_progress_and_its_error() -> None:
    Path('Makefile').write_text('all: $(shell seq 100); @echo broken; false\n'
                                '$(shell seq 100): ; @echo "$(STEP_MARK) CC $@"\n')
    output = run(2, 'tests/progress.sh', 'it', 'make')
    assert re.findall(r'(\d+)%', output) == ['20', '40', '60', '80', '100']
    assert 'broken' in output and 'CC' not in output
