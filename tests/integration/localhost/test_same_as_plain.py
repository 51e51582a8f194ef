"""Each launcher is typed into a terminal, once plainly and once under sever wrap.

Its servers must have the same limits and connections both times. After Ctrl-C, they must have got
the same signals, and the project must have the same files."""
import ast
import contextlib
import os
import select
import shutil
import signal
from pathlib import Path

from harness import also_as_nobody, wait_until
from localhost import ask, ctl, prepare
from user_terminal import UserTerminal

REQUIRES = ['namespaces', 'tmux', 'make', 'node']
WITNESS = Path(__file__).with_name('witness.py').read_text()
PORTS = 7001, 7002
A, B = (f'python3 witness.py {port}' for port in PORTS)


def setup_function():
    prepare()
    Path('witness.py').write_text(WITNESS)


@contextlib.contextmanager
def kill_remaining_witnesses():
    """A failed test may leave daemons behind. The working directory identifies them."""
    try:
        yield
    finally:
        for process in Path('/proc').glob('[0-9]*'):
            with contextlib.suppress(OSError):
                is_own = (process / 'cwd').readlink() == Path.cwd()
                if is_own and b'witness.py' in (process / 'cmdline').read_bytes():
                    os.kill(int(process.name), signal.SIGKILL)


def describe_servers():
    facts = {}
    for port, peer in PORTS, PORTS[::-1]:
        start = ast.literal_eval(ask(port, 'start'))
        facts |= {(port, key): value for key, value in start.items()}
        facts[port, 'connections'] = ast.literal_eval(ask(port, f'describe_connections({peer})'))
    return facts


def describe_files():
    return {str(path): (path.stat().st_mode, path.is_file() and path.read_text())
            for path in Path().rglob('*')}


def run_plainly(terminal, keys, survivors):
    """The user sends SIGTERM to the servers that Ctrl-C does not end, and so does Sever."""
    terminal.type('./start >../plain.log 2>&1\n')
    wait_until(lambda: all(map(ask, PORTS)))
    processes = {port: os.pidfd_open(int(ask(port, 'os.getpid()'))) for port in PORTS}
    servers = describe_servers()
    terminal.type(keys)
    terminal.wait()
    for port, process in processes.items():
        if port in survivors:
            signal.pidfd_send_signal(process, signal.SIGTERM)
        assert select.select([process], [], [], 60)[0]
    return servers | describe_files()


def run_wrapped(terminal, keys):
    terminal.type('sever wrap --localhost --nodes 2 --out ../out -- ./start\n')
    wait_until(lambda: all(map(ask, PORTS)))
    assert ctl('wait ready').split() == ['n1', 'n2']
    servers = describe_servers()
    terminal.type(keys.removesuffix('\x03'))
    terminal.expect('Ctrl-C ends everything')
    terminal.type('\x03')
    assert terminal.wait() == 0 and 'sends SIGKILL' not in terminal.text
    return servers | describe_files()


def compare(script, signals, keys='\x03', survivors=()):
    """`keys` bring the prompt back after the plain start. The result includes the files."""
    Path('start').write_text(script)
    os.chmod('start', 0o755)
    before = set(Path().iterdir())
    with kill_remaining_witnesses(), UserTerminal() as terminal:
        terminal.type('ulimit -Sn 1024; umask 027\n')
        terminal.wait()
        plain = run_plainly(terminal, keys, survivors)
        for path in set(Path().iterdir()) - before:
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        assert run_wrapped(terminal, keys) == plain
    assert [plain[f'signal-{port}'][1] for port in PORTS] == signals.split()
    return plain


def test_background_jobs():
    compare(f'#!/bin/sh\n{A} & {B} & wait', 'SIGTERM SIGTERM', survivors=PORTS)


@also_as_nobody
def test_a_script_without_an_interpreter_line():
    compare(f'words=(a b); export MODE=${{words[1]}}; {A} & {B}', 'SIGTERM SIGINT',
            survivors=[7001])


def test_a_script_that_leaves_its_jobs_behind():
    compare(f'#!/bin/sh\n{A} & {B} &', 'SIGTERM SIGTERM', keys='', survivors=PORTS)


def test_daemons_with_their_own_logs():
    compare(f'#!/bin/sh\nnohup {A} >a.log 2>&1 & setsid -f {B} >>b.log </dev/null',
            'SIGTERM SIGTERM', keys='', survivors=PORTS)


@also_as_nobody
def test_traps_that_need_the_servers():
    files = compare(f'''#!/bin/bash
        mkdir lock; trap 'rmdir lock' EXIT
        farewell() {{ python3 -c 'import member; print(member.reach(7001, timeout=30))' >last; }}
        trap 'farewell; kill -HUP $(jobs -p); wait; exit' INT
        {A} & {B} & wait''', 'SIGHUP SIGHUP')
    assert 'lock' not in files and files['last'][1] == '7001\n'


def test_limits_and_descriptors_of_a_script():
    compare(f'''#!/bin/bash
        ulimit -n 300 -c 0 -s 4096; umask 077; mkdir data; exec 7>data/lock
        MODE='a b' nice -n 5 {A} <start & exec {B} '' "it's"''', 'SIGTERM SIGINT', survivors=[7001])


def test_a_pipeline():
    compare(f'#!/bin/bash\n{A} | {B} | cat >output', 'SIGINT SIGINT')


def test_make():
    compare(f'#!/usr/bin/env -S MAKEFLAGS= make -j -f\nall: a b\na:\n\t{A}\nb:\n\t{B}\n',
            'SIGINT SIGINT')


def test_xargs():
    compare('#!/bin/sh\necho 7001 7002 | xargs -n1 -P2 python3 witness.py', 'SIGINT SIGINT')


def test_a_supervisor_in_python():
    assert 'stopped' in compare(f'''#!/usr/bin/env python3
import os, signal, subprocess
servers = [subprocess.Popen(line.split(), start_new_session=True) for line in {A, B}]
try:
    os.wait()
except KeyboardInterrupt:
    for server in servers:
        server.send_signal(signal.SIGHUP)
        server.wait()
    os.mkdir('stopped')''', 'SIGHUP SIGHUP')


def test_a_launcher_in_node():
    assert 'stopped' in compare(f'''#!/usr/bin/env node
        for (const line of {[A, B]}) require('child_process').exec(`exec ${{line}}`);
        process.on('SIGINT', () => require('fs').mkdirSync('stopped'));''', 'SIGINT SIGINT')


def test_tmux():
    os.environ['SHELL'] = '/bin/sh'
    compare(f'#!/bin/sh\ntmux -f /dev/null -S ../tmux new {A} \\; split-window {B}',
            'SIGTERM SIGTERM', keys='\x02d', survivors=PORTS)
