#!/usr/bin/env -S python3 -B
"""Runs the same jobs with the programs of a release and with newer ones.

It exits with 1 if a pass is lost, a JSON member or a feature disappears or a job takes much longer,
and with 2 if it cannot compare. A job that differs is repeated once. Only an entry of the
changelog can make a difference acceptable, as changelog.py explains.
"""
import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Protocol

import builds
import changelog
import generated
import healthy
import simulated
from api import Api
from builds import CannotCompare
from commands import ISOLATION, Commands
from decision import PASS, Result, find_differences
from extended import ExtendedSystems
from release_tests import ReleaseTests
from tries import Tries

PARTS = ('api', 'simulated', 'generated', 'healthy', 'extended', 'try', 'integration')
PROCESSORS = len(os.sched_getaffinity(0))
Pair = tuple[Result, Result]


class Part(Protocol):
    """Both methods return the old and the new result of each job, by its name."""
    must_pass: bool

    def run(self, texts: list[str]) -> dict[str, Pair]:
        """Runs the jobs whose names contain one of the texts."""

    def repeat(self, names: list[str]) -> dict[str, Pair]:
        """Runs exactly these jobs."""


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--release', help='the old commit (default: the last release)')
    parser.add_argument('--new', help='the new commit (default: the working tree)')
    parser.add_argument('--build', type=Path, default=builds.TOP / 'build',
                        help='the build of the working tree, which also receives the logs')
    parser.add_argument('--prepare', action='store_true', help='only build the commits')
    parser.add_argument('-j', dest='jobs', type=int, help='run this many jobs at once')
    parser.add_argument('-k', dest='texts', metavar='TEXT', action='append',
                        help='run only the jobs whose name contains one of these texts')
    parser.add_argument('parts', nargs='*', metavar='PART', default=PARTS, help=', '.join(PARTS))
    options = parser.parse_args()
    for part in options.parts:
        if part not in PARTS:
            parser.error(f"there is no part '{part}'. The parts are: {', '.join(PARTS)}")
    return options


def read_changes() -> list[changelog.Change]:
    try:
        return changelog.parse_changes((builds.TOP / changelog.PATH).read_text())
    except (OSError, ValueError) as error:
        raise CannotCompare(str(error)) from error


def create_part(name: str, tree: Path, new_build: Path, jobs: int | None) -> Part:
    if name == 'api':
        return Api(tree / 'build', new_build)
    if name == 'simulated':
        return Commands(simulated.list_jobs(), tree / 'build', new_build, jobs or PROCESSORS)
    if name == 'integration':
        return ReleaseTests(tree, new_build, jobs)
    if subprocess.call([*ISOLATION, 'true']) != 0:
        raise CannotCompare(f'the {name} jobs need namespaces. Run this as root, or select '
                            'other parts, as in PARTS=simulated.')
    # These jobs spend most of their time waiting.
    if name == 'generated':
        return Commands(generated.list_jobs(tree / 'build'), tree / 'build', new_build,
                        jobs or 2 * PROCESSORS, is_isolated=True)
    if name == 'extended':
        return ExtendedSystems(tree, new_build, jobs or 2 * PROCESSORS)
    if name == 'try':
        return Tries(tree / 'build', new_build, jobs or 4 * PROCESSORS)
    return Commands(healthy.list_jobs(), tree / 'build', new_build, jobs or 4 * PROCESSORS,
                    is_isolated=True, must_pass=True)


class Comparison:
    def __init__(self, logs: Path, changes: list[changelog.Change]) -> None:
        self.logs, self.changes = logs, changes
        self.names: list[str] = []
        self.broken: list[str] = []

    def judge(self, part: Part, name: str, pair: Pair) -> dict[str, str]:
        """Returns the differences that the changelog lacks, and prints the others."""
        differences = find_differences(*pair, part.must_pass)
        for change in self.changes:
            for subject in list(differences):
                if change.accepts(name, subject):
                    print(f'  announced  {name}: {subject}: {change.headline()}')
                    del differences[subject]
        return differences

    def write_logs(self, name: str, pair: Pair) -> None:
        self.logs.mkdir(parents=True, exist_ok=True)
        for side, result in zip(('old', 'new'), pair):
            (self.logs / f'{name.replace("/", "-")[:200]}.{side}.log').write_text(result.log)

    def confirm(self, part: Part, names: list[str]) -> None:
        print(f'  Repeating {len(names)} of them to confirm a difference.')
        for name, pair in part.repeat(names).items():
            differences = self.judge(part, name, pair)
            for subject, description in differences.items():
                print(f'  FAIL  {name}: {subject}: {description}')
            if differences:
                self.broken.append(name)
                self.write_logs(name, pair)
            else:
                print(f"  unstable  {name} differed once, and then gave '{pair[0].verdict}' with "
                      f"the release and '{pair[1].verdict}' with the new programs")

    def run_part(self, title: str, part: Part, texts: list[str] | None) -> None:
        print(f'compare: running the {title} jobs')
        pairs = part.run(texts or [''])
        self.names += pairs
        passes = sum(old.count_passes() for old, _ in pairs.values())
        if not texts and passes == 0:
            raise CannotCompare(f'the release passes nothing in the {title} jobs, so they prove '
                                'nothing. Check that its programs work, or name a later release.')
        different = []
        for name, (old, new) in pairs.items():
            if self.judge(part, name, (old, new)):
                different.append(name)
                self.write_logs(name, (old, new))
            elif old.count_passes() == 0 and not old.expectations() and new.verdict != PASS:
                print(f"  not compared  {name}, because the release gives '{old.verdict}'")
                self.write_logs(name, (old, new))
        print(f'  {len(pairs)} jobs ran, with {passes} passes to keep.')
        if different:
            self.confirm(part, different)


def compare(options: argparse.Namespace) -> bool:
    new = builds.find_commit(options.new) if options.new else None
    release = builds.find_commit(options.release) if options.release else builds.find_last_release()
    builds.require_difference(release, new)
    comparison = Comparison(options.build / 'compare' / release[:8], read_changes())
    tree = builds.build(release)
    new_build = builds.build(new) / 'build' if new else options.build.resolve()
    if options.prepare:
        return True
    if not (new_build / 'bin/sever').exists():
        raise CannotCompare(f'{new_build}/bin/sever is missing. Run make first.')
    shutil.rmtree(comparison.logs, ignore_errors=True)
    for name in options.parts:
        comparison.run_part(name, create_part(name, tree, new_build, options.jobs), options.texts)
    for text in options.texts or []:
        if not any(text in name for name in comparison.names):
            raise CannotCompare(f"'{text}' selects no job. Examples are simulated/017, "
                                'healthy/clean-leave and integration/run/test_checks.')
    if comparison.broken:
        print(f'The output of both sides is in {comparison.logs}. CASES=NAME repeats a job.')
        print(f'If users gain from a difference, describe it in {changelog.PATH}, name its option '
              f'or member there, and end the entry with the line\n{changelog.FORM}')
    print(f'compare: {new[:8] if new else "the working tree"} breaks {len(comparison.broken)} of '
          f'{len(comparison.names)} jobs of {release[:8]}')
    return not comparison.broken


if __name__ == '__main__':
    sys.stdout.reconfigure(line_buffering=True)
    try:
        sys.exit(0 if compare(parse_options()) else 1)
    except CannotCompare as error:
        print(f'compare: {error}', file=sys.stderr)
        sys.exit(2)
