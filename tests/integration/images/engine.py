#!/usr/bin/python3 -S
"""Stands in for Docker or Podman, with its state in the directory $ENGINE.

The file `local` is the engine's image as a flat archive, and `remote` is what a pull or a build
yields. A file `VERB.fails`, `VERB.hangs` or `VERB.garbles` makes that command misbehave.
"""
import hashlib
import os
import signal
import sys

os.chdir(os.environ['ENGINE'])
words = sys.argv[1:]
verb = words[0]


def read(name):
    if not os.path.exists(name):
        sys.exit('Error: no such image')
    with open(name, 'rb') as file:
        return file.read()


def write(name, content, mode='wb'):
    with open(name, mode) as file:
        file.write(content)


def identify():
    return 'sha256:' + hashlib.sha256(read('local')).hexdigest()


hangs = os.path.exists(f'{verb}.hangs')  # A test may remove the file once it sees the call.
write('calls', ' '.join(words).encode() + b'\n', 'ab')
if os.path.exists(f'{verb}.fails'):
    sys.exit(f'Error: cannot {" ".join(words)}')
if hangs:
    signal.pause()
if os.path.exists(f'{verb}.garbles'):
    sys.stdout.buffer.write(read(f'{verb}.garbles'))
elif verb == 'image':
    print('[{"Id": "%s", "Os": "linux", "Config": {"Env": ["PATH=/bin"]}}]' % identify())
elif verb == 'export':
    sys.stdout.buffer.write(read('local'))
elif verb in ('pull', 'build'):
    write('local', read('remote'))
    if verb == 'build':
        write(words[words.index('--iidfile') + 1], identify().encode())
