"""Runs the commands of a Markdown document.

Usage: documents.py FILE DIRECTORY

It executes each line of the `sh` code blocks, except those that build or install something.
A line must exit with 0, unless its comment says "exits with N". If the comment says "prints TEXT",
the line is repeated until it prints that text. `sever wrap` keeps running until the next heading,
as in a second terminal. A code block with `title=PATH` is saved as that file."""
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import time

SOURCE = pathlib.Path(os.environ['SEVER_SOURCE_DIR'])
FENCE = re.compile(r'^```(\w*)(?: title=(\S+))?\n(.*?)^```$|^#+ ', re.M | re.S)
TIMEOUT_S = 60


def is_default_address_free():
    with socket.socket() as probe:
        try:
            probe.bind(('127.0.0.1', 8474))
        except OSError:
            return False
    return True


def start_wrap(command):
    process = subprocess.Popen(['bash', '-c', 'exec ' + command], stdout=subprocess.PIPE, text=True)
    for line in process.stdout:
        if found := re.search(r"export SEVER_URL='?([^'\n]*)", line):
            # severctl must find the lab by itself, unless the developer runs a severd of their own.
            os.environ['SEVER_URL'] = '' if is_default_address_free() else found[1]
            return process
    sys.exit(f'{command}: it printed no SEVER_URL')


def stop_wrap(process):
    if process:
        process.send_signal(signal.SIGTERM)
        process.communicate()
        assert process.returncode == 0, f'sever wrap exited with {process.returncode}'


def run_command(command):
    print('$', command, flush=True)
    status = re.search(r'#.*exits with (\d+)', command)
    text = re.search(r'# prints (.*)', command)
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        # Other output is passed on as it comes, because the test takes a long silence for a hang.
        done = subprocess.run(['bash', '-c', command], stdout=subprocess.PIPE if text else None,
                              stderr=subprocess.STDOUT, text=True)
        if text[1] in done.stdout if text else done.returncode == int(status[1] if status else 0):
            return
        if not text or time.monotonic() > deadline:
            sys.exit(f'{command}\n{done.stdout or ""}\nIt exited with {done.returncode}.')
        time.sleep(0.1)


def run_document(name, directory):
    os.chdir(directory)
    os.environ['XDG_RUNTIME_DIR'] = directory  # This hides the labs of other tests from severctl.
    os.symlink(SOURCE / 'examples', 'examples')
    wrap, count = None, 0
    for block in FENCE.finditer((SOURCE / name).read_text()):
        language, title, body = block.groups()
        if body is None:
            wrap = stop_wrap(wrap)
        elif title:
            pathlib.Path(title).write_text(body)
        elif language == 'sh':
            for command in body.replace('\\\n', '').splitlines():
                if command.startswith('sever wrap'):
                    wrap = start_wrap(command)
                elif not re.match(r'make|sudo|export PATH', command):
                    run_command(command)
                    count += 1
    stop_wrap(wrap)
    assert count > 0, f'{name} has no commands'
    print(count, 'commands behaved as described')


run_document(*sys.argv[1:])
