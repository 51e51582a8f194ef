"""Prints a line for each program that has ended, and the summary of the whole run."""
import collections
import os

import tables

EXPECTED = tables.read('expected.txt', 3)
FAILURE_LIST = os.environ.pop('TEST_FAILURES', '')  # CI repeats this file at its end.


def is_expected(kind, name, reason):
    return any(row[0] == kind and tables.matches(row[1], name) and tables.matches(row[2], reason)
               for row in EXPECTED)


class Summary:
    def __init__(self, label, is_strict):
        self.label, self.is_strict = label, is_strict
        self.passed = self.failed = self.skipped = 0
        self.failures, self.notes = [], collections.Counter()
        self.jobs_left, self.outcomes = collections.Counter(), collections.defaultdict(list)
        self.results = []

    def await_jobs(self, jobs):
        self.jobs_left.update(job.program for job in jobs)

    def add_result(self, job, result, failure=''):
        target = f'{job.program}::{job.case}' if job.case else job.program
        self.results.append({'name': job.name, 'target': target, 'result': result,
                             'failure': failure})

    def add_failure(self, job, outcome):
        self.failed += len(outcome.failed) or 1
        ending = 'timed out' if job.stopped else f'exit {job.status}'
        headline = f'  FAIL  {job.name} ({ending})'
        print(headline)
        self.failures.append(f'{headline}\n{outcome.describe_failure()}')
        self.add_result(job, 'fail', self.failures[-1])

    def add(self, job, outcome):
        self.passed += outcome.passed
        self.skipped += outcome.skipped
        self.notes.update(outcome.notes)
        if outcome.is_good:
            self.add_result(job, 'pass' if outcome.passed else 'skip')
        else:
            self.add_failure(job, outcome)
        job.output = ''  # Every later job is a fork of this process, so it should stay small.
        self.jobs_left[job.program] -= 1
        outcomes = self.outcomes[job.program]
        outcomes.append(outcome)
        if self.jobs_left[job.program] == 0 and all(one.is_good for one in outcomes):
            passed = sum(one.passed for one in outcomes)
            print(f'  {"ok" if passed else "skip":5} {job.program_name:52} {passed:3} tests '
                  f'{sum(one.job.seconds for one in outcomes):7.2f} s '
                  f'{sum(one.job.cpu_seconds for one in outcomes):7.2f} s of CPU')

    def print_notes(self):
        """Groups the notes by their reason, and returns those that make the run fail."""
        unexpected, heading = [], None
        for kind, name, reason in sorted(self.notes, key=lambda note: (note[0], note[2], note[1])):
            if heading != (heading := f'{"skipped" if kind == "skip" else "repeated"}: {reason}'):
                print(f'  {heading}')
            count = self.notes[kind, name, reason]
            print(f'      {name}' + (f' ({count} times)' if count > 1 else ''))
            if self.is_strict and not is_expected(kind, name, reason):
                unexpected.append(f'  FAIL  {name} was {heading}\n'
                                  '    | tests/runner/expected.txt does not list this.')
        return unexpected

    def print_failures(self):
        for failure in self.failures:
            print(failure)

    def finish(self):
        """Returns whether the run has succeeded."""
        unexpected = self.print_notes()
        self.failures += unexpected
        self.failed += len(unexpected)
        self.print_failures()
        if FAILURE_LIST:
            with open(FAILURE_LIST, 'a', errors='replace') as file:
                for failure in self.failures:
                    print(failure.splitlines()[0], 'in', self.label, file=file)
        print(f'{self.label}: {self.passed} passed, {self.failed} failed, {self.skipped} skipped')
        return self.failed == 0
