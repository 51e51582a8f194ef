"""A replay of a failure that passes is followed by variations, here in real time."""
import json
import shutil
import signal
import subprocess
import time
from pathlib import Path

from harness import FAIL, PASS, UNKNOWN, sever

LOSS = 'no acknowledged write lost'
STORED = Path(__file__).resolve().parent / 'replays'
# Each restart takes the next line of the plan as a command.
SERVER = """#!/bin/sh
plan=${0%/*}/plan
[ ! -e "$1/db" ] || eval "$(head -n 1 "$plan"; sed -i 1d "$plan")"
exec raftkv --id n1 --bind $2 -p $3 --data "$1/db"
"""
EXPERIMENT = f"""name: test
duration: 800ms
cluster:
  nodes: 1
  command: ./server {{dir}} {{address}} {{port.client}}
  ports: {{client: 6379}}
  leader: role:leader
workload: {{kind: set, clients: 1, rate: 100}}
audit: {{catch_up: 100ms}}
timeline: [{{at: 400ms, kill: leader, for: 10ms}}]
expect: [{LOSS}, logs never match "BUG"]
"""
WORK, LOSE = 'true', 'rm -r "$1/db"'


def set_plan(*restarts):
    Path('plan').write_text(''.join(line + '\n' for line in restarts))
    shutil.rmtree('out', ignore_errors=True)


def follow_plan(status, words, *restarts):
    set_plan(*restarts)
    return sever(status, f'{words} --out out', stderr=None)


def record_failure():
    follow_plan(FAIL, 'run test.yaml', LOSE)
    shutil.copy('out/replay.yaml', 'bug.yaml')


def setup_function():
    Path('test.yaml').write_text(EXPERIMENT)
    Path('server').write_text(SERVER)
    Path('server').chmod(0o755)


def test_a_lucky_run_does_not_pass():
    record_failure()
    result = follow_plan(FAIL, 'run bug.yaml --variations 5 --jobs 1 --json', WORK, WORK, LOSE)
    assert (result['seed'], result['directory']) == (1, 'out') and 'different_failure' not in result
    assert result['variations']['directory'] == 'out/variation-2', result
    assert sorted(path.name for path in Path('out').glob('var*')) == [
        'variation-2', 'variation-2.yaml']
    assert 'kill: "leader"' in Path('out/variation-2.yaml').read_text()
    for name in 'report.txt', 'report.html', 'junit.xml':
        assert 'in variation 2' in Path('out', name).read_text(), name
    assert 'shrink out/variation-2 instead' in subprocess.getoutput('sever shrink out')
    assert 'variations' not in follow_plan(PASS, 'run bug.yaml --seed 1 --json', WORK, LOSE)


def test_a_suite_reports_a_fix_and_a_different_failure():
    record_failure()
    bug = Path('bug.yaml')
    bug.write_text(bug.read_text().replace('failure: {',
                                           'failure: {failures: 3, runs: 10, variations: 2, '))
    output = follow_plan(PASS, 'test bug.yaml')
    assert '0 of 2 runs failed; 3 in 10 did before' in output and 'may have missed' in output
    assert 'a different failure' in follow_plan(FAIL, 'test bug.yaml --jobs 1', WORK, 'echo BUG')


def test_a_server_that_stays_down_is_no_fix():
    record_failure()
    output = follow_plan(FAIL, 'run bug.yaml --variations 2 --jobs 1', WORK, 'exit 1')
    assert 'in variation 1, n1 crashed' in output and Path('out/variation-1/n1/log').exists()
    output = follow_plan(UNKNOWN, 'run bug.yaml --variations 2 --jobs 1', WORK, 'kill -9 $$')
    assert 'variation 1 has no verdict' in output


def test_a_replay_of_the_last_release_gets_variations():
    shutil.copy(STORED / '3d6919b-real-replay.yaml', 'bug.yaml')
    assert 'in variation 1' in follow_plan(FAIL, 'test bug.yaml --jobs 1', WORK, LOSE)
    shutil.copy('out/1-bug-1/replay.yaml', 'bug.yaml')
    assert 'in variation 1' in follow_plan(FAIL, 'test bug.yaml --jobs 1', WORK, LOSE)


def test_interrupted_variations_are_no_pass():
    record_failure()
    set_plan()
    run = subprocess.Popen('sever run bug.yaml --out out --json'.split(), stdout=subprocess.PIPE)
    while run.poll() is None and not list(Path('out').glob('variation-*')):
        time.sleep(0.01)
    run.terminate()
    assert json.loads(run.communicate()[0])['verdict'] == 'cannot run'
    assert run.returncode == -signal.SIGTERM and not list(Path('out').glob('variation-*'))
