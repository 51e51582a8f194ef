"""Runs cells of the truth table, and compares Sever's verdicts with those of the oracle."""
import argparse
import collections
import fnmatch
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

import experiment
import oracle
import table
from facts import Run
from oracle import CANNOT_RUN, FAIL, PASS, UNKNOWN

sys.path.append(str(Path(__file__).resolve().parents[1] / 'lib'))
import rotation  # noqa: E402

SEARCH = ['run', '--search', '2', '--jobs', '2', '--keep-going']
TEST = ['test', '--no-skips']
COMMANDS = {'run': ['run'], 'shrink': ['run'], 'search': SEARCH, 'mixed-search': SEARCH,
            'replay': ['run'], 'virtual': ['run', '--virtual', '--memory', '512MiB'], 'test': TEST,
            'mixed-test': [*TEST, '--seeds', '2', '--jobs', '2'],
            **{way: [*TEST, '--seeds', '1'] for way in (*table.EXPECTING, *table.WITH_KNOWN_LOG)}}
ONCE = '--seed', '1'  # Otherwise, Sever tries variations of a failure that does not recur.
ATTEMPTS = 3
DECISIVE_SHARE_MIN = 1 / 3
SKIPPED = 'nothing, because they were skipped'


class WrongVerdict(Exception):
    pass


class Overloaded(WrongVerdict):
    """Sever gave no verdict, and said that the machine had stalled the run."""


def has_kernel():
    return (Path(shutil.which('sever')).parent.parent / 'lib/sever-linux').exists()


def describe(verdicts):
    return ' or '.join(oracle.NAMES[verdict] if verdict in range(4) else f'status {verdict}'
                       for verdict in sorted(verdicts)) or 'a run that starts the server'


class Trial:
    """One execution of a cell, in a directory of its own."""

    def __init__(self, cell):
        self.cell = cell
        # Syncs are quick in memory, whatever else the machine writes.
        parent = os.environ.get('TMPDIR', '/dev/shm')
        self.directory = Path(tempfile.mkdtemp(prefix='sever-truth-', dir=parent))
        self.output = ''

    def remove(self):
        shutil.rmtree(self.directory)
        shutil.rmtree(experiment.find_records(self.directory), ignore_errors=True)

    def records(self):
        if self.cell.way == 'virtual':
            return set(self.directory.glob('out/record'))
        return set(experiment.find_records(self.directory).glob('*'))

    def execute(self, *arguments):
        done = subprocess.run(['timeout', '-k', '10', '400', 'sever', *arguments],
                              cwd=self.directory, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, errors='replace')
        self.output = done.stdout
        return done.returncode

    def sever(self, *arguments, as_planned=True):
        """Returns the exit status, and the runs that the servers recorded meanwhile."""
        earlier = self.records()
        status = self.execute(*arguments, '--quiet')
        texts = [path.read_bytes() for path in sorted(self.records() - earlier)]
        return status, [Run(self.cell, text, as_planned) for text in texts or [b'']]

    def demand(self, what, verdict, right):
        if verdict not in right:
            # If a stall excuses a failure, a fault without an effect decides the verdict instead.
            is_undecided = verdict == UNKNOWN or verdict == CANNOT_RUN and right == {FAIL}
            kind = Overloaded if is_undecided and 'overloaded' in self.output else WrongVerdict
            raise kind(f'{what} is {describe([verdict])}, but the record demands {describe(right)}')

    def check(self):
        """Returns the right verdicts, or raises WrongVerdict."""
        right = self.check_with() if self.cell.way in table.UNDER_WITH else self.check_experiment()
        self.remove()
        return right

    def check_experiment(self):
        way = self.cell.way
        experiment.write(self.cell, self.directory)
        status, runs = self.sever(*COMMANDS[way], 'experiment.yaml', '--out', 'out')
        verdict = {PASS: FAIL, FAIL: PASS}.get(status, status) if way in table.EXPECTING else status
        right = own = oracle.of_seeds(runs)
        if way in table.WITH_KNOWN_LOG:
            right = oracle.with_known_log(runs[0], own)
        if way in ('named-fail', 'list-fail'):
            right = oracle.with_named_failure(runs[0], own)
        self.demand('the verdict', verdict, right)
        self.check_report(runs)
        self.check_violations()
        sentence = table.EXPECTATIONS[self.cell.expectation].sentence
        if sentence and sentence not in self.output and any(run.find('crash') for run in runs):
            sentence = table.EXPECTATIONS['no-crash'].sentence  # A crash fails every experiment.
        if way in table.WITH_KNOWN_LOG and own == {FAIL} and sentence not in self.output:
            kind = Overloaded if 'overloaded' in self.output else WrongVerdict
            raise kind(f'the suite does not report that "{sentence}" failed too')
        if any(run.work for run in runs):
            self.check_junit(status)
        if way == 'shrink':
            self.check_shrinking(verdict)
        if way == 'replay' and verdict != CANNOT_RUN:
            verdict, runs = self.sever('run', 'out/replay.yaml', *ONCE, '--out', 'again')
            self.demand('the verdict of replay.yaml', verdict, oracle.of_seeds(runs))
        return right

    def start_service(self, port):
        """Starts the server on another address than that of its clients, and waits for it."""
        data = self.directory / 'n1/data'
        data.mkdir(parents=True)
        server = subprocess.Popen([*experiment.server_command(self.cell, self.directory, port),
                                   'n1', '127.0.0.2', data, '127.0.0.2'],
                                  cwd=data, stdout=subprocess.DEVNULL)
        while server.poll() is None and not any(b'"listen"' in path.read_bytes()
                                                for path in self.records()):
            time.sleep(0.02)
        return server

    def check_with(self):
        with socket.socket() as reservation:
            reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reservation.bind(('127.0.0.2', 0))
            port = reservation.getsockname()[1]
            with self.start_service(port) as server:
                try:
                    if self.cell.behaviour == 'tests-skip':
                        server.kill()
                    status = self.execute('with', *experiment.with_arguments(
                        self.cell, f'{port}:127.0.0.2:{port}', self.directory))
                finally:
                    server.kill()
        right = oracle.of_with(Run(self.cell, (self.directory / 'record').read_bytes()))
        self.demand('the status', status, right)
        return right

    def check_junit(self, status):
        junit = (self.directory / 'out/junit.xml').read_text()
        if (status == PASS) == ('<failure' in junit or '<error' in junit):
            raise WrongVerdict(f'junit.xml contradicts the exit status {status}')

    def check_report(self, runs):
        # The warning about the shared record names every node.
        text = self.output.replace('n1, n2, n3 share', '')
        required = set(map(oracle.required_text, runs)) - {''}
        for missing in (each for each in required if each not in text):
            raise WrongVerdict(f'the report does not mention {missing}')

    def check_violations(self) -> None:
        for path in self.directory.glob('out/**/journal.json'):
            journal = json.loads(path.read_text())
            for item in journal['verdict']['expectations']:
                if item['verdict'] == 'fail' and not (
                        item['violation']['time_ns'] and
                        item['violation']['node'] in journal['experiment']['nodes']):
                    raise WrongVerdict(f'"{item["expectation"]}" fails without a time or a node')

    def check_shrinking(self, verdict):
        status, runs = self.sever('shrink', 'out', '--time', '16s', '--jobs', '1', as_planned=False)
        if verdict != FAIL:
            return self.demand('shrinking a run that did not fail', status, {CANNOT_RUN})
        # Shrinking succeeds only if the failure recurs. The time limit may end it before that.
        recurred = any(FAIL in oracle.of_run(run) for run in runs)
        right = {PASS, UNKNOWN} if recurred else {UNKNOWN}
        if recurred and self.cell.behaviour in table.DEAD and experiment.is_timed(self.cell):
            right.add(CANNOT_RUN)  # An outage that needs no fault leaves nothing to shrink.
        self.demand('the result of shrinking', status, right)
        if status == PASS:
            verdict, runs = self.sever('run', 'out/shrunk.yaml', *ONCE, '--out', 'again',
                                       as_planned=False)
            self.demand('the verdict of shrunk.yaml', verdict, oracle.of_seeds(runs))


def run_cell(cell, attempts=ATTEMPTS):
    """Returns the right verdicts or None, and a description of the result.

    A stall makes no other verdict right. The cell is repeated, and in the end it is skipped if the
    load average confirms that the machine is too busy."""
    name = '.'.join(cell)
    if cell.way == 'virtual' and not has_kernel():
        return SKIPPED, f'[ OMITTED  ] {name} needs the kernel of "make virtual"'
    if rotation.is_late():
        return SKIPPED, f'[ OMITTED  ] {rotation.LATE} before {name}'
    trial = Trial(cell)
    try:
        right = trial.check()
        return describe(right), f'ok    {name}: {describe(right)}'
    except (WrongVerdict, FileNotFoundError) as error:
        is_busy = os.getloadavg()[0] > 2 * len(os.sched_getaffinity(0))
        if isinstance(error, Overloaded) and (attempts > 1 or is_busy):
            trial.remove()
            if attempts > 1:
                print(f'[  REPEAT  ] the machine stalled {name}', flush=True)
                return run_cell(cell, attempts - 1)
            return SKIPPED, f'[ OMITTED  ] the machine stalled {name} {ATTEMPTS} times'
        lines = [f'WRONG {name}: {error}', *trial.output.splitlines()[:25],
                 f'The files are in {trial.directory}. To repeat: make truth CELLS={name}']
        return None, '\n    | '.join(lines)


def run_cells(cells, jobs):
    """Returns how often each set of verdicts was demanded and given. None counts wrong cells."""
    totals, begin = collections.Counter(), time.monotonic()
    pool = ThreadPoolExecutor(jobs)
    try:
        futures = [pool.submit(run_cell, cell) for cell in cells]
        for count, future in enumerate(as_completed(futures), 1):
            right, text = future.result()
            totals[right] += 1
            print(f'{count}/{len(cells)} {text}', flush=True)
    finally:
        pool.shutdown(cancel_futures=True)
    for right, count in totals.most_common():
        if right:
            print(f'{count:5} demanded {right}')
    print(f'truth: {len(cells)} cells in {time.monotonic() - begin:.0f} s, {totals[None]} wrong')
    return totals


def select(word):
    if word == 'sample':
        return [table.cell_named(name) for name in table.SAMPLE]
    if '*' not in word:
        return [table.cell_named(word)]
    cells = [cell for cell in table.all_pairs() if fnmatch.fnmatch('.'.join(cell), word)]
    if not cells:
        raise ValueError(f'no cell matches {word}')
    return cells


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('cells', nargs='*', default=['*'],
                        help='"sample", names, or patterns with * (default: all pairs)')
    parser.add_argument('--jobs', type=int, default=5 * len(os.sched_getaffinity(0)))
    parser.add_argument('--list', action='store_true', help='only print the names of the cells')
    options = parser.parse_args()
    try:
        cells = [cell for word in options.cells for cell in select(word)]
    except ValueError as error:
        parser.error(str(error))
    cells = rotation.select(cells, '.'.join)
    if options.list:
        return print('\n'.join(map('.'.join, cells)))
    totals = run_cells(cells, options.jobs)
    is_whole = options.cells in (['*'], ['sample']) and rotation.PART == '1/1'
    decisive = sum(totals[name] for name in oracle.NAMES)
    if is_whole and not (totals['pass'] and totals['fail']
                         and decisive >= DECISIVE_SHARE_MIN * (len(cells) - totals[SKIPPED])):
        return ('The table proved too little: it must demand both a pass and a failure, and '
                f'{DECISIVE_SHARE_MIN:.0%} of its cells must demand a single verdict.')
    return 1 if totals[None] else 0


if __name__ == '__main__':
    sys.exit(main())
