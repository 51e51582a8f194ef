"""Decides when each job starts.

The longest jobs start first, so that none of them runs alone at the end. Most of them wait for
timers, so further jobs are added for as long as the processors have idle time. The cases that
measure time run afterwards, with a processor for each."""
import os
import signal
import time

import rotation
import tables
from job import Job

PROCESSORS = os.sched_getaffinity(0)
JOBS_MIN, JOBS_MAX = 2 * len(PROCESSORS), 6 * len(PROCESSORS)
IDLE_SHARE_MIN = 0.15
SAMPLE_S = 0.2
RECORDED_S_MIN = 2
RULES = tables.read('rules.txt', 2)


def has_rule(word, job):
    return any(rule == word and tables.matches(pattern, job.name) for rule, pattern in RULES)


def is_split(job):
    """The cases of a unit test are too short to be worth a process each."""
    return (job.is_script or job.name.startswith(('integration/', 'conformance/', 'sim/'))) and \
        not job.case and not has_rule('whole', job)


def add_durations(jobs, path):
    """Keeps the times of the other jobs, so that the parts of a suite add up to one list."""
    if not os.access(path if path.exists() else path.parent, os.W_OK):
        return
    rows = tables.read_file(path, 2) if path.exists() else []
    seconds = {name: int(number) for number, name in rows}
    seconds |= {job.name: job.seconds for job in jobs if job.status == 0}
    names = sorted(name for name in seconds if seconds[name] >= RECORDED_S_MIN)
    lines = ['# These jobs take about this many seconds. CONTRIBUTING.md explains the list.',
             *(f'{seconds[name]:.0f} {name}' for name in names)]
    path.write_text('\n'.join(lines) + '\n')


class IdleMeter:
    """Time that goes to processes with a low priority counts as idle."""

    def __init__(self):
        self.sampled, self.ticks = time.monotonic(), self.read_ticks()

    @staticmethod
    def read_ticks():
        names = {f'cpu{number}' for number in PROCESSORS}
        with open('/proc/stat') as file:
            rows = [[*map(int, row[1:9])] for row in map(str.split, file) if row[0] in names]
        return sum(row[1] + row[3] for row in rows), sum(map(sum, rows))  # nice and idle, and all

    def has_room(self):
        """Returns true at most once for each sample."""
        if time.monotonic() < self.sampled + SAMPLE_S:
            return False
        before, self.ticks, self.sampled = self.ticks, self.read_ticks(), time.monotonic()
        return self.ticks[0] - before[0] > IDLE_SHARE_MIN * (self.ticks[1] - before[1])


def take_next(waiting, running):
    """In a shared network, the cases of one program might compete for a port."""
    busy = set() if Job.has_own_network else {job.program for job in running}
    job = next((job for job in waiting if job.program not in busy), None)
    if job:
        waiting.remove(job)
    return job


def stop_all(running):
    while running := [job for job in running if job.status is None and not job.has_ended()]:
        for job in running:
            job.stop()
        signal.sigtimedwait([signal.SIGCHLD], SAMPLE_S)


def run(jobs, limit_s, count=None):
    """Starts the jobs in order, `count` at a time if it is given, and yields each at its end."""
    waiting, running, meter = list(jobs), [], IdleMeter()
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
    try:
        while waiting or running:
            if rotation.is_late():
                waiting = [job for job in waiting if job.is_listing]
            wanted = count or max(JOBS_MIN, min(JOBS_MAX, len(running) + meter.has_room()))
            while len(running) < wanted and (job := take_next(waiting, running)):
                job.start()
                running.append(job)
            signal.sigtimedwait([signal.SIGCHLD], SAMPLE_S)
            for job in list(running):
                if job.has_ended():
                    running.remove(job)
                    yield job
                elif time.monotonic() > job.began + limit_s:
                    job.stop()
    finally:
        stop_all(running)


def run_in_order(jobs, limit_s, count=None):
    seconds = {name: int(number) for number, name in tables.read('durations.txt', 2)}
    # A new integration test is more likely to be slow than a new unit test.
    jobs = sorted(jobs, key=lambda job: (-seconds.get(job.name, 0), job.case is None))
    timed = [job for job in jobs if has_rule('timed', job)]
    yield from run([job for job in jobs if job not in timed], limit_s, count)
    yield from run(timed, limit_s, min(count or JOBS_MAX, len(PROCESSORS)))
