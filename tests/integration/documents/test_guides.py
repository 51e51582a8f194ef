"""Follows each guide of chaos/doc as an ordinary user, in a network of its own.

documents.py describes how a guide marks what to expect. test_documents.c follows the README,
test_fixtures.py follows TESTS.md, and test_debug_manual.py follows DEBUGGING.md."""
import os
import shutil
import subprocess
import sys
from pathlib import Path

import namespaces
import oci
from harness import NOBODY, only_as_nobody

REQUIRES = ['namespaces', 'curl', 'redis-server', 'redis-cli', 'skopeo', 'umoci', 'busybox']
PR_CAP_AMBIENT_CLEAR_ALL = 4

# Debian 12 lacks Compose 2. This stand-in expands the short syntax of the guide's file as it would.
COMPOSE = f'#!{sys.executable}' + '''
import json, sys, yaml
if "--help" in sys.argv:
    sys.exit(print("--format"))
model = yaml.safe_load(open("compose.yaml"))
for service in model["services"].values():
    service["command"] = service["command"].split()
    pairs = (port.split(":") for port in service["ports"])
    service["ports"] = [{"published": outer, "target": int(inner)} for outer, inner in pairs]
print(json.dumps(model))
'''
# This stand-in takes the image NAME from the directory NAME, which has one tag, and not a registry.
SKOPEO = '''#!/bin/bash
words=("${{@/#docker:\\/\\//oci:{images}/}}")
exec {skopeo} "${{words[@]%@sha256:*}}"
'''


def follow(guide, before=()):
    """The guides use fixed ports, so each needs its own network. The runner provides that when
    root runs the tests. Any other user enters one here, and then gives up its capabilities."""
    if os.getuid() != NOBODY:
        namespaces.enter_network_and_mounts()
        namespaces.call('prctl', namespaces.PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0)
    os.environ.update(HOME=os.getcwd(), no_proxy='*')
    subprocess.run([*before, sys.executable, Path(__file__).with_name('documents.py'),
                    f'chaos/doc/{guide}', os.getcwd()], check=True, stdin=subprocess.DEVNULL)


def write_program(path, text):
    path.write_text(text)
    path.chmod(0o755)


@only_as_nobody
def test_the_tutorial():
    """In the private view of a load, the ID of nobody would stand for every unknown user."""
    follow('TUTORIAL.md', before=['unshare', '--map-user=1000', '--map-group=1000'])


@only_as_nobody
def test_wrap_your_own_program():
    follow('WRAP.md')


@only_as_nobody
def test_a_compose_file():
    tools = Path('../tools').resolve()
    tools.mkdir()
    oci.write(tools / 'busybox', '1', oci.small())
    oci.write(tools / 'redis', '7', [*oci.small(), oci.Layer().programs('redis-server')],
              WorkingDir='/data')
    write_program(tools / 'docker-compose', COMPOSE)
    write_program(tools / 'skopeo', SKOPEO.format(skopeo=shutil.which('skopeo'), images=tools))
    os.environ.update(PATH=f'{tools}:{os.environ["PATH"]}', SEVER_IMAGE_TOOL='skopeo',
                      SEVER_IMAGE_CACHE=f'{tools}/cache')
    follow('COMPOSE.md')


@only_as_nobody
def test_sweep_an_application():
    follow('SWEEP.md')


@only_as_nobody
def test_read_a_failure():
    follow('FAILURES.md')


@only_as_nobody
def test_teach_a_class():
    follow('TEACHING.md')
