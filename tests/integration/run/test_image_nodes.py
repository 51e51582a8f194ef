"""Tests nodes that run in container images: their processes, files, volumes and disks."""
import json
import os
import resource
import shutil
import signal
import socket
import subprocess
from pathlib import Path

import pytest

import oci
from harness import also_as_nobody, note_omission, only_as_nobody, sever

REQUIRES = ['root', 'namespaces', 'fuse', 'skopeo', 'umoci', 'busybox', 'tini']
SERVE = 'exec httpd -f -p 80'
RESTART = {'at': '300ms', 'restart': 'a'}


def shell(script):
    return ['sh', '-ec', script]


def build(layer=None, **configuration):
    return oci.write('layout', 'app', oci.small() + ([layer] if layer else []),
                     **{'Cmd': shell(SERVE), **configuration})


def on(node, script):
    return {'at': '50ms', 'run': {'node': node, 'command': shell(script), 'within': '60s'}}


def power_loss_after(script):
    """Returns the steps. The command tells the node's log when it is done."""
    return [on('a', f'{script}; echo done >/proc/1/fd/1'),
            {'at': '50ms', 'when': {'logs': '^done', 'after': '50ms', 'early': '50ms'},
             'power-off': 'a'}, RESTART]


def write(cluster, timeline=(), **keys):
    cluster = {'nodes': ['a'], 'ports': {'http': 80}, 'ready': {'within': '60s'},
               'overrides': {'a': {'ports': {'http': 80}}}, **cluster}
    steps = {'timeline': timeline} if timeline else {}
    Path('e.yaml').write_text(json.dumps({'name': 'e', 'duration': '1s', 'cluster': cluster,
                                          'expect': ['no node crashes'], **steps, **keys}))


def run(*arguments, before=(), **keys):
    write(*arguments, **keys)
    shutil.rmtree('out', ignore_errors=True)
    return ' '.join(sever(None, 'run e.yaml --out out', before=before).split())


def log(name='a/log'):
    text = Path('out', name).read_text()
    print(f'{name}: {text}')
    return [word for word in text.split() if word != 'done']


def starts(*scripts):
    """Returns a command that runs the first script at its first start, and the second later."""
    return shell(f'if mkdir /started 2>/dev/null; then {scripts[0]}; '
                 f'else {scripts[1]}; fi; {SERVE}')


def setup_function():
    os.environ.update(SEVER_IMAGE_CACHE=os.path.abspath('cache'), SEVER_IMAGE_TOOL='skopeo')


def test_the_configuration_applies_and_the_host_does_not_leak():
    if os.geteuid():
        pytest.skip('this needs root')
    script = ('#!/bin/sh\necho "$@" $(id -u) $(id -G) $PWD $HOME $A $B ${LEAK:-none} >/dev/stdout\n'
              'trap "echo stopped; exit" USR1; httpd -f -p 80 & wait')
    name = build(oci.Layer().file('/opt/start', script, 0o755), Entrypoint=['start'], Cmd=['cmd'],
                 Env=['PATH=/opt:/bin', 'A=image', 'B=image'], User='app', WorkingDir='/work/dir',
                 StopSignal='SIGUSR1')
    os.environ['LEAK'] = 'host'
    other = {'name': name, 'entrypoint': 'start {name}', 'user': '7:staff', 'groups': [8],
             'directory': '/tmp'}
    run({'nodes': ['a', 'b'], 'image': name, 'environment': {'B': 'own'},
         'overrides': {'b': {'image': other, 'ports': {'http': 80}}}},
        [{'at': '100ms', 'stop': 'a'}])
    assert log() == 'cmd 999 999 50 /work/dir /home/app image own none stopped'.split()
    assert log('b/log') == 'b 7 50 8 /tmp / image own none'.split()


def test_a_kill_keeps_the_pid_and_all_files_outside_a_tmpfs():
    Path('config').write_text('{name}\n')
    image = {'name': build(WorkingDir='/run/app'), 'volumes': [{'path': '/run', 'tmpfs': True}]}
    run({'image': image, 'files': ['config'], 'init': shell('echo init >/made'),
         'command': starts('echo $$ >/tmp/pid; rm /etc/group; touch f /dev/shm/f',
                           'find /run /dev/shm -type f; '
                           'cat /made {dir}/config; grep -cx $$ /tmp/pid; test ! -e /etc/group')},
        [{'at': '50ms', 'kill': 'a'}, RESTART])
    assert log() == ['init', 'a', '1']


@also_as_nobody
def test_the_entry_point_is_pid_1_for_itself_and_for_commands():
    name = build()
    script = 'echo $$; trap "echo signalled" HUP; httpd -p 80; while :; do sleep .02; done'
    other = {'image': {'name': name, 'init': True}, 'ports': {'http': 80}}
    run({'nodes': ['a', 'b'], 'image': name, 'command': shell(script), 'overrides': {'b': other}},
        [on('a', 'cut -d" " -f1,2 /proc/1/stat; grep -c " /proc/sys ro" /proc/$$/mountinfo; '
                 'kill -HUP 1'),
         {'at': '60ms', 'when': {'logs': '^signalled', 'early': '60ms'}, 'pause': 'a'}])
    assert log() == ['1', 'signalled'] and log('b/log') != ['1']
    assert log('a/run-1.log') == ['1', '(sh)', '1']


@also_as_nobody
def test_ulimits_apply_and_the_defaults_do_not_come_from_the_shell():
    resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 4000))
    name = build()
    limits = {'nofile': {'soft': 2000, 'hard': 3000}, 'core': 0}
    overrides = {node: {'image': {'name': name, 'ulimits': ulimits}, 'ports': {'http': 80}}
                 for node, ulimits in [('a', limits), ('c', {'nofile': -1})]}
    script = 'ulimit -Sn; ulimit -Hn'
    output = run({'nodes': ['a', 'b', 'c'], 'image': name, 'overrides': overrides,
                  'command': shell(f'{script}; {SERVE}')}, [on('a', f'{script}; ulimit -Hc')])
    assert log() == ['2000', '3000'] and log('a/run-1.log') == ['2000', '3000', '0']
    assert log('b/log') == log('c/log') == ['4000', '4000']
    assert 'c gets the ulimit nofile=4000 instead of -1' in output
    assert 'a gets the' not in output and 'b gets the' not in output


def test_a_stop_ends_pid_1_without_a_handler_and_reaches_one_in_sigwait():
    script = shell('trap "exit 7" TERM; httpd -f -p 80 & wait')
    other = {'command': ['/bin/tini', '--', *script], 'ports': {'http': 80}}
    output = run({'nodes': ['a', 'b'], 'image': build(oci.Layer().programs('tini', into='/bin')),
                  'overrides': {'b': other}},
                 [{'at': '50ms', 'stop': 'a'}, {'at': '50ms', 'stop': 'b'}])
    assert 'killed by signal 15' in output and 'exit status 7' in output and not log('b/log')


def test_a_command_ends_with_the_entry_point():
    output = run({'image': build(), 'command': shell('trap "exit 7" TERM; httpd -f -p 80 & wait')},
                 [on('a', 'kill 1; sleep 600')])
    assert 'ended by itself, exit status 7' in output and 'verdict: fail' in output
    output = run({'image': build()}, [
        {'at': '50ms', 'check': on('a', 'echo done >/proc/1/fd/1; sleep 600')['run']},
        {'at': '50ms', 'when': {'logs': '^done', 'early': '50ms'}, 'kill': 'a'}, RESTART])
    assert 'a command cannot outlive' in output and 'verdict: fail' not in output


def test_nested_copies_see_each_others_writes():
    Path('data/sub').mkdir(parents=True)
    name = build()

    def node(script, **copies):
        volumes = [{'path': f'/{path}', 'copy': source} for path, source in copies.items()]
        return {'image': {'name': name, 'volumes': volumes}, 'ports': {'http': 80},
                'command': starts(script, 'true')}

    cluster = {'nodes': ['b', 'a'], 'overrides': {
        'a': node('true', sub='data/sub', new='./data/new'),
        'b': node('echo b >/data/new/f; echo own >/own/f', data='data', own='data/own')}}
    check = {'at': 'end', 'check': {'node': 'b', 'command': 'cat /data/sub/f /data/own/f'}}
    steps = power_loss_after('cp /new/f /sub; sync; echo lost >>/sub/f')
    output = run(cluster, [*steps, check])
    assert log('b/check-1.log') == ['b', 'own'] and 'shared volume' not in output
    output = run(cluster, [steps[0], {**steps[1], 'power-off': ['a', 'b']},
                           {**RESTART, 'restart': ['a', 'b']}, check])
    assert log('b/check-1.log') == ['b', 'own'] and '/data/sub/f is in a shared volume' in output
    assert list(Path('data').rglob('*')) == [Path('data/sub')]


def test_a_power_loss_reaches_every_path():
    Path('host').mkdir()
    Path('file').write_text('')
    layer = oci.Layer().file('/seeded/f').file('/var/lib/app/f').file('/moved/old')
    volumes = [{'path': '/named', 'name': 'n'}, {'path': '/copy', 'copy': 'host'},
               {'path': '/single/f', 'copy': 'file'}, {'path': '/memory', 'tmpfs': True}]
    image = {'name': build(layer, Volumes={'/seeded/': {}}), 'volumes': volumes}
    each = 'for d in /tmp /var/lib/app /seeded /named /copy /single {dir} /memory /dev/shm; do'
    timeline = power_loss_after(
        'rm -r /opt/replaced; mkdir /opt/replaced; mv /moved/old /moved/new; sync; '
        f'{each} echo synced | dd of=$d/f conv=fsync 2>/dev/null; '
        'test $d = /var/lib/app || sync $d; done; '
        f'{each} echo lost >>$d/f; done')
    command = starts(
        'true',
        f'cat /made; ls /opt/replaced; ls /moved; {each} cat $d/f 2>/dev/null || echo gone; done')
    for names in 'ext4', 'posix':
        output = run({'image': image, 'command': command, 'init': shell('echo init >/made'),
                      'disk': {'names': names}}, timeline)
        assert log() == ['init', 'new'] + ['synced'] * 7 + ['gone'] * 2
        assert '5 bytes of var/lib/app/f' in output and '5 bytes of copy/f' in output


RENAME = """#include <stdio.h>
int main(int count, char **words) { return rename(words[1], words[2]) && (perror(words[1]), 1); }
"""


def build_with_rename(layer):
    """BusyBox's mv would copy a directory that it cannot rename."""
    subprocess.run(['cc', '-xc', '-', '-o', 'rename'], input=RENAME, text=True, check=True)
    return build(layer.copy('rename', '/bin/rename').libraries('./rename'))


@also_as_nobody
def test_the_directories_of_volumes_can_be_renamed():
    Path('data/a/inner').mkdir(parents=True)
    Path('data/a/inner/f').write_text('host\n')
    name = build_with_rename(oci.Layer().file('/seeded/a/f', 'image\n'))
    image = {'name': name, 'volumes': [{'path': '/data', 'copy': 'data'}, {'path': '/seeded'}]}
    script = 'rename /data/a /data/b; rename /data/b/inner /data/c; rename /seeded/a /seeded/b'
    show = 'ls /data /data/b; cat /data/c/f /seeded/b/f'
    seen = ['/data:', 'b', 'c', '/data/b:', 'host', 'image']
    assert 'cannot rename' not in run({'image': image,
                                       'command': shell(f'{script}; {show}; {SERVE}')})
    assert log() == seen
    for before in ([], ['unshare', '-Ur']) if os.geteuid() == 0 else ():  # Others may lack FUSE.
        run({'image': image, 'command': starts('true', show)}, power_loss_after(f'{script}; sync'),
            before=before)
        assert log() == seen
        run({'image': image, 'command': starts('true', 'cat /data/a/inner/f'),
             'disk': {'names': 'posix'}}, power_loss_after('rename /data/a /data/b'), before=before)
        assert log() == ['host']
    assert sorted(map(str, Path('data').rglob('*'))) == ['data/a', 'data/a/inner', 'data/a/inner/f']


@also_as_nobody
def test_a_directory_of_a_shared_volume_can_be_renamed():
    os.makedirs('shared/old')
    image = {'name': build_with_rename(oci.Layer()), 'volumes': [{'path': '/s', 'copy': 'shared'}]}
    run({'nodes': ['a', 'b'], 'image': image},
        [on('b', 'rename /s/old /s/new'),
         {'at': 'end', 'check': {'node': 'a', 'command': 'ls /s'}}])
    assert log('a/check-1.log') == ['new'] and os.listdir('shared') == ['old']


MAILBOX = ('touch /var/run/s/$(cat /proc/sys/kernel/random/uuid)',
           'for f in /var/run/s/*; do cat $f && rm $f; done')
UNIX_SOCKET = 'syslogd -n -O -', 'logger hello'


@only_as_nobody
@pytest.mark.parametrize('scripts, volume, reason', [
    (MAILBOX, {'name': 'common'}, 'a,b share the file /var/run/s/'),
    (MAILBOX, {'copy': 'host'}, 'a,b share the file /var/run/s/'),
    (UNIX_SOCKET, {'name': 'common'}, 'a,b share the Unix socket'),
    (['echo >/run/s/f; cat /run/s/f'] * 2, {}, None),
    (['echo >>/run/s/log; echo >/tmp/f; cat /tmp/f'] * 2, {'name': 'common'}, None),
], ids=['volume', 'bind', 'socket', 'own', 'log'])
def test_a_shared_volume_can_bypass_a_partition(scripts, volume, reason):
    os.mkdir('host')
    image = {'name': build(), 'volumes': [{'path': '/run/s', **volume}]}
    loop = ('ln -s /run/s/log /dev/log; httpd -p 80; '
            'while sleep .1; do %s; nc -w 1 %s 80 </dev/null & done')
    overrides = {node: {'ports': {'http': 80}, 'command': ['sh', '-c', loop % (script, peer)]}
                 for node, peer, script in zip('ab', 'ba', scripts, strict=True)}
    output = run({'nodes': ['a', 'b'], 'image': image, 'overrides': overrides},
                 [{'at': '300ms', 'for': '1500ms', 'isolate': 'b'}], duration='2s')
    assert f'traffic bypassed the fault: {reason}' in output if reason else 'PASS' in output


@only_as_nobody
def test_a_directory_that_is_too_large_to_copy_is_named():
    Path('data/large').mkdir(parents=True)
    with open('data/large/sparse', 'wb') as file:
        file.truncate(300 << 20)
    output = run({'image': {'name': build(), 'volumes': [{'path': '/data', 'copy': 'data'}]}})
    assert 'a cannot rename /data/large or' in output


@also_as_nobody
def test_a_mounted_project_does_not_show_results():
    for name in 'sever-results/old/log', 'src/sever-results/old', 'src/code', 'reports/junit.xml':
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).touch()
    write({'image': {'name': build(), 'volumes': [{'path': '/app', 'copy': '.'}]},
           'command': shell(f'cd /app; echo * src/*; {SERVE}')}, duration='100ms')
    sever(None, 'run e.yaml --out runs/first')
    sever(None, 'run e.yaml --out out')
    assert log() == ['e.yaml', 'layout', 'reports', 'src', 'src/code']


def test_results_on_overlayfs_are_hidden_too():
    """This is the situation in a container. Such a file system can hold no whiteout."""
    for name in 'lower', 'layers', 'project':
        os.mkdir(name)
    write({'image': {'name': build(), 'volumes': [{'path': '/app', 'copy': 'project'}]},
           'command': shell(f'cd /app; mv a b; echo *; {SERVE}')}, duration='100ms')
    script = ('mount -t tmpfs none layers; mkdir layers/upper layers/work; mount -t overlay none '
              'project -o lowerdir=lower,upperdir=layers/upper,workdir=layers/work; '
              'mkdir project/a; "$@" || :; cp project/out/a/log log')
    sever(None, 'run e.yaml --out project/out', before=['unshare', '-m', *shell(script), 'sh'])
    assert Path('log').read_text() == 'b\n'


def test_data_that_is_synced_outside_the_volumes_is_named():
    image = {'name': build(), 'volumes': [{'path': '/data'}]}
    command = starts('echo >/etc/settings; sync /etc/settings', 'sync /etc/settings')
    harmless = 'echo >>/etc/passwd; for f in /data/f /tmp/f /a.pid; do echo >$f; sync $f; done'
    output = run({'image': image, 'command': command}, power_loss_after(harmless))
    assert 'none of its volumes' not in output
    output = run({'image': image, 'command': command},
                 power_loss_after(f'echo >/opt/log; sync /opt/log; {harmless}'))
    assert 'a syncs /opt/log, which is in none of its volumes' in output


def test_a_full_disk_stays_full_after_a_power_loss():
    run({'image': build(), 'command': starts('echo >/x', 'touch /tmp/x /y || ls /y')},
        [{'at': '10ms', 'disk': {'node': 'a', 'fault': 'full', 'path': 'tmp/*'}},
         *power_loss_after('true')])
    assert ' '.join(log()) == 'touch: /tmp/x: No space left on device /y'


def test_data_in_a_shared_volume_prevents_a_pass():
    image = {'name': build(), 'volumes': [{'path': '/shared', 'name': 's'}]}
    cluster = {'nodes': ['a', 'b'], 'image': image,
               'command': shell(f'echo >/shared/{{name}}.pid; echo >/own; {SERVE}')}
    output = run(cluster, power_loss_after('ls /shared; echo >/shared/a.pid'))
    assert log('a/run-1.log') == ['a.pid', 'b.pid'] and 'shared volume' not in output
    output = run(cluster, power_loss_after('echo >/shared/data'))
    assert '/shared/data is in a shared volume' in output and 'verdict: pass' not in output
    output = run(cluster, [{'at': '10ms', 'disk': {'node': 'a', 'fault': 'write-error'}},
                           on('a', 'echo >/own || echo >/shared/data'),
                           {'at': 'end', 'check': {'node': 'a', 'command': 'cat /shared/data'}}])
    assert '/shared/data is in a shared volume' in output and 'verdict: pass' not in output


def test_the_startup_is_durable_and_a_volume_from_a_job_is_on_the_disk():
    image = {'name': build(), 'volumes': [{'path': '/data', 'copy': 'missing'}]}
    server = {'after': {'job': 'completed'}, 'ports': {'http': 80},
              'command': starts('echo startup >>/data/f', 'cat /data/f')}
    run({'nodes': ['a', 'job'], 'image': image,
         'overrides': {'a': server, 'job': {'command': shell('echo job >/data/f')}}},
        power_loss_after('echo lost >>/data/f'))
    assert log() == ['job', 'startup'] and not Path('missing').exists()


def test_a_reader_leaves_a_volume_on_the_disk_of_its_writer():
    name, volume = build(), {'path': '/data', 'name': 'v'}
    reader = {'image': {'name': name, 'volumes': [{**volume, 'read_only': True}]},
              'ports': {'http': 80}}
    check = {'node': 'b', 'command': shell('cat /data/f; ! touch /data/g 2>/dev/null')}
    run({'nodes': ['b', 'a'], 'image': {'name': name, 'volumes': [volume]},
         'overrides': {'b': reader}},
        [*power_loss_after('echo kept >/data/f; sync; echo lost >>/data/f'),
         {'at': 'end', 'check': check}])
    assert log('b/check-1.log') == ['kept']


@also_as_nobody
def test_no_link_or_mount_changes_or_discloses_the_users_files():
    mine = Path('mine').absolute()
    (mine / 'copied').mkdir(parents=True)
    for name in 'file', 'copied/changed', 'copied/deleted':
        (mine / name).write_text('canary')
    (mine / 'copied/absolute').symlink_to(mine / 'file')
    (mine / 'copied/up').symlink_to('../' * 20 + str(mine))
    layer = (oci.Layer().symlink('/data', str(mine)).symlink('/etc/hosts', f'{mine}/file')
             .symlink('/work', '../' * 20 + f'{mine}/new').symlink('/out', f'/proc/1/root{mine}'))
    volumes = [{'path': '/copy', 'copy': 'mine/copied'}, {'path': '/one', 'copy': 'mine/file'},
               {'path': '/copy/up/point'}, {'path': '/project', 'copy': '.'},
               {'path': '/fixed', 'copy': 'mine', 'read_only': True}]
    name = build(layer, WorkingDir='/work', Volumes={'/data': {}, '../' * 20 + f'{mine}/v': {}})
    paths = ('/copy/changed /copy/absolute /copy/up/file /one /data/file x /project/mine/file '
             '/fixed/file /out/file /etc/passwd')

    def snapshot():
        return {path: path.lstat().st_ctime_ns for path in [mine, *mine.rglob('*')]}

    before = snapshot()
    run({'image': {'name': name, 'volumes': volumes, 'read_only': True}, 'command': shell(
        f'rm /copy/deleted; for f in {paths}; do (echo >>$f) 2>/dev/null || echo $f; done; '
        f'cat /one /copy/changed | wc -c; mount -o remount,rw / 2>/dev/null && exit 1; {SERVE}')})
    assert log() == ['/fixed/file', '/etc/passwd', '15'] and snapshot() == before
    assert subprocess.run(['grep', '-r', 'canary', 'out']).returncode == 1


def test_a_client_on_the_node_uses_its_image_across_a_power_loss():
    add = '#!/bin/sh\necho $1 >>/tmp/set && $SYNC /tmp/set'
    name = build(oci.Layer().file('/bin/add', add, 0o755).file('/tmp/set'), Env=['SYNC=true'])
    client = {'on_node': True, 'add': 'add {value}', 'final': 'cat /tmp/set'}
    timeline = power_loss_after('until test $(wc -l </tmp/set) -gt 4; do sleep .05; done')
    for environment, loses in ({}, True), ({'SYNC': 'sync'}, False):
        output = run({'image': name, 'system': 'client', 'overrides': {},
                      'client': {**client, 'environment': environment}}, timeline,
                     workload={'kind': 'set', 'clients': 1, 'rate': 40, 'timeout': '10s'},
                     expect=['no acknowledged write lost'])
        assert ('verdict: fail' in output) == loses and 'cannot run' not in output


@also_as_nobody
def test_a_lab_shell_has_the_image_and_its_clock():
    can_skew = os.uname().machine == 'x86_64'
    write({'image': build(Env=['A=image'], WorkingDir='/opt/replaced')})
    with subprocess.Popen(['sever', 'wrap', 'e.yaml', '--out', 'out', '--json'],
                          stdout=subprocess.PIPE) as wrap:
        try:
            assert wrap.stdout.readline()
            os.environ['SEVER_URL'] = 'unix:' + os.path.abspath('out/severd.sock')
            if can_skew:
                subprocess.check_call(['severctl', 'clock', 'a', '+1000h'])
            script = shell('echo * $A $SEVER_URL; pidof httpd; date +%s')
            seen = subprocess.check_output(['severctl', 'lab', 'exec', 'a', '--', *script],
                                           text=True).split()
        finally:
            wrap.send_signal(signal.SIGINT)
    assert seen[:-1] == ['new', 'image', '1']
    if can_skew:
        assert int(seen[-1]) > Path('e.yaml').stat().st_mtime + 999 * 3600
    else:
        note_omission('the clock of a static program needs x86-64')


def test_what_cannot_work_is_refused_with_its_reason():
    name = build()
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind('my.sock')
    for keys, message in [
            ({'entrypoint': ['']}, "nothing to run: add 'command'"),
            ({'entrypoint': 'python3'}, 'image lacks this program'),
            ({'user': 'daemon'}, 'has no user daemon'),
            ({'stop_signal': 'SIGFOO'}, "unknown signal 'SIGFOO'"),
            ({'volumes': [{'path': '/a/../b'}]}, "without '..'"),
            ({'volumes': [{'path': '/a'}, {'path': '/a/'}]}, 'two volumes have the path /a'),
            ({'volumes': [{'path': '/opt', 'content': 'x'}]}, "can't mount a file at /opt"),
            ({'volumes': [{'path': '/s', 'copy': 'my.sock'}]}, 'my.sock is a socket')]:
        assert message in run({'image': {'name': name, **keys}})
    assert 'only in a lab' in run({'image': name, 'network': 'routes'})
    assert '{history} is not in' in run({'image': name}, [
        {'at': 'end', 'check': {'node': 'a', 'command': shell('! grep fail {history}')}}])
