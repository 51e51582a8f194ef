"""Checks that the verdict depends on the system, and not on how its experiment is run."""
import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, note_omission, note_repetition, run_sever

REQUIRES = ['root', 'namespaces', 'fuse']
RAFTKV = ('raftkv --id {name} --bind {address} --peer-port 16379 --peers {name}={address}:16379 '
          '--data {dir} --election-timeout 100ms --heartbeat 20ms')


def experiment(server=RAFTKV):
    return {'name': 'plain', 'duration': '2s',
            'cluster': {'network': 'lab', 'nodes': 1, 'command': server, 'ports': {'client': 6379},
                        'ready': {'within': '60s'}},
            'workload': {'kind': 'set', 'clients': 2, 'rate': 40},
            'timeline': [{'at': '700ms', 'power-off': 'n1', 'for': '100ms'}],
            'audit': {'catch_up': '300ms'}, 'expect': ['no acknowledged write lost']}


def verdict_of(directory, *arguments):
    """Returns the exit status. It repeats a run that an overload has left without a verdict."""
    for attempt in range(3):
        if attempt:
            note_repetition('an overload of the machine left the run without a verdict')
        shutil.rmtree(directory, ignore_errors=True)
        done = run_sever(*arguments, '--out', directory)
        if done.returncode != UNKNOWN or 'overloaded' not in done.stdout:
            break
    return done.returncode


def expect_everywhere(verdict, keys):
    unrelated = {'name': 'another name', 'paths': {'files': os.getcwd(), 'programs': os.getcwd()},
                 'requires': ['true'], 'expected': 'fail', 'arguments': [], 'replay': False}
    Path('plain.yaml').write_text(json.dumps(keys))
    Path('decorated.yaml').write_text('# This is a comment.\n' + json.dumps(
        keys | unrelated, indent=2, sort_keys=True))
    first = {'run': ['run', 'plain.yaml'], 'suite': ['test', '--no-skips', 'plain.yaml'],
             'search': ['run', 'plain.yaml', '--search', '1']}
    second = {'replay': ['run', 'sever-results/run/replay.yaml'],
              'unrelated-keys': ['run', 'decorated.yaml']}
    if (Path(shutil.which('sever')).parent.parent / 'lib/sever-linux').exists():
        second['virtual'] = ['run', 'plain.yaml', '--virtual']
    else:
        note_omission('--virtual needs the kernel of "make virtual"')
    with ThreadPoolExecutor() as pool:
        for ways in first, second:
            verdicts = dict(zip(ways, pool.map(
                lambda way: verdict_of(f'sever-results/{way}', *ways[way]), ways)))
            assert set(verdicts.values()) == {verdict}, verdicts


def test_a_healthy_system_always_passes():
    expect_everywhere(PASS, experiment())


def test_lost_writes_always_fail():
    expect_everywhere(FAIL, experiment(RAFTKV + ' --bug ack-before-fsync'))


def test_an_untested_expectation_is_always_unknown():
    early = {'at': '100ms', 'check': {'node': 'n1', 'command': 'true'}}
    keys = experiment()
    expect_everywhere(UNKNOWN, keys | {'timeline': [early, *keys['timeline']]})


def test_a_check_that_fails_without_faults_is_always_a_broken_test():
    broken = {'at': 'end', 'check': {'node': 'n1', 'command': 'false'}}
    keys = experiment()
    expect_everywhere(CANNOT_RUN, keys | {'timeline': [*keys['timeline'], broken]})
