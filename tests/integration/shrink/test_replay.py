"""Tests replays and shrinking across checkouts."""
import json
import os
import re
import shutil
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
SERVER = 'raftkv --id {name} --bind {address} -p {port.client} --data {dir}/db'
CLUSTER = {'nodes': 1, 'command': SERVER,
           'ports': {'client': 7000}, 'system': 'client', 'client': {'role': 'echo leader'}}


def write(name, text):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)
    Path(name).chmod(0o755)


def write_experiment(name, **keys):
    write(name, json.dumps({'name': 'test', 'duration': '100ms', 'cluster': CLUSTER,
                            'expect': ['checks pass']} | keys))


def make_checkouts(in_git):
    """The check passes in the first checkout, and fails in the second."""
    for name, status in ('first', 0), ('second', 1):
        write(f'{name}/bin/verify', f'#!/bin/sh\nexit {status}\n')
        write(f'{name}/chaos/role', 'echo leader')
        write_experiment(f'{name}/chaos/e.yaml', matrix={'program': ['bin/verify', 'false']},
                         cluster=CLUSTER | {'client': {'role': 'sh role'}},
                         requires=['test -e role'],
                         timeline=[{'at': 'end', 'check': {'command': ['{var.program}']}}])
        if in_git:
            write(f'{name}/.git', '')


def test_a_committed_file_tests_its_own_checkout():
    make_checkouts(in_git=False)
    sever(PASS, 'run chaos/e.yaml --out run', cwd='first')
    replay = Path('first/run/replay.yaml').read_text()
    assert os.getcwd() not in replay
    write('second/tests/old/bug.yaml', replay)
    sever(FAIL, 'run ../second/tests/old/bug.yaml', cwd='first')
    sever(FAIL, 'test ../tests --out ../../out', cwd='second/bin')
    write('downloads/bug.yaml', replay)
    sever(FAIL, 'run ../../downloads/bug.yaml --out again', cwd='second/bin')
    assert 'which checkout' in sever(CANNOT_RUN, 'run downloads/bug.yaml')


def test_absolute_paths_follow_the_checkout():
    make_checkouts(in_git=True)
    sever(PASS, f'run first/chaos/e.yaml --out run --set program={os.getcwd()}/first/bin/verify')
    sever(PASS, 'run run/replay.yaml')
    sever(FAIL, 'run ../run/replay.yaml --out again', cwd='second')
    shutil.copy('second/again/replay.yaml', 'first/back.yaml')
    sever(PASS, 'run first/back.yaml')
    os.rename('second', 'with space')
    assert 'quoting' in sever(CANNOT_RUN, 'run again/replay.yaml', cwd='with space')


def test_a_nested_checkout_never_uses_the_outer_one():
    make_checkouts(in_git=True)
    sever(PASS, 'run chaos/e.yaml --out run', cwd='first')
    shutil.copy('first/run/replay.yaml', 'second')
    os.remove('second/chaos/e.yaml')
    os.rename('second', 'first/nested')
    assert 'which checkout' in sever(CANNOT_RUN, 'test nested/replay.yaml', cwd='first')


def test_an_ambiguous_copy_is_refused():
    make_checkouts(in_git=False)
    sever(PASS, 'run first/chaos/e.yaml --out first/run --set program=true')
    shutil.copy('first/run/replay.yaml', 'second')
    assert 'which checkout' in sever(CANNOT_RUN, 'run second/replay.yaml')


def test_a_file_without_a_marker_keeps_its_directories():
    make_checkouts(in_git=False)
    sever(PASS, 'run chaos/e.yaml --out run', cwd='first')
    paths = f'paths: {{files: {os.getcwd()}/first/chaos, programs: {os.getcwd()}/first}}'
    write('second/old.yaml', re.sub('paths: .*', paths, Path('first/run/replay.yaml').read_text()))
    sever(PASS, 'run old.yaml', cwd='second')
    os.rename('first', 'gone')
    assert 'first/chaos is missing' in sever(CANNOT_RUN, 'run old.yaml', cwd='second')


def test_the_command_line_replaces_stored_arguments():
    node = ['sh', '-c', 'echo "got $# $1"; touch {dir}/up; exec ' + SERVER, 'sh']
    write_experiment('e.yaml', expect=['logs never match "got 1 bug"'], cluster=CLUSTER | {
        'command': node, 'client': {'role': 'test -e {dir}/up && echo leader'}})
    sever(FAIL, 'run e.yaml --out run -- bug')
    sever(FAIL, 'test run/replay.yaml --out out')
    sever(FAIL, 'run run/replay.yaml -- bug')
    fixed = sever(PASS, 'run run/replay.yaml --json --seed 1 --')
    assert fixed['again'].endswith(' --')


def test_another_status_is_another_cause():
    """The check exits with the number of dead nodes, so both kills have to stay."""
    cluster = CLUSTER | {'nodes': 2, 'command': ['sh', '-c', 'echo $$ >pid; exec ' + SERVER],
                         'client': {'role': 'test -s {dir}/pid && echo leader'}}
    script = ('for p in $(find . -name pid | xargs cat); do '
              'grep -qs raftkv /proc/$p/cmdline || ((n++)); done; exit $n')
    write_experiment('ci/e.yaml', cluster=cluster, timeline=[
        {'at': '0s', 'kill': 'n1'}, {'at': '0s', 'kill': 'n2'},
        {'at': 'end', 'check': {'command': ['bash', '-c', script]}}])
    verdict = sever(FAIL, 'run e.yaml --out run --json', cwd='ci')
    assert verdict['expectations'][0]['violation']['status'] == 2
    os.rename('ci', 'pc')
    assert sever(PASS, 'shrink pc/run --json --jobs 2')['after']['faults'] == 2


def test_a_writer_check_has_a_control():
    node = ['sh', '-c', 'while sleep 0.05; do echo tick; done & exec ' + SERVER]
    write_experiment('e.yaml', cluster=CLUSTER | {'command': node}, timeline=[
        {'when': 'tick', 'pause': 'writer', 'for': '10ms'},
        {'at': 'end', 'check': {'node': 'writer', 'command': 'false'}}])
    sever(FAIL, 'run e.yaml --out run')
    assert 'fails even without faults' in sever(CANNOT_RUN, 'shrink run')


def test_a_command_keeps_its_time_and_restart():
    """The command fails as soon as the server dies, which is long before the restart."""
    script = 'exec 3<>/dev/tcp/{address}/7000; echo PING >&3; read -u 3; read -t 2 -u 3; (($? > 1))'
    write_experiment('e.yaml', duration='10m', expect=['command succeeds'],
                     workload={'command': ['bash', '-c', script]},
                     timeline=[{'at': '700ms', 'kill': 'n1'}, {'at': '30700ms', 'restart': 'n1'}])
    sever(FAIL, 'run e.yaml --out run')
    summary = sever(PASS, 'shrink run --json --jobs 3')
    assert summary['after']['duration_ns'] >= 600e9 and summary['failures'] > 0, summary
    assert 'for: 30s' in summary['timeline'][0], summary
