"""A journaled disk loses neither the user's changes nor the node's, whenever it is killed.

The user's directory is `host`, and the node sees it as `disk`."""
import collections
import ctypes
import os
import re
import shutil
import socket
import subprocess
from pathlib import Path

import pytest

REQUIRES = ['root', 'namespaces', 'fuse', 'strace']
LIBC = ctypes.CDLL(None)
FILES = '''mkdir -p old/deep becomes-file; echo 1 >old/deep/file; ln -s log link
    for name in log same gone first second becomes-directory pair; do echo $name >$name; done
    ln pair twin'''
WORK = '''echo more >>log; rm gone; mv first swap; mv second first; mv swap second; mv old new
    rmdir becomes-file; echo 2 >becomes-file; rm becomes-directory; mkdir becomes-directory
    touch becomes-directory/empty; ln -sf same link; echo more >>twin; mkfifo pipe
    sync log twin becomes-file .; chmod 640 log'''
CHANGING_CALLS = '/^(rename|link|unlink|mkdir|mknod|symlink|rmdir|fchmod|sendfile)|^write$'


def shell(directory, script):
    subprocess.run(['sh', '-ec', script], cwd=directory, check=True)


def setup_function():
    new_mounts = 0x20000
    assert LIBC.unshare(new_mounts) == 0
    shell('.', 'mount --make-rprivate /; mkdir host disk')


class Disk:
    def __init__(self, *before, names='ext4', kind=('journaled',), path=b'disk'):
        device = os.open('/dev/fuse', os.O_RDWR)
        options = b'fd=%d,rootmode=40000,user_id=0,group_id=0' % device
        assert LIBC.mount(b'sever', path, b'fuse', 0, options) == 0
        self.path = path
        self.control, other = socket.socketpair(type=socket.SOCK_SEQPACKET)
        self.process = subprocess.Popen([*before, 'sever-disk', names, '1MiB', *kind], cwd='host',
                                        stdin=device, stdout=other, stderr=subprocess.PIPE)
        os.close(device)
        other.close()
        self.control.recv(1)

    def end(self, status=0):
        """Returns the warnings."""
        detach = 2
        self.control.close()
        warnings = self.process.communicate()[1].decode()
        LIBC.umount2(self.path, detach)
        assert self.process.returncode == status, warnings
        return warnings

    def kill(self):
        self.process.kill()
        self.end(-9)

    def finish(self, is_killed):
        if not is_killed:
            return self.end()
        self.kill()
        return Disk().end()


def describe(path):
    status = path.lstat()
    contents = os.readlink(path) if path.is_symlink() else path.is_file() and path.read_bytes()
    return status.st_mode, path.is_file() and status.st_nlink, contents


def tree(top):
    return {str(path.relative_to(top)): describe(path) for path in Path(top).rglob('*')}


def texts(top):
    return {name: Path(top, name).read_text().split() for name in tree(top)
            if Path(top, name).is_file() and not name.startswith('.sever-conflicts')}


def conflicts():
    group, = Path('host/.sever-conflicts').iterdir()
    return texts(group)


def trace(*options):
    """LeakSanitizer does not work under a tracer."""
    return ('strace', '-E', 'ASAN_OPTIONS=detect_leaks=0', '-o', '../calls',
            '-e', f'trace={CHANGING_CALLS}', *options)


def test_a_kill_before_any_step_of_the_recovery_import_or_write_back_loses_nothing():
    os.mkdir('plain')
    shell('plain', f'{FILES}; {WORK}')

    def leave_store():
        shutil.rmtree('host')
        os.mkdir('host')
        shell('host', FILES)
        disk = Disk()
        shell('disk', WORK)
        disk.kill()

    leave_store()
    assert 'has recovered' in Disk(*trace()).end()
    calls = collections.Counter(re.findall(r'^(\w+)\(', Path('calls').read_text(), re.M))
    assert calls['linkat'] > 8 and tree('host') == tree('plain')
    for call, count in calls.items():
        for number in range(1, count + 1, 8 if call in ('unlinkat', 'sendfile') else 1):
            leave_store()
            Disk(*trace('-e', f'inject={call}:signal=KILL:when={number}')).end(-9)
            Disk().end()
            assert tree('host') == tree('plain'), (call, number)


def test_a_kill_in_the_middle_of_a_write_back_keeps_even_unsynced_data():
    shell('host', 'echo old >a; echo old >b')
    disk = Disk(*trace('-e', 'inject=linkat:signal=KILL:when=3'))
    shell('disk', 'for name in a b c; do echo new >$name; done')
    disk.end(-9)
    assert not os.path.exists('host/c')
    assert 'conflict' not in Disk().end()
    assert texts('host') == dict.fromkeys('abc', ['new'])


@pytest.mark.parametrize('is_killed', [False, True])
def test_every_pair_of_changes_keeps_both_versions(is_killed):
    changes = {'none': ':', 'write': 'echo WHO >NAME', 'delete': 'rm NAME',
               'replace': 'echo WHO >new; mv new NAME', 'rename': 'mv NAME NAME.WHO'}
    pairs = {f'{user}-{node}': {'user': user, 'node': node} for user in changes for node in changes}
    shell('host', ';'.join(f'echo original >{name}' for name in pairs))
    disk = Disk()
    for who, directory in ('user', 'host'), ('node', 'disk'):
        shell(directory, ';'.join(changes[pair[who]].replace('NAME', name).replace('WHO', who)
                                  for name, pair in pairs.items()) + f'; echo {who} >both')
    shell('disk', 'sync * .')
    warnings = disk.finish(is_killed)
    in_place, aside = {'both': ['user'], 'none-none': ['original']}, {'both': ['node']}
    for name, pair in pairs.items():
        in_place.update({f'{name}.{who}': ['original'] for who in pair if pair[who] == 'rename'})
        if pair['user'] in ('write', 'replace'):
            in_place[name] = ['user']
            assert f'conflict: {name} ' in warnings
        if pair['node'] in ('write', 'replace'):
            (in_place if pair['user'] == 'none' else aside)[name] = ['node']
    assert (texts('host'), conflicts()) == (in_place, aside)
    assert 'delete-none was deleted' in warnings and 'conflict: none-' not in warnings


@pytest.mark.parametrize('restore', ['cp -a backup/. host', 'rm -r host/*; cp -a backup/* host',
                                     'rm -r host; cp -a backup host'],
                         ids=['over', 'contents', 'whole'])
def test_a_restored_backup_stays(restore):
    shell('.', 'mkdir host/db; echo 1 >host/db/log; echo 1 >host/db/old; cp -a host backup')
    disk = Disk()
    shell('disk', 'echo 2 >>db/log; rm db/old; sync db/log')
    shell('.', restore)
    shell('disk', 'echo 3 >>db/log; sync db/log')
    assert 'conflict: db/log' in disk.end()
    assert (texts('host'), conflicts()) == (texts('backup'), {'db/log': ['1', '2', '3']})


def test_a_backup_of_a_mounted_directory_has_the_synced_data():
    shell('host', 'echo 1 >log')
    disk = Disk()
    shell('.', 'echo 2 >>disk/log; sync disk/log; cp -a host backup; echo 3 >>disk/log')
    shell('.', 'mv host moved; mv backup host')
    assert 'was renamed' in disk.end()
    assert 'conflict' not in Disk().end()
    assert (texts('host'), texts('moved')) == ({'log': ['1', '2']}, {'log': ['1', '2', '3']})


def test_a_link_that_replaces_a_directory_is_not_followed():
    shell('host', 'mkdir db; echo 1 >db/log')
    disk = Disk()
    shell('.', 'mv host/db elsewhere; ln -s ../elsewhere host/db; echo 2 >disk/db/log')
    assert 'db was replaced' in disk.end()
    assert (texts('elsewhere'), conflicts()) == ({'log': ['1']}, {'db/log': ['2']})


def test_a_large_file_is_copied_only_when_the_node_changes_it():
    shell('host', 'truncate -s 1G read written')
    disk = Disk()
    shell('disk', 'echo >>written; sync written')
    assert (os.stat('host/read').st_nlink, os.stat('host/written').st_size) == (2, 2**30)
    os.chmod('host/written', 0o600)
    assert disk.end() == ''
    assert (os.stat('host/read').st_nlink, os.stat('host/written').st_size) == (1, 2**30 + 1)
    assert os.stat('host/written').st_mode & 0o777 == 0o600


def test_the_journal_stays_small_and_few_descriptors_are_enough():
    disk = Disk('prlimit', '--nofile=64')
    for i in range(4000):
        with open('disk/next', 'wb', buffering=0) as file:
            file.write(b'%d' % i)
            os.rename('disk/next', f'disk/{i % 100:0200}')
            os.fsync(file.fileno())
    assert sum(path.stat().st_size for path in Path('host').rglob('*')) < 1200000
    disk.finish(is_killed=True)
    assert texts('host') == {f'{i:0200}': [str(3900 + i)] for i in range(100)}


def test_synced_data_without_a_synced_name_is_kept():
    disk = Disk(names='posix')
    shell('disk', 'echo 1 >file; sync file')
    assert 'no synced name' in disk.finish(is_killed=True)
    assert conflicts() == {'2.unnamed': ['1']}


def test_a_disk_without_a_journal_is_recovered_once_it_has_ended():
    """Earlier releases leave the same files."""
    shell('.', 'echo 1 >host/log; mkdir second')
    disk = Disk(kind=())
    shell('disk', 'echo 2 >>log; echo order >new; sync log new')
    assert 'another session' in Disk(path=b'second').end(1)
    assert '.sever-conflicts/unnamed' in disk.finish(is_killed=True)
    assert (texts('host'), conflicts()) == ({'log': ['1', '2']}, {'3': ['order']})


def test_read_only_files_and_directories_need_no_privileges():
    shell('host', 'mkdir db; echo 1 >db/log; chmod 400 db/log; chmod 500 db')
    disk = Disk('setpriv', '--bounding-set=-all', '--inh-caps=-all')
    shell('disk', 'chmod -R u+w db; echo 2 >>db/log; cp -r db new; chmod -R a-w db new')
    wanted = tree('disk')
    assert (disk.end(), tree('host')) == ('', wanted)
