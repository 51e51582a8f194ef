#!/usr/bin/python3 -S
"""Stands in for Docker or Podman, with its state in the directory $ENGINE.

The file `local` is the engine's image as a flat archive, and `remote` is what a pull or a build
yields. A file `VERB.fails`, `VERB.hangs` or `VERB.garbles` makes that command misbehave. With a
file `containerd`, a build reports an ID that the engine does not know, as buildx sometimes does.
"""
import hashlib
import os
import signal
import sys

UNKNOWN_ID = 'sha256:' + '0' * 64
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


def record_inputs():
    """Saves the files and variables that a build has got from Sever."""
    options = dict(zip(words, words[1:]))
    if '--ignorefile' in options:
        write('ignored', read(options['--ignorefile']))
    elif options.get('--file', '').startswith('/'):
        write('ignored', read(options['--file'] + '.dockerignore'))
        write('steps', read(options['--file']))
    for name in 'BUILDX_NO_DEFAULT_ATTESTATIONS', 'DOCKER_BUILDKIT':
        write(name, os.environ.get(name, '').encode())


hangs = os.path.exists(f'{verb}.hangs')  # A test may remove the file once it sees the call.
write('calls', ' '.join(words).encode() + b'\n', 'ab')
if os.path.exists(f'{verb}.fails'):
    sys.exit(f'Error: cannot {" ".join(words)}')
if hangs:
    signal.pause()
if os.path.exists(f'{verb}.garbles'):
    sys.stdout.buffer.write(read(f'{verb}.garbles'))
elif verb == 'image' and words[-1] == UNKNOWN_ID:
    sys.exit('Error: no such image')
elif verb == 'image':
    print('[{"Id": "%s", "Os": "linux", "Config": {"Env": ["PATH=/bin"]}}]' % identify())
elif verb == 'export':
    sys.stdout.buffer.write(read('local'))
elif verb in ('pull', 'build'):
    write('local', read('remote'))
    if verb == 'build':
        reported = UNKNOWN_ID if os.path.exists('containerd') else identify()
        write(words[words.index('--iidfile') + 1], reported.encode())
        record_inputs()
