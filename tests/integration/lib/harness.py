"""Helpers for the integration tests in Python. conftest.py describes how a case is run.

Some test files also run as the clients of their own cases. This module does not import pytest,
which would delay the start of each client."""
import json
import os
import shutil
import subprocess
import time

PASS, FAIL, CANNOT_RUN, UNKNOWN = range(4)
NOBODY = 65534


def also_as_nobody(case):
    """Runs the case a second time as an ordinary user."""
    case.users = ['current_user', 'nobody']
    return case


def only_as_nobody(case):
    """Never runs the case as root."""
    case.users = ['ordinary_user']
    return case


def run_sever(*words, before=(), **options):
    """Runs sever, and returns the finished process. Its errors are a part of its output.

    `before` is a command that starts sever. Options in capitals are environment variables, and the
    others go to subprocess.run."""
    variables = {name: options.pop(name) for name in list(options) if name.isupper()}
    defaults = {'env': os.environ | variables, 'stderr': subprocess.STDOUT}
    done = subprocess.run([*before, shutil.which('sever'), *map(str, words)], text=True,
                          stdout=subprocess.PIPE, **defaults | options)
    print('$ sever', *words, f'\n{done.stdout}', flush=True)
    return done


def sever(status, *words, **options):
    """Like run_sever, but returns the output, which it parses after --json.

    `status` is the right exit status, a set of them, or None for any. A single word is split at
    spaces."""
    words = words[0].split() if len(words) == 1 else words
    is_json = '--json' in words
    done = run_sever(*words, **({'stderr': None} if is_json else {}) | options)
    right = status if isinstance(status, set) else {status}
    assert status is None or done.returncode in right, f'status {done.returncode}, not {status}'
    return json.loads(done.stdout) if is_json else done.stdout


def wait_until(condition, timeout_s=60):
    deadline = time.monotonic() + timeout_s
    while not condition():
        assert time.monotonic() < deadline, f'a condition did not become true in {timeout_s} s'
        time.sleep(0.01)


def skip(reason):
    """This is pytest.skip for the files that also run as clients."""
    import pytest
    pytest.skip(reason)


def require_virtual_time():
    if not os.path.exists(f'{os.environ["SEVER_BIN_DIR"]}/../lib/sever-linux'):
        skip('--virtual needs the kernel of "make virtual"')


def note_repetition(reason):
    """Tells the runner that the case repeats a step. See tests/runner/expected.txt."""
    print(f'\n[  REPEAT  ] {reason}', flush=True)


def note_omission(reason):
    """Tells the runner that the case skips one of its checks."""
    print(f'\n[ OMITTED  ] {reason}', flush=True)
