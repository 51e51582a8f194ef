"""Runs the jobs that consist of a shell command and its files, with both versions."""
import json
import os
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import decision
from decision import Result

LIMIT_S, UNTIMED_LIMIT_S = 120, 600
VERDICTS = {0: decision.PASS, 1: 'fail', 2: 'cannot run', 3: 'unknown', 124: 'timed out'}
# The job has only a loopback device, and all of its processes end with it.
ISOLATION = ['unshare', *(['--map-root-user'] if os.geteuid() else []), '--net', '--pid',
             '--mount-proc', '--kill-child', 'bash', '-c', 'ip link set lo up && "$@"; exit', '-']


@dataclass
class Job:
    command: str
    files: dict[str, str]


def parse_document(text: str) -> dict:
    try:
        document = json.loads(text)
    except ValueError:
        return {}
    return document if isinstance(document, dict) else {}


@dataclass
class Commands:
    """Each job runs first with the old programs, whose time sets the limit for the new ones."""
    jobs: dict[str, Job]
    old_build: Path
    new_build: Path
    concurrency: int
    is_isolated: bool = False
    must_pass: bool = False

    def read_outputs(self, result: Result, printed: str, directory: Path) -> None:
        """Adds what the job has printed, or has left in its directory, to its result."""
        result.document = parse_document(printed)

    def run_job(self, job: Job, build: Path, limit_s: float) -> Result:
        with tempfile.TemporaryDirectory(prefix='sever-compare-') as directory:
            for name, text in job.files.items():
                Path(directory, name).write_text(text)
            Path(directory, '.git').mkdir()  # This marks the top of the project.
            environment = {'PATH': f'{build}/bin:/usr/bin:/usr/sbin:{os.environ["PATH"]}',
                           'HOME': directory, 'XDG_RUNTIME_DIR': directory}
            words = ['timeout', '--kill-after=10', str(limit_s), 'bash', '-ec', job.command]
            began = time.monotonic()
            done = subprocess.run(ISOLATION + words if self.is_isolated else words, cwd=directory,
                                  env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                                  errors='replace')
            seconds = time.monotonic() - began
            files = ''.join(f'$ cat {name}\n{text}\n' for name, text in job.files.items())
            result = Result(VERDICTS.get(done.returncode, f'exit status {done.returncode}'),
                            seconds, log=f'{files}$ {job.command}\n{done.stderr}{done.stdout}')
            self.read_outputs(result, done.stdout, Path(directory))
        return result

    def run_pair(self, name: str) -> tuple[Result, Result]:
        old = self.run_job(self.jobs[name], self.old_build, LIMIT_S)
        # A job that is already too slow gets some more time, to show its verdict.
        limit_s = 2 * decision.time_limit_s(old.seconds)
        return old, self.run_job(self.jobs[name], self.new_build,
                                 limit_s if old.verdict == decision.PASS else LIMIT_S)

    def run(self, texts: list[str]) -> dict[str, tuple[Result, Result]]:
        return self.repeat([name for name in self.jobs if any(text in name for text in texts)])

    def repeat(self, names: list[str]) -> dict[str, tuple[Result, Result]]:
        with ThreadPoolExecutor(self.concurrency) as pool:
            return dict(zip(names, pool.map(self.run_pair, names)))


class UntimedCommands(Commands):
    """The new programs may do more in these jobs, so their total times are not compared. Both sides
    run at once, and meet the same load on the machine."""

    def run_side(self, name: str, build: Path) -> Result:
        result = self.run_job(self.jobs[name], build, UNTIMED_LIMIT_S)
        result.seconds = 0
        return result

    def repeat(self, names: list[str]) -> dict[str, tuple[Result, Result]]:
        with ThreadPoolExecutor(self.concurrency) as pool:
            runs = {name: [pool.submit(self.run_side, name, build)
                           for build in (self.old_build, self.new_build)] for name in names}
        return {name: (old.result(), new.result()) for name, (old, new) in runs.items()}
