"""A launcher has a terminal, is stopped gently, and becomes a test that needs no terminal."""
import os
import signal
import subprocess
import termios
from pathlib import Path

from harness import also_as_nobody, sever, wait_until
from localhost import ask, ctl, prepare, screen, wrap
from user_terminal import UserTerminal

REQUIRES = ['namespaces', 'tmux']
WRAP = 'sever wrap --localhost --out ../out'


def setup_function():
    prepare()
    os.environ.update(HOME=os.getcwd(), TMUX_TMPDIR=str(Path.cwd().parent), SHELL='/bin/sh')
    os.environ.pop('TMUX', None)


def replay():
    return sever(0, 'run', '../out/replay.yaml', '--out', '../again', stdin=subprocess.DEVNULL,
                 TERM='dumb')


def test_a_script_gets_the_answer_to_its_question():
    Path('start').write_text('read -p "Which port? " port; python3 member.py $port')
    with UserTerminal() as terminal:
        modes = termios.tcgetattr(terminal.device)
        terminal.type(f'{WRAP} -- bash start\n')
        terminal.expect('\rWhich port')
        terminal.type('7001\r')
        terminal.expect('Ctrl-C ends')
        ctl('clock :7001 +1h')
        terminal.type('\x03')
        terminal.expect('lacks your answers')
        assert terminal.wait() == 0 and termios.tcgetattr(terminal.device) == modes


def test_ctrl_c_reaches_a_trap_before_any_server_has_started():
    Path('start').write_text('trap "rmdir lock; exit" INT; : >started; read line')
    os.mkdir('lock')
    with UserTerminal() as terminal:
        terminal.type(f'{WRAP} -- sh start\n')
        wait_until(Path('started').exists)
        terminal.type('\x03')
        terminal.wait()
    assert not Path('lock').exists()


def test_a_run_lets_the_launcher_clean_up():
    script = 'trap "echo cleaned; exit" TERM; python3 member.py 7001 & read line'
    with wrap(script=script):
        ctl('pause :7001 --for 100ms --wait')
    replay()
    for directory in '../out', '../again':
        assert 'cleaned' in Path(directory, 'launcher.log').read_text()


def test_a_worker_stops_while_its_server_still_runs():
    Path('worker.py').write_text("""import member, pathlib, signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
pathlib.Path('saved').touch()
signal.sigwait({signal.SIGTERM})
pathlib.Path('saved').write_text(str(member.reach(7001, timeout=30)))
""")
    with wrap(script='python3 worker.py & python3 member.py 7001 | cat & wait') as process:
        wait_until(Path('saved').exists)
        process.send_signal(signal.SIGINT)
        process.wait(timeout=100)
    assert Path('saved').read_text() == '7001'


def test_what_has_to_be_killed_is_named():
    script = 'trap "" TERM; sleep 600 & sleep 600 & python3 member.py 7001; true'
    with wrap(script=script) as process:
        process.terminate()
        wait_until(lambda: 'Waiting for' in screen())
        process.send_signal(signal.SIGHUP)
        process.wait(timeout=100)
    assert 'SIGKILL to what has not exited: n1, sh, sleep (2 processes)\n' in screen()


@also_as_nobody
def test_a_shell_records_tmux_and_keeps_it_apart_from_the_users_sessions():
    subprocess.run('tmux new -d -s own cat'.split(), check=True)
    try:
        with UserTerminal() as terminal:
            terminal.type(f'{WRAP}\n')
            terminal.expect(r'\(sever\)')
            terminal.type('tmux new python3 member.py 7001\r')
            terminal.expect('serving 7001')
            terminal.type('\x02d')
            terminal.expect(r'\(sever\)')
            terminal.type('API_TOKEN=made-up python3 member.py 7002\r')
            terminal.expect(' :7002')
            ctl('pause :7001 --for 100ms --wait')
            terminal.type('\x03')
            terminal.expect(r'\(sever\)')
            terminal.type('exit\r')
            terminal.expect('variable CHAOS_API_TOKEN')
            assert terminal.wait() == 0 and 'commit it' not in terminal.text
        assert 'wait_for_port 7001' in Path('../out/replay.yaml').read_text()
        os.environ['CHAOS_API_TOKEN'] = 'made-up'
        assert 'member.py 7002' in replay()
        assert ask(7001) is None
    finally:
        subprocess.run('tmux kill-session -t own'.split(), check=True)
