"""Tests how `sever try` treats the lines of a Procfile that open no port."""
import contextlib
import signal
import subprocess
from pathlib import Path

from harness import wait_until

REQUIRES = ['namespaces']
WORKERS = '''polite_worker: trap 'echo asked; exit' TERM; echo up; sleep 600 & wait
stubborn_worker: trap '' TERM; echo up; exec sleep 600
'''


def read(path):
    return ' '.join(Path(path).read_text().split()) if Path(path).exists() else ''


@contextlib.contextmanager
def interrupted_try(procfile, phase):
    Path('Procfile').write_text(procfile)
    command = 'env --default-signal sever try --check pwd --out out Procfile'.split()
    with open('screen', 'w') as screen, \
            subprocess.Popen(command, stdout=screen, stderr=screen) as process:
        try:
            yield
        finally:
            process.send_signal(signal.SIGINT)
    assert 'asked' in read(f'out/{phase}/polite_worker/log')
    assert 'SIGKILL to the workers that had not exited: stubborn_worker sever:' in read('screen')


def test_the_survey_warns_while_it_waits_for_a_port():
    with interrupted_try(WORKERS, 'survey'):
        wait_until(lambda: 'no line has opened a port' in read('screen'))
    assert read('screen').count('no line has opened a port') == 1


def test_an_interrupted_run_asks_its_workers_to_stop():
    with interrupted_try(f'{WORKERS}web: python3 -m http.server -b 127.0.0.1 $PORT', 'run-1'):
        wait_until(lambda: read('out/run-1/polite_worker/log') and
                   read('out/run-1/stubborn_worker/log'), 120)
