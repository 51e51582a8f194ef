"""Tests what a new user's first cluster needs: scripts, followers that do not serve, and JSON."""
import json
import re
import shutil
from pathlib import Path

from harness import CANNOT_RUN, PASS, sever

REQUIRES = ['namespaces']
STORE = Path(__file__).with_name('leader_store.py')
TIMELINE = 'timeline: [{at: 1s, pause: leader --for 300ms}]\nexpect: [linearizable]\n'


def run_template(status, leader_host, behaviour, pointer='#/entry/value'):
    """Runs what `sever init` writes, with a short timeline, and returns the completed requests."""
    shutil.copy(STORE, 'store.py')
    sever(PASS, 'init', '--out', 'test', '--port', 8000, '--role', 'http://{address}:8000/role',
          '--', 'python3', 'store.py', '{name}', leader_host, behaviour)
    text = Path('test/experiment.yaml').read_text().replace('duration: 25s', 'duration: 3s')
    text = text.replace('/keys/{key}"}', '/keys/{key}' + pointer + '"}', 1)
    text = text.replace('within: 60s', 'within: 60s' if status == PASS else 'within: 6s')
    text = text[:text.index('timeline:')] + TIMELINE
    Path('test/experiment.yaml').write_text(text)
    output = sever(status, 'run test/experiment.yaml --out out')
    history = Path('out/history.jsonl')
    events = map(json.loads, history.read_text().splitlines() if history.exists() else [])
    return output, [event for event in events if event['type'] in ('ok', 'fail', 'info')]


def test_followers_that_refuse_are_ready():
    _, events = run_template(PASS, '{address.n1}', 'refuse')
    assert {event['type'] for event in events if event['node'] != 'n1'} == {'fail'}
    assert 'n2 has started' in Path('out/n2/log').read_text()


def test_a_redirected_request_counts_for_the_node_that_answers():
    _, events = run_template(PASS, 'n1', 'redirect')
    served = [event for event in events if event['type'] == 'ok']
    assert {event['node'] for event in served} == {'n1'}
    assert len({event['process'] for event in served}) >= 6


def test_a_redirect_out_of_the_cluster_is_not_followed():
    _, events = run_template(PASS, '127.0.0.9', 'redirect')
    errors = {event['error'] for event in events if event['node'] != 'n1'}
    assert errors and all(e.startswith('HTTP 307 redirects to http://127.0.0.9') for e in errors)


def test_a_misspelt_field_is_named_while_sever_waits():
    output, _ = run_template(CANNOT_RUN, 'n1', 'refuse', '#/entry/valeu')
    assert 'waiting: n1 is not ready: the response has no JSON field /entry/valeu' in output
    assert re.search('still waiting: n1 .*: n1 has started', output)


def wrap(status, *command):
    shutil.rmtree('lab', ignore_errors=True)
    output = sever(status, 'wrap', '--nodes', 1, '--out', 'lab', *command)
    return output + Path('lab/n1/log').read_text()


def test_scripts_and_modules_are_found_where_the_user_is():
    Path('hello.py').write_text('import os; print("unbuffered:", os.environ["PYTHONUNBUFFERED"])')
    assert 'unbuffered: 1' in wrap(PASS, '--', 'python3', '-W', 'ignore', 'hello.py')
    assert 'unbuffered: 1' in wrap(PASS, '--', 'python3', '-m', 'hello')


def test_a_long_wait_quotes_the_output():
    Path('coloured').write_text('starting\nno \033[31mquorum yet \r\n\033[0m\n')
    output = wrap(PASS, '--once', f'cat {Path.cwd()}/coloured; sleep 2.5', '--', 'sleep', 4)
    assert "'once' (its last output: no quorum yet) for 2 s" in output


def test_a_script_of_the_node_takes_precedence():
    Path('start.sh').write_text('echo "I am {name}"')
    assert 'I am n1' in wrap(PASS, '--file', 'start.sh', '--', 'sh', 'start.sh')


def test_other_arguments_stay_and_get_a_hint():
    Path('settings.conf').write_text('shared')
    assert '{experiment_dir}/settings.conf' in wrap({1, 2}, '--', 'cat', 'settings.conf')
