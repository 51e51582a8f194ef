"""Starts and stops the process of a job, which is one case or a whole test program."""
import contextlib
import os
import re
import shlex
import signal
import sys
import tempfile
import time
import traceback
from pathlib import Path

import namespaces

GRACE_S = 10  # A job that ignores SIGTERM is killed after this time.
OWN_NETWORK = ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']
SETTINGS = re.compile('SEVER_(BIN_DIR|SOURCE_DIR|KEEP|OUTPUT|SIM_SEEDS|SOAK_CONNECTIONS|TORTURE)|'
                      '(A|L|T|UB)SAN_OPTIONS')


def can_enter_network():
    if (pid := os.fork()) == 0:
        with contextlib.suppress(OSError):
            namespaces.enter_network()
            os._exit(0)
        os._exit(1)
    return os.waitpid(pid, 0)[1] == 0


def open_descendants(pid: int) -> list[int]:
    """Returns a pidfd for each descendant, including those that have left the process group."""
    found = []
    with contextlib.suppress(OSError):
        for children in Path(f'/proc/{pid}/task').glob('*/children'):
            for child in map(int, children.read_text().split()):
                with contextlib.suppress(OSError):
                    found += [os.pidfd_open(child), *open_descendants(child)]
    return found


class Job:
    # Where it is permitted, each job gets a network namespace with only a loopback device. It then
    # cannot meet the machine's name server, the machine's services, or the ports of another job.
    has_own_network = False
    run_pytest = None

    @classmethod
    def prepare(cls, programs, cache):
        """Importing pytest takes longer than many cases, so all jobs inherit one import."""
        cls.has_own_network = can_enter_network()
        if any(program.partition('::')[0].endswith('.py') for program in programs):
            import pytest_job
            cls.run_pytest = pytest_job.prepare(cache)

    def __init__(self, program, case=None, is_listing=False):
        self.program, self.case, self.is_listing = program, case, is_listing
        self.is_python = program.endswith('.py')
        self.is_script = program.endswith(('.py', '.sh'))
        self.program_name = re.sub(r'^(.*/)?tests/|\.(py|sh)$', '', program)
        self.name = f'{self.program_name}::{case}' if case else self.program_name
        self.pid = self.status = self.log = self.began = self.stopped = None
        self.output, self.seconds, self.cpu_seconds = '', 0, 0
        self.descendants: list[int] = []

    def variables(self, case):
        variables = {'SEVER_LIST_TESTS': '1'} if self.is_listing else {}
        if case and not self.is_python:
            variables['CMOCKA_TEST_FILTER'] = case
        if self.program_name.startswith(('unit/', 'sim/', 'platform/')) and not self.is_script:
            # glibc fills new memory with garbage. AddressSanitizer fills only its first 4 KiB.
            variables['MALLOC_PERTURB_'] = '85'
        return variables

    def target(self, case):
        return f'{self.program}::{case}' if case and self.is_python else self.program

    def execute(self):
        """Runs in the child, and returns the exit status unless it has replaced the process."""
        os.setpgid(0, 0)
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(self.log.fileno(), 1)
        os.dup2(self.log.fileno(), 2)
        # A runner in the background or under nohup has inherited ignored signals.
        for number in signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGTERM:
            signal.signal(number, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_SETMASK, [])
        if self.has_own_network:
            namespaces.enter_network()
        if self.is_python:
            return Job.run_pytest(self.target(self.case), self.is_listing)
        for number in signal.SIGPIPE, signal.SIGXFSZ:  # Python ignores these.
            signal.signal(number, signal.SIG_DFL)
        words = [*os.environ.get('TEST_WRAPPER', '').split(), self.program]
        os.execvpe(words[0], words, os.environ | self.variables(self.case))

    def start(self):
        self.log, self.began = tempfile.TemporaryFile('a+b'), time.monotonic()
        self.pid = os.fork()
        if self.pid == 0:
            status = 126
            try:
                status = self.execute()
                sys.stdout.flush()
            except BaseException:
                traceback.print_exc()
            finally:
                os._exit(status)

    def signal(self, number):
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.pid, number)

    def stop(self):
        """Asks the job to end. Further calls kill it once the grace period is over."""
        if not self.stopped:
            self.stopped = time.monotonic()
            self.descendants = open_descendants(self.pid)
            self.signal(signal.SIGTERM)
        elif time.monotonic() > self.stopped + GRACE_S:
            self.signal(signal.SIGKILL)

    def has_ended(self):
        pid, status, usage = os.wait4(self.pid, os.WNOHANG)
        if pid == 0:
            return False
        self.status = os.waitstatus_to_exitcode(status)
        self.seconds = time.monotonic() - self.began
        self.cpu_seconds = usage.ru_utime + usage.ru_stime
        self.signal(signal.SIGKILL)  # A failed case may have left processes behind.
        for pidfd in self.descendants:
            with contextlib.suppress(OSError):
                signal.pidfd_send_signal(pidfd, signal.SIGKILL)
            os.close(pidfd)
        with self.log:
            self.log.seek(0)
            self.output = self.log.read().decode(errors='replace')
        return True

    def how_to_repeat(self, case, arguments):
        """Returns a shell command that runs the case in the same environment."""
        variables = {name: value for name, value in os.environ.items() if SETTINGS.fullmatch(name)}
        words = [*(OWN_NETWORK if self.has_own_network else []), 'env',
                 *(f'{name}={value}' for name, value in (variables | self.variables(case)).items()),
                 *os.environ.get('TEST_WRAPPER', '').split(),
                 *([sys.executable, '-B', '-m', 'pytest'] if self.is_python else []),
                 self.target(case), *arguments]
        path = f'PATH={shlex.quote(os.path.dirname(sys.executable))}:$PATH '
        return path + os.environ.get('RUN_AT_MNT', '') + shlex.join(words)
