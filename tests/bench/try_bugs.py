#!/usr/bin/env python3
"""Runs `sever try --consensus` on raftkv with each of its planted bugs, and prints what found it.
Sever gets only a start script, a write and a read, so it knows no roles."""
import argparse
import json
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

CORRECT = 'none'
SESSIONS = 'a plain write uses no session'
MEMBERSHIP = 'nothing changes the membership'
# These reasons come from reading raftkv's code. bugs.sh names three more bugs that rarely show.
INVISIBLE = {
    'retry-applied-twice': SESSIONS,
    'snapshot-without-sessions': SESSIONS,
    'two-changes-at-once': MEMBERSHIP,
    'config-too-early': MEMBERSHIP,
    'learner-counted': MEMBERSHIP,
    'vote-counted-twice': 'TCP duplicates no vote, and one vote from a peer wins among three nodes',
    'no-pre-vote': 'it only causes a needless election',
    'no-check-quorum': 'writes and reads still need a majority, so it only makes requests wait',
}
START = """
peers=n1=127.0.0.1:8001,n2=127.0.0.1:8002,n3=127.0.0.1:8003
for i in 1 2 3; do
    raftkv --id n$i -p 700$i --peer-port 800$i --peers $peers --data data$i \\
        --snapshot-bytes {snapshot_bytes} {option} &
done
wait
"""
COMMAND = ['sever', 'try', '--consensus', '--write', 'redis-cli -p {port} set {key} {value}',
           '--read', 'redis-cli -p {port} get {key}']


def parse_arguments():
    planted = subprocess.check_output(['raftkv', '--bug', 'list'], text=True).split()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('bugs', nargs='*', metavar='BUG', help=f'{CORRECT} is the correct server')
    parser.add_argument('--all', action='store_true', help='also run the bugs that cannot show')
    parser.add_argument('--time', help='search for this long if the table has found nothing')
    parser.add_argument('--only', action='append', default=[], help='as for sever try')
    parser.add_argument('--virtual', action='store_true', help='as for sever try')
    parser.add_argument('--jobs', type=int, default=3, help='the number of bugs at a time')
    parser.add_argument('--snapshot-bytes', default='4KiB', help='as for raftkv')
    parser.add_argument('--out', type=Path, help='keep the results in this directory')
    arguments = parser.parse_args()
    if unknown := set(arguments.bugs) - {CORRECT, *planted}:
        parser.error(f'raftkv has no bug {min(unknown)}')
    arguments.all |= bool(arguments.bugs)
    arguments.bugs = arguments.bugs or planted
    return arguments


def has_finding(out):
    """Returns whether shrinking has begun, or a search after a table with a finding."""
    if (out / 'search/index.html').exists():
        return any(out.glob('search/seed-*/try-*'))
    journals = out.glob('run-*/journal.json') if (out / 'search').exists() else []
    return any(json.loads(path.read_text())['verdict']['verdict'] == 'fail' for path in journals)


def run_try(bug, arguments, directory):
    """Returns the result. A finding is neither shrunk nor followed by a search."""
    project, out = directory / 'project', directory / 'out'
    project.mkdir(parents=True)
    (project / 'start.sh').write_text(START.format(
        snapshot_bytes=arguments.snapshot_bytes, option='' if bug == CORRECT else f'--bug {bug}'))
    options = ['--out', out, *(word for row in arguments.only for word in ('--only', row))]
    options += ['--time', arguments.time] if arguments.time else []
    options += ['--virtual'] if arguments.virtual else []
    command = [*COMMAND, *options, '--', 'sh', 'start.sh']
    with open(directory / 'output.txt', 'w') as log, \
            subprocess.Popen(command, cwd=project, stdout=log, stderr=log) as sever:
        while sever.poll() is None and not has_finding(out):
            time.sleep(2)
        sever.send_signal(signal.SIGINT)
    if not (out / 'try.json').exists():
        sys.exit((directory / 'output.txt').read_text())
    return json.loads((out / 'try.json').read_text())


def measure(bug, arguments, top):
    """Prints a line, and returns the name of the first row with a finding, or None."""
    if bug in INVISIBLE and not arguments.all:
        print(f'| {bug} | not run | {INVISIBLE[bug]} | |\n', end='', flush=True)
        return None
    began = time.monotonic()
    result = run_try(bug, arguments, top / bug)
    rows = [row for row in result['rows'] if row['findings']]
    names = '; '.join(row['fault'] for row in rows) or 'nothing'
    details = ', '.join(sorted({name for row in rows for name in row['findings']}))
    details = details or result['obstacle'] or result['verdict']
    if seeds := result.get('search', {}).get('seeds'):
        details += f' (seeds: {seeds})'
    print(f'| {bug} | {names} | {details} | {time.monotonic() - began:.0f} |\n', end='', flush=True)
    return rows[0]['fault'] if rows else None


def main():
    arguments = parse_arguments()
    # A shell's background job ignores SIGINT, which Sever would inherit.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    print('| bug | found by | result | seconds |\n|---|---|---|---|', flush=True)
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(arguments.jobs) as pool:
        top = Path(arguments.out or scratch).resolve()
        rows = dict(zip(arguments.bugs,
                        pool.map(lambda bug: measure(bug, arguments, top), arguments.bugs)))
    false_finding = rows.pop(CORRECT, None)
    found = [row for row in rows.values() if row]
    searched = found.count('search')
    print(f'\nOf {len(rows)} bugs, the table found {len(found) - searched}'
          + (f', and the search {searched} more.' if arguments.time else '.'))
    sys.exit('The correct server had a finding.' if false_finding else 0)


main()
