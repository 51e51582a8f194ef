#!/usr/bin/env python3
"""Measures how much longer than its duration a healthy run takes. `make bench-overhead` runs it.

The time after the load includes the audit, the checks, the reports and the servers' stop. The time
before it is mostly the servers' start. The exit status is 1 if a run misses the goal."""
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

DURATION_S, GOAL_S = 6, 3
WEB = 'python3 -m http.server'
RAFTKV = {
    'nodes': 3, 'ports': {'client': 6379, 'peer': 16379}, 'peers': '{name}={address}:{port.peer}',
    'command': 'raftkv --id {name} --bind {address} -p {port.client} --peer-port {port.peer} '
               '--peers {peers} --data {dir}/db'}
STORE = {'workload': {'kind': 'register', 'clients': 3, 'rate': 60},
         'timeline': [{'at': '1s', 'isolate': 'n1', 'for': '2s'}],
         'expect': ['linearizable', 'serves again']}
SITE = {'probes': {'page': {'get': 'http://localhost:{port}/', 'every': '200ms'}},
        'timeline': [{'at': '1s', 'kill': 'a', 'for': '1s'}],
        'expect': ['recovers within 3s', 'serves again', 'all nodes come back']}
CASES = {
    'routes': STORE | {'cluster': RAFTKV},
    'lab': STORE | {'cluster': RAFTKV | {'network': 'lab'}},
    'supervised': STORE | {'cluster': RAFTKV | {'network': 'lab', 'restart': 3},
                           'timeline': [{'at': '3s', 'isolate': 'n1', 'for': '2s'}],
                           'arguments': ['--on-minority', 'exit']},
    'launcher': SITE | {'cluster': {'network': 'localhost', 'launcher': 'sh start.sh',
                                    'nodes': {'a': 28001, 'b': 28002}}},
    'procfile': SITE | {'cluster': {'network': 'localhost', 'procfile': 'Procfile'}},
}


def measure(name, directory):
    """Returns the seconds before and after the load."""
    (directory / 'start.sh').write_text(f'{WEB} 28001 & {WEB} 28002 & wait\n')
    (directory / 'Procfile').write_text(f'a: {WEB} 28001\nb: {WEB} 28002\n')
    (directory / 'test.yaml').write_text(
        json.dumps({'format': 11, 'name': name, 'duration': f'{DURATION_S}s'} | CASES[name]))
    began_s = time.monotonic()
    done = subprocess.run(['sever', 'run', 'test.yaml', '--out', 'out'], cwd=directory, check=False,
                          capture_output=True, text=True)
    ended_s = time.monotonic()
    if done.returncode:
        sys.exit(f'{done.stdout}{done.stderr}The case {name} did not pass.')
    load_s = json.loads((directory / 'out/journal.json').read_text())['history_origin_ns'] / 1e9
    return load_s - began_s, ended_s - load_s - DURATION_S


def main():
    longest_s = 0
    for name in sys.argv[1:] or CASES:
        with tempfile.TemporaryDirectory() as directory:
            before_s, after_s = measure(name, Path(directory))
        print(f'{name:12}{before_s:5.2f} s before the load, {after_s:5.2f} s after it', flush=True)
        longest_s = max(longest_s, after_s)
    if longest_s > GOAL_S:
        sys.exit(f'A run ended more than {GOAL_S} s after its duration.')


if __name__ == '__main__':
    main()
