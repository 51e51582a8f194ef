#!/usr/bin/env python3
"""Saves the tests of a try of each healthy system, runs each many times, and counts the passes.
It prints the reason for every other result, and then exits with 1."""
import argparse
import json
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SYSTEMS = Path(__file__).resolve().parents[1] / 'compare/tries'
CASES = {
    'raftkv': ['--', 'sh', 'raftkv.sh'],
    'raftkv-consensus': ['--consensus', '--', 'sh', 'raftkv.sh'],
    'etcd': ['--', 'sh', 'etcd.sh'],
    'etcd-consensus': ['--consensus', '--', 'sh', 'etcd.sh'],
    'application': ['--check', 'curl -f localhost:7001/', 'application.Procfile'],
}
OWN_NETWORK = ['unshare', *(['--map-root-user'] if os.geteuid() else []), '--net',
               'sh', '-c', 'ip link set lo up && exec "$@"', '-']


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('cases', nargs='*', metavar='CASE', help=', '.join(CASES))
    parser.add_argument('--runs', type=int, default=10, help='the number of runs of each test')
    parser.add_argument('--tests', default='*', help="run only these tests, such as 'compound*'")
    parser.add_argument('--only', action='append', default=[], help='as for sever try')
    parser.add_argument('--jobs', type=int, default=3 * len(os.sched_getaffinity(0)),
                        help='the number of tries or tests at a time')
    parser.add_argument('--out', type=Path,
                        help='keep the results in this directory, and reuse its saved tests')
    arguments = parser.parse_args()
    if unknown := set(arguments.cases) - set(CASES):
        parser.error(f'there is no case {min(unknown)}')
    return arguments


def run_sever(project, name, command, *words):
    """Returns the printed object, and the directory of the results."""
    out = Path(tempfile.mkdtemp(prefix=f'{name}-', dir=project.parent))
    done = subprocess.run([*OWN_NETWORK, 'sever', command, '--json', '--out', out, *words],
                          cwd=project, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    try:
        return json.loads(done.stdout), out
    except ValueError:
        return {'verdict': f'exit status {done.returncode}', 'obstacle': done.stderr}, out


def list_reasons(result):
    if result['obstacle']:
        yield result['obstacle']
    for row in result.get('rows', []):
        if row['result'] not in ('pass', 'skipped'):
            yield f'{row["fault"]}: {row["findings"] or row["reason"]}'
    for test in result.get('tests', []):
        for cause in test['causes']:
            yield f'{cause["cause"]}: {cause["summary"]}'


def check(result, out):
    """Returns whether the result is a pass, and explains any other."""
    if result['verdict'] != 'pass':
        reasons = ''.join(f'    {reason}\n' for reason in list_reasons(result))
        print(f'{out}: {result["verdict"]}\n{reasons}', end='', file=sys.stderr, flush=True)
    return result['verdict'] == 'pass'


def save_tests(case, project, rows):
    if (project / 'saved').exists():
        return True
    (project / '.git').mkdir(parents=True)  # This marks the top of the project.
    for path in SYSTEMS.iterdir():
        (project / path.name).write_text(path.read_text())
    options = [word for row in rows for word in ('--only', row)]
    return check(*run_sever(project, 'try', 'try', '--save', 'saved', *options, *CASES[case]))


def run_test(test, seed):
    return check(*run_sever(test.parents[1], test.stem, 'test', test, '--no-skips',
                            '--seed', str(seed)))


def main():
    arguments = parse_arguments()
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(arguments.jobs) as pool:
        top = Path(arguments.out or scratch).resolve()
        projects = {case: top / case / 'project' for case in arguments.cases or CASES}
        tries = list(pool.map(lambda case: save_tests(case, projects[case], arguments.only),
                              projects))
        tests = {(case, path): [] for case, project in projects.items()
                 for path in sorted(project.glob(f'saved/{arguments.tests}.yaml'))}
        for seed in range(1, arguments.runs + 1):
            for (_, path), runs in tests.items():
                runs.append(pool.submit(run_test, path, seed))
        passes = {test: sum(run.result() for run in runs) for test, runs in tests.items()}
    print('| case | test | passes |\n|---|---|---|')
    for (case, path), count in passes.items():
        print(f'| {case} | {path.stem} | {count} of {arguments.runs} |')
    sys.exit(0 if all(tries) and set(passes.values()) == {arguments.runs} else 1)


main()
