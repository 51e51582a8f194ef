"""Checks that the verdict depends on the system, and not on how its experiment is run."""
# requires: namespaces fuse
import json
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PASS, FAIL, CANNOT_RUN, UNKNOWN = range(4)
RAFTKV = ('raftkv --id {name} --bind {address} --peer-port 16379 --peers {name}={address}:16379 '
          '--data {dir} --election-timeout 100ms --heartbeat 20ms')


def experiment(server=RAFTKV):
    return {'name': 'plain', 'duration': '2s',
            'cluster': {'network': 'lab', 'nodes': 1, 'command': server, 'ports': {'client': 6379},
                        'ready': {'within': '60s'}},
            'workload': {'kind': 'set', 'clients': 2, 'rate': 40},
            'timeline': [{'at': '700ms', 'power-off': 'n1', 'for': '100ms'}],
            'audit': {'catch_up': '300ms'}, 'expect': ['no acknowledged write lost']}


def sever(directory, *arguments):
    """Returns the exit status. It repeats a run that a stall has left without a verdict."""
    for _ in range(3):
        shutil.rmtree(directory, ignore_errors=True)
        done = subprocess.run(['sever', *arguments, '--out', directory], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        print(*arguments, done.stdout)
        if done.returncode != UNKNOWN or 'overload' not in done.stdout:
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
    second = {'replay': ['run', 'run/replay.yaml'], 'unrelated-keys': ['run', 'decorated.yaml']}
    if (Path(shutil.which('sever')).parent.parent / 'lib/sever-linux').exists():
        second['virtual'] = ['run', 'plain.yaml', '--virtual']
    with ThreadPoolExecutor() as pool:
        for ways in first, second:
            verdicts = dict(zip(ways, pool.map(lambda way: sever(way, *ways[way]), ways)))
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


os.chdir(sys.argv[2])
globals()[sys.argv[1]]()
