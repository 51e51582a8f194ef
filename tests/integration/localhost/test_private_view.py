"""The private view protects real files, and no server is blamed for its limits."""
import json
import os
import socket
import subprocess
from pathlib import Path

import pytest
from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, also_as_nobody, only_as_nobody, sever, skip
from localhost import prepare

REQUIRES = ['namespaces']
SERVER = '''import ctypes, os, sys, member
if os.path.exists('started'):
    exec(open('recover.py').read())
open('started', 'w').close()
member.serve(7001)
'''


def setup_function():
    prepare()
    Path('server.py').write_text(SERVER)


def create(*paths):
    for path in map(Path, paths):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text('old')


def read_tree(top):
    return {path: path.is_file() and path.read_bytes() for path in Path(top).rglob('*')}


def with_mounts(script):
    flags = '-m' if os.geteuid() == 0 else '-rm'
    # In a further user namespace, the mounts are locked, as those of the host are.
    inner = [] if os.geteuid() == 0 else ['unshare', '--map-user=1000', '--map-group=1000']
    return ['unshare', flags, 'sh', '-ec', f'{script}; exec "$@"', 'sh', *inner]


def run(status, script='', recovery='', allow=(), **options):
    """Runs the script before the server, and the recovery when the server starts again."""
    Path('start.sh').write_text(f'set -e\n{script}\npython3 server.py &\nwait')
    Path('recover.py').write_text(recovery)
    Path('e.yaml').write_text(json.dumps({
        'name': 'view', 'duration': '500ms',
        'timeline': [{'at': '100ms', 'kill': 'a', 'for': '100ms'}],
        'cluster': {'network': 'localhost', 'launcher': 'sh start.sh', 'nodes': {'a': 7001},
                    'allow': allow},
        'probes': {'up': {'get': 'http://localhost:{port}/', 'timeout': '5s'}},
        'expect': ['no node crashes', 'serves again']}))
    return sever(status, 'run', 'e.yaml', '--out', 'out', **options)


@also_as_nobody
def test_a_directory_is_covered_around_its_mounts():
    create('../real/file', '../real/data/old', '../real/volume/old', '../real/source',
           '../real/mounted file', '../real/deep/point/hidden',
           *(f'../real/large/{number}' for number in range(1100)))
    os.symlink('data', '../real/link')
    before = read_tree('../real')
    run(PASS, '''(cd ../real
        for file in file link/old deep/point/old "mounted file" large/1; do
            echo new >>"$file"; grep -qx oldnew "$file"
        done
        rm -r file data deep/point/old large/*; mkdir data new deep/point/new)''',
        before=with_mounts('mount --bind ../real/volume ../real/deep/point;'
                           'mount --bind ../real/source "../real/mounted file"'))
    assert read_tree('../real') == before


@also_as_nobody
def test_a_server_renames_directories_that_existed_before():
    create('data/a/inner/log', 'data/b/b', 'data/c/c', 'data/d/d', '../sibling/e/e')
    os.chmod('data/a/inner', 0o750)
    before = read_tree('data'), read_tree('../sibling')
    run(PASS, recovery='''
with open('data/a/inner/log', 'a') as log:
    os.rename('data/a/', 'data/moved')
    log.write('new')
assert open('data/moved/inner/log').read() == 'oldnew'
assert os.stat('data/moved/inner').st_mode & 0o777 == 0o750
data, exchange = os.open('data', os.O_RDONLY), 2
os.rename('b', 'moved/b', src_dir_fd=data, dst_dir_fd=data)
assert ctypes.CDLL(None).renameat2(data, b'c', data, b'd', exchange) == 0
assert os.listdir('data/c') == ['d'] and sorted(os.listdir('data')) == ['c', 'd', 'moved']
os.rename(os.path.abspath('../sibling/e'), '../sibling/f')
''')
    assert (read_tree('data'), read_tree('../sibling')) == before


@only_as_nobody
def test_a_lab_node_renames_a_directory_that_existed_before():
    create('data/a/log')
    before = read_tree('data')
    script = ('import os, socket, signal; os.chdir("{experiment_dir}"); '
              'os.rename("data/a", "data/b"); os.rename("data", "moved"); '
              'listener = socket.create_server(("", 7001)); signal.pause()')
    Path('e.yaml').write_text(json.dumps({
        'name': 'view', 'duration': '200ms', 'expect': ['no node crashes'],
        'cluster': {'network': 'lab', 'nodes': 1, 'allow': [], 'ports': {'client': 7001},
                    'command': ['python3', '-c', script]},
        'probes': {'moved': {'shell': 'test -e {experiment_dir}/moved/b/log'}}}))
    sever(PASS, 'run', 'e.yaml', '--out', 'out')
    assert read_tree('data') == before


@only_as_nobody
@pytest.mark.parametrize('recovery', [
    'sys.exit(ctypes.CDLL(None).rename(b"huge", b"moved"))',
    'os.link("started", "../started")'], ids=['silent', 'logged'])
def test_a_limit_of_the_view_is_not_a_crash(recovery):
    create('huge/file')
    os.truncate('huge/file', 2 << 30)
    output = run(CANNOT_RUN, recovery=recovery)
    assert 'private view cannot rename' in output and 'still waiting' not in output


@only_as_nobody
def test_a_directory_that_mv_has_copied_hides_no_crash():
    create('data/file')
    output = run(FAIL, recovery='os.system("mv data ../moved"); sys.exit(1)')
    assert 'a crashed at' in output


@only_as_nobody
def test_a_signal_during_a_rename_is_not_a_crash():
    recovery = '''import signal
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.0002, 0.0002)
for _ in range(5000):
    os.replace('started', 'started')
signal.setitimer(signal.ITIMER_REAL, 0)'''
    run({PASS, CANNOT_RUN}, recovery=recovery)


def test_an_exit_under_a_read_only_fault_is_not_blamed_on_the_view():
    if not os.access('/dev/fuse', os.W_OK):
        skip('this needs FUSE')
    create('huge', 'data/file')
    os.truncate('huge', 2 << 30)
    Path('server.py').write_text('''import os, socket, time
assert not os.access('huge', os.W_OK)
server = socket.create_server(('127.0.0.1', 7001))
while True:
    open('data/file', 'w').close()
    time.sleep(0.05)''')
    Path('e.yaml').write_text(json.dumps({
        'name': 'view', 'duration': '4s',
        'timeline': [{'at': '2s', 'disk': 'a read-only'}],
        'cluster': {'network': 'localhost', 'launcher': 'python3 server.py', 'nodes': {'a': 7001},
                    'data': {'a': 'data'}},
        'probes': {'up': {'shell': 'bash -c ": </dev/tcp/127.0.0.1/{port}"'}},
        'expect': ['no node crashes', 'serves again']}))
    # The node stays down, so the run cannot show that it serves again.
    output = sever(UNKNOWN, 'run e.yaml', before=with_mounts('mount --bind huge huge'))
    assert 'after a disk fault' in ' '.join(output.split()) and 'private view' not in output


def test_a_socket_in_a_mount_stays_reachable_for_an_open_cluster():
    create('../volume/old')
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(os.path.abspath('../volume/s'))
        server.listen()
        run(PASS, """python3 -c 'from socket import *; socket(AF_UNIX).connect("../volume/s")'""",
            allow='all', before=with_mounts('mount --bind ../volume ../volume'))


def test_a_try_and_a_run_leave_the_directories_of_the_system_alone():
    if os.geteuid() != 0:
        skip('this needs root')
    programs = Path(os.environ['SEVER_BIN_DIR']).resolve()  # A mount must not hide them.
    places = [place for place in ('/var/lib', '/var/log', '/srv', '/usr/src', '/dev/shm')
              if not programs.is_relative_to(place)]
    create(*(f'../real{place}/store/old' for place in places))
    new = [f'{parent}/sever-test-{os.getpid()}' for parent in ('', '/etc', '/var')]
    Path('recover.py').touch()
    Path('start.sh').write_text(f'''set -e; mkdir {' '.join(new)}
        for place in {' '.join(places)}; do rm -r $place/store; echo new >$place/file; done
        python3 server.py & wait''')
    before = read_tree('../real')
    mounts = with_mounts(';'.join(f'mount --bind ../real{place} {place}' for place in places))
    try:
        sever(PASS, 'try', '--only', 'kill', '--check', 'curl localhost:{port}/', '--save', 'saved',
              '--', 'sh', 'start.sh', before=mounts)
        saved = min(Path('saved').glob('*kill*.yaml'))
        assert '  allow: []\n' in saved.read_text()
        saved.write_text(saved.read_text().replace('  allow: []\n', ''))
        sever(PASS, 'run', saved, before=mounts)
        assert not any(map(os.path.exists, new))
    finally:
        subprocess.run(['rm', '-df', *new], check=True)
    assert read_tree('../real') == before
