"""Runs test programs and Python test files, and prints a summary.

The cases of a script and of an integration, conformance or simulation test run as separate jobs.
Any other program is one job. schedule.py decides when a job starts. The summary shows the output of
each failure, and lists each skip and each repetition with its reason. Its last line is
"LABEL: N passed, N failed, N skipped"."""
import argparse
import json
import signal
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / 'lib'))
import rotation  # noqa: E402
import schedule  # noqa: E402
from job import Job  # noqa: E402
from outcome import Outcome  # noqa: E402
from summary import Summary  # noqa: E402


def positive(text):
    if not text.isdigit() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"expected a positive number, not '{text}'")
    return int(text)


def parse_options():
    parser = argparse.ArgumentParser(prog='tests/run.sh', description=__doc__)
    parser.add_argument('-n', dest='times', type=positive, default=1,
                        help='run each job this often')
    parser.add_argument('-j', dest='jobs', type=positive,
                        help='run this many jobs at once (default: it depends on the idle time)')
    parser.add_argument('-k', dest='parts', metavar='TEXT', action='append', default=[],
                        help='run only the jobs whose name contains one of these texts')
    parser.add_argument('-x', dest='excluded', metavar='PROGRAM::CASE', action='append', default=[],
                        help='do not run this case')
    parser.add_argument('-t', dest='seconds', type=positive, default=600,
                        help='the time limit of a job')
    parser.add_argument('-l', dest='label', default='tests', help='the start of the last line')
    parser.add_argument('-s', dest='strict', action='store_true',
                        help='fail on a skip or repetition that expected.txt does not list')
    parser.add_argument('-d', dest='durations', type=Path,
                        help='add the measured times to this file, in the form of durations.txt')
    parser.add_argument('-r', dest='results', type=Path,
                        help="write each job's result to this file, as JSON")
    parser.add_argument('programs', nargs='+', metavar='PROGRAM[::CASE]')
    return parser.parse_args()


def select(jobs: list[Job], parts: list[str]) -> list[Job]:
    for part in parts:
        if not any(part in job.name for job in jobs):
            print(*sorted(job.name for job in jobs), sep='\n')
            sys.exit(f"none of the tests above has '{part}' in its name")
    return [job for job in jobs if any(part in job.name for part in parts)]


def find_jobs(options, summary):
    """Asks the programs for their cases. A program that names none has failed."""
    jobs = [Job(*program.split('::', 1)) for program in options.programs]
    listings = [Job(job.program, is_listing=True) for job in jobs if schedule.is_split(job)]
    jobs = [job for job in jobs if not schedule.is_split(job)]
    for listing in schedule.run(listings, options.seconds, options.jobs):
        outcome = Outcome(listing)
        if listing.status == 0 and outcome.cases:
            jobs += [Job(listing.program, case) for case in outcome.cases]
        elif outcome.is_good and not outcome.passed:  # The whole file is skipped.
            summary.await_jobs([listing])
            summary.add(listing, outcome)
        else:
            summary.add_failure(listing, outcome)
    if options.parts:
        jobs = [] if summary.failures else select(jobs, options.parts)
    jobs = [job for job in jobs if f'{job.program}::{job.case}' not in options.excluded]
    jobs = rotation.select(jobs, lambda job: job.name)
    return [Job(job.program, job.case) for _ in range(options.times) for job in jobs]


def main():
    options = parse_options()
    summary = Summary(options.label, options.strict)
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    sys.stdout.reconfigure(line_buffering=True, errors='replace')
    with tempfile.TemporaryDirectory() as cache:
        Job.prepare(options.programs, cache)
        jobs = []
        try:
            jobs = find_jobs(options, summary)
            summary.await_jobs(jobs)
            for job in schedule.run_in_order(jobs, options.seconds, options.jobs):
                summary.add(job, Outcome(job))
        except KeyboardInterrupt:
            summary.print_failures()
            return 128 + signal.SIGINT
        finally:
            if options.durations:
                schedule.add_durations(jobs, options.durations)
    rotation.report_omitted((job.name for job in jobs if job.pid is None), rotation.LATE)
    if options.results:
        options.results.write_text(json.dumps(summary.results))
    return 0 if summary.finish() else 1


if __name__ == '__main__':
    sys.exit(main())
