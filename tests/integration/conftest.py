"""Runs each case in a process of its own, in an empty directory, with the built programs in PATH.

A case may therefore change its environment, its user and its namespaces, and may leave threads
running. A file's `setup_function` runs in that process too.

A file's list REQUIRES says what all of its cases need. They are skipped on a machine that lacks
`namespaces`, `fuse` or `root`. Any other word is a program that must be installed."""
import faulthandler
import inspect
import os
import pickle
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path

import pytest
from _pytest.runner import runtestprotocol

from harness import NOBODY

TESTS = Path(__file__).resolve().parents[1]
os.environ.setdefault('SEVER_SOURCE_DIR', str(TESTS.parent))
os.environ.setdefault('SEVER_BIN_DIR', str(TESTS.parent / 'build/bin'))
os.environ.update(
    PATH=f'{os.environ["SEVER_BIN_DIR"]}:{os.environ["PATH"]}',
    PYTHONPATH=f'{TESTS}/integration/lib:{TESTS}/lib', PYTHONDONTWRITEBYTECODE='1',
    # On a disk that other programs keep busy, a sync of etcd can outlast its election timeout.
    ETCD_UNSAFE_NO_FSYNC='true')


def pytest_generate_tests(metafunc):
    if hasattr(metafunc.function, 'users'):
        metafunc.parametrize('user', metafunc.function.users, indirect=True)


@pytest.hookimpl(hookwrapper=True)
def pytest_pycollect_makeitem(collector, name, obj):
    """An unused function or class is probably a test whose name lacks the prefix."""
    is_collected = (yield).get_result()
    if is_collected or not isinstance(collector, pytest.Module) or \
            not (inspect.isfunction(obj) or inspect.isclass(obj)):
        return
    is_for_pytest = name.startswith(('setup_', 'teardown_', 'pytest_')) or \
        hasattr(obj, '_pytestfixturefunction')
    if not is_for_pytest and obj.__module__ == collector.obj.__name__ and \
            len(re.findall(rf'\b{name}\b', collector.path.read_text())) == 1:
        raise collector.CollectError(f'Nothing uses {name}. The name of a test begins with test_.')


def become_nobody():
    os.chown('.', NOBODY, NOBODY)
    os.setgroups([])
    os.setgid(NOBODY)
    os.setuid(NOBODY)


def require_namespaces():
    is_root = os.geteuid() == 0
    if not is_root and 'TSAN_OPTIONS' in os.environ:
        pytest.skip("ThreadSanitizer's thread keeps a process out of a user namespace")
    if not shutil.which('sever'):
        pytest.skip('this user cannot reach the build')
    if subprocess.call(['unshare', '-n' if is_root else '-Urn', 'true']):
        pytest.skip('this user cannot create a network namespace')


def require(word):
    if word == 'namespaces':
        require_namespaces()
    elif word == 'root':
        if os.geteuid() != 0:
            pytest.skip('this needs root')
    elif word == 'fuse':
        try:
            os.close(os.open('/dev/fuse', os.O_RDWR))
        except OSError:
            pytest.skip('this needs permission to open /dev/fuse')
    elif not shutil.which(word):
        pytest.fail(f'{word} is missing: `make deps`, as root, installs what the tests need')


@pytest.fixture(autouse=True)
def user(request):
    """Checks the requirements, and then becomes the user that the case asks for."""
    name = getattr(request, 'param', 'current_user')
    for word in getattr(request.module, 'REQUIRES', ()):
        require(word)
    if name == 'current_user':
        return
    if os.geteuid() == 0:
        become_nobody()
    elif name == 'nobody':
        pytest.skip('the other variant already runs as an ordinary user')
    require_namespaces()


def run_in_child(item, directory, reports):
    """Writes the serialized reports of the case to a file, and never returns."""
    try:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        faulthandler.register(signal.SIGTERM, file=2, chain=True)  # It shows where a case hangs.
        os.environ['TMPDIR'] = tempfile.tempdir = directory
        os.mkdir(f'{directory}/case')
        os.chdir(f'{directory}/case')
        serialize = item.config.hook.pytest_report_to_serializable
        pickle.dump([serialize(config=item.config, report=report)
                     for report in runtestprotocol(item, log=False)], reports)
        reports.flush()
        sys.stdout.flush()
        os._exit(0)
    except BaseException:
        traceback.print_exc()
    finally:
        os._exit(1)


def run_case(item, directory):
    with tempfile.TemporaryFile() as reports:
        sys.stdout.flush()
        if (pid := os.fork()) == 0:
            run_in_child(item, directory, reports)
        status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        if status != 0 or reports.seek(0, os.SEEK_END) == 0:
            return [pytest.TestReport(item.nodeid, item.location, {}, 'failed',
                                      f'The process ended early with status {status}.', 'call')]
        reports.seek(0)
        return [item.config.hook.pytest_report_from_serializable(config=item.config, data=data)
                for data in pickle.load(reports)]


def remove_directory(directory):
    """A case may leave directories that their owner must first make writable."""
    shutil.rmtree(directory, ignore_errors=True)
    if os.path.exists(directory):
        subprocess.call(['chmod', '-R', 'u+rwX', directory])
        shutil.rmtree(directory)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item):
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    # The path is short, because the directory may hold Unix sockets.
    directory = tempfile.mkdtemp(prefix='sever-run-', dir='/tmp')
    os.chmod(directory, 0o1777)
    try:
        for report in run_case(item, directory):
            item.ihook.pytest_runtest_logreport(report=report)
    finally:
        if 'SEVER_KEEP' in os.environ:
            print(f'its files are in {directory}')
        else:
            remove_directory(directory)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True
