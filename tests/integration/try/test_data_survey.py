"""`sever try` finds the servers' data for its power loss, and leaves real data alone."""
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from harness import sever, skip
from localhost import prepare

REQUIRES = ['namespaces', 'fuse']
# The store creates its directory at the first write, and never keeps a file open.
STORE = '''import os, sys, member
directory = sys.argv[1]
def put(key, value):
    os.makedirs(directory, exist_ok=True)
    with open(f'{directory}/{key}', 'w') as file:
        file.write(str(value))
        file.flush()
        os.fsync(file.fileno())
member.put, member.get = put, lambda key: open(f'{directory}/{key}').read()
member.serve(7001)
'''


def setup_function():
    prepare()
    os.mkdir('../home')
    os.environ['HOME'] = os.path.abspath('../home')
    Path('store.py').write_text(STORE)


def try_power(status, script, **options):
    Path('start.sh').write_text(script)
    return sever(status, 'try', '--only', 'power-off', '--out', 'out',
                 '--write', 'curl "localhost:{port}/put(%27{key}%27,{value})"',
                 '--read', 'curl "localhost:{port}/get(%27{key}%27)"', '--', 'sh', 'start.sh',
                 **options)


@pytest.mark.parametrize('script, data', [
    ('python3 logging_store.py data', '.'),
    ('set -e; rm -rf ~/db; mkdir ~/db; python3 store.py ~/db', '~/')], ids=['project', 'home'])
def test_the_chosen_directory_is_portable(script, data):
    """Logs in the temporary directory must not be taken for data."""
    Path('logging_store.py').write_text(
        "logs = [open(f'/tmp/store.{name}', 'w') for name in ('log.INFO.20270104', 'log.txt')]\n"
        "index = open('index', 'w')\n" + STORE)
    assert re.search(r'power-off all .* 0 of \d+', try_power(0, script))
    files = ''.join(path.read_text() for path in Path('out').rglob('*.yaml'))
    assert re.search(rf'data:\s+{{?n1: "?{re.escape(data)}["}}\n]', files)
    assert not os.path.exists('data') and not os.path.exists('../home/db')


def test_data_of_a_named_server_needs_its_node():
    output = sever(2, 'try', '--data', 'master=db', '--check', 'true', '--', 'true')
    assert '--node master=PORTS' in output


def test_data_outside_the_view_is_reported_and_stays_unchanged():
    if os.geteuid() != 0:
        skip('this needs root')
    os.makedirs('../lib/store')
    private = ['unshare', '--mount', 'sh', '-ec', 'mount --bind ../lib /var/lib; exec "$@"', 'sh']
    output = try_power(2, 'echo 1 >/var/lib/store/id; python3 store.py /var/lib/store',
                       before=private)
    assert '/var/lib/store' in output and '--allow-real-data' in output
    assert os.listdir('../lib/store') == []


def test_files_beside_a_mount_are_not_taken_for_data():
    if os.geteuid() != 0:
        skip('this needs root')
    if 'TSAN_OPTIONS' in os.environ:
        skip("ThreadSanitizer's thread keeps a process out of a user namespace")
    # In a user namespace, no overlay can cover a directory that has a foreign mount below it.
    setup = """mkdir ../home/usb; mount -t tmpfs none ../home/usb; truncate -s 100M ../home/film
               exec unshare -Urm "$@" """
    output = try_power(0, 'python3 store.py data',
                       before=['unshare', '--mount', 'sh', '-ec', setup, 'sh'])
    assert re.search(r'power-off all .* 0 of \d+', output)


def test_files_of_other_users_and_groups_do_not_prevent_the_power_loss():
    if os.geteuid() != 0:
        skip('this needs root')
    if 'TSAN_OPTIONS' in os.environ:
        skip("ThreadSanitizer's thread keeps a process out of a user namespace")
    user = 'setpriv --reuid 1000 --regid 1000 --clear-groups'
    if subprocess.call([*user.split(), 'unshare', '-Urn', 'test', '-x', shutil.which('sever')]):
        skip('an ordinary user cannot create namespaces or reach the build')
    setup = f'''mount -t tmpfs none ../home; mknod -m 666 ../home/fuse c 10 229
                mount --bind ../home/fuse /dev/fuse; umount -l ../home
                chown -R 1000:1000 . ../home; chgrp 1001 store.py; mkdir -m 711 private
                exec {user} "$@"'''
    output = try_power(0, 'python3 store.py data',
                       before=['unshare', '--mount', 'sh', '-ec', setup, 'sh'])
    assert re.search(r'power-off all .* 0 of \d+', output)
