"""Tests power loss and disk faults on real nodes."""
import contextlib
import json
import os
import re
import select
import shutil
import signal
import stat
import subprocess
from pathlib import Path

import pytest

import namespaces
from harness import note_repetition, wait_until

REQUIRES = ['root', 'namespaces', 'fuse']
CAPTURE = {'stdout': subprocess.PIPE, 'stderr': subprocess.STDOUT, 'text': True}
USER = {}  # These arguments of subprocess choose who runs Sever.

EXPERIMENT = '''
name: disks
duration: %(end)dms
cluster:
  nodes: 1
  network: %(network)s
  user: nobody
  files: [template]
  init: [sh, -c, 'echo init > installed']
  command:
    - sh
    - -c
    - '%(script)s; exec raftkv --id n1 --bind {address} --peers n1={address}:1 --data %(data)s'
  ports: {client: 6379}
  ready: {within: 30s}
workload: {kind: register, clients: 1}
timeline: %(timeline)s
expect: [linearizable, no node crashes]
'''


POWER_LOSS = '''
  - {at: %(at)dms, power-off: %(off)s, for: 100ms}
  - {at: %(later)dms, run: {node: n1, command: [sh, -c, '%(check)s']}}'''


def run(*words, status=0, otherwise=None):
    done = subprocess.run(words, **CAPTURE, **USER)
    assert done.returncode in (status, otherwise), done.stdout
    return done.stdout


def experiment(out, at=300, **changes):
    Path('template').write_text('{name}\n')
    values = {'network': 'lab', 'script': 'true', 'data': '{dir}', 'check': 'true', 'off': 'all',
              'at': at, 'later': at + 300, 'end': at + 1200} | changes
    Path('disks.yaml').write_text(EXPERIMENT % ({'timeline': POWER_LOSS % values} | values))
    return 'sever', 'run', 'disks.yaml', '--out', out


def descendants(pid):
    """Returns the name of each process below this one, by its PID."""
    found = {}
    for children in Path(f'/proc/{pid}/task').glob('*/children'):
        with contextlib.suppress(OSError):
            for child in children.read_text().split():
                found[int(child)] = Path(f'/proc/{child}/comm').read_text().strip()
                found |= descendants(child)
    return found


def kill_one(processes, name):
    os.kill(min(pid for pid in processes if processes[pid] == name), signal.SIGKILL)


@contextlib.contextmanager
def wrap(out, nodes):
    """Each node runs the scripts that `on` gives it."""
    for name in nodes:
        os.mkfifo(f'{out}.{name}')
    pipe = f'{os.getcwd()}/{out}.{{name}}'
    loop = f'while :; do sh {pipe} >{pipe}.part 2>&1; mv {pipe}.part {pipe}.out; done'
    words = ['sever', 'wrap', '--json', '--disks', '--nodes', ','.join(nodes), '--clients', '0',
             '--out', out, '--', 'sh', '-c', loop]
    with subprocess.Popen(words, stdout=subprocess.PIPE, **USER) as process:
        try:
            os.environ['SEVER_URL'] = json.loads(process.stdout.readline())['url']
            yield process
        finally:
            process.terminate()


def on(node, script):
    output = Path(f'{node}.out')
    output.unlink(missing_ok=True)
    Path(node).write_text(script)
    wait_until(output.exists)
    return output.read_text()


def setup_function():
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail('timed out'))
    signal.alarm(80)
    os.umask(0)
    namespaces.enter_network_and_mounts()  # A case may replace /dev/fuse.
    os.chmod('.', 0o777)
    os.environ['XDG_RUNTIME_DIR'] = os.getcwd()


def test_a_run_loses_only_what_is_not_synced():
    output = run(*experiment(
        'out', script='test -e lost || echo unsynced > lost',
        check='test -s template -a -s installed -a -e lost -a ! -s lost && echo late > late'),
        otherwise=3)  # On a busy machine, no operation may be answered before the fault.
    assert '9 bytes of lost' in output and 'run sh on n1: succeeded' in output, output
    data = Path('out/n1/data')
    assert [(data / name).read_text() for name in ('template', 'installed', 'lost', 'late')] == \
        ['n1\n', 'init\n', '', 'late\n']
    assert (data / 'late').owner() == 'nobody'
    assert "write 'network: lab'" in run(*experiment('routes', network='routes'), status=2)


def test_unsynced_acknowledgements_are_lost():
    examples = Path(os.environ['SEVER_SOURCE_DIR'], 'examples/raftkv')
    output = run('sever', 'run', examples / 'power-loss.yaml', '--out', 'out',
                 '--', '--bug', 'ack-before-fsync', status=1, otherwise=3)
    assert 'bytes of log' in output and 'PASS     no acknowledged' not in output, output


def run_until(is_expected, out, **changes):
    """On a busy machine, the power may fail before the first write. It then fails later."""
    for at in 300, 3000, 15000:
        output = run(*experiment(f'{out}{at}', at, **changes), otherwise=3)
        if is_expected(output):
            return output
        note_repetition('the power may have failed before the first write')
    pytest.fail(output)


def test_data_outside_the_disk_does_not_pass():
    """The node syncs a PID file and reads it at its next start, and it keeps syncing a log."""
    script = 'cat pid; echo $$ > pid; sync pid; while sleep .1; do date >> notes; sync; done & true'
    run_until(lambda output: 'verdict: pass' in output and 'read back' not in output, 'inside',
              script=script)
    output = run_until(lambda output: re.search('UNKNOWN +linearizable.*no node that lost', output),
                       'outside', script=script, data=os.path.abspath('elsewhere'))
    assert 'PASS     no node crashes' in output, output
    output = run(*experiment('unused', data=os.path.abspath('other')), status=2)
    assert 'NO EFFECT' in output and 'must keep its data in {dir}' in output, output
    output = run(*experiment('misspelled', off='{node: all, path: lgo}'), status=2)
    assert 'NO EFFECT' in output and 'no file that matches the path' in output, output


def test_a_second_power_loss_keeps_the_evidence():
    """A file is written during the workload, touched at each start, and read only at the end."""
    timeline = '''
  - {at: 100ms, run: {node: n1, command: [sh, -c, 'echo 1 > lazy; sync']}}
  - {at: 800ms, power-off: all, for: 100ms}
  - {at: 1500ms, power-off: all, for: 100ms}
  - {at: 2200ms, run: {node: n1, command: [cat, %s]}}'''
    for name in 'lazy', 'pid':
        for scale in 1, 10:  # A busy machine needs more time between the steps.
            steps = re.sub(r'at: (\d+)', lambda at: f'at: {int(at[1]) * scale}', timeline % name)
            output = run(*experiment(
                f'{name}{scale}', script='touch -c lazy; echo $$ > pid; sync', timeline=steps,
                end=3200 * scale, data=os.path.abspath(f'{name}{scale}.data')), otherwise=3)
            if ('verdict: pass' if name == 'lazy' else 'read back') in output:
                break
            note_repetition('the node may have needed more time between the steps')
        else:
            pytest.fail(output)


def test_what_a_node_writes_after_a_restart_by_its_policy_is_data():
    timeline = '''
  - {at: 100ms, run: {node: n1, command: [sh, -c, 'kill $(cat pid)']}}
  - {at: 2500ms, run: {node: n1, command: [sh, -c, 'echo 1 > late; sync']}}
  - {at: 2800ms, power-off: all, for: 100ms}
  - {at: 3500ms, run: {node: n1, command: [cat, late]}}'''
    command = experiment('policy', script='echo $$ > pid', end=4500, timeline=timeline,
                         data=os.path.abspath('elsewhere'))
    path = Path('disks.yaml')
    path.write_text(path.read_text().replace('  nodes: 1', '  nodes: 1\n  restart: always'))
    assert 'read back' not in run(*command)


def test_only_damage_that_is_read_has_an_effect():
    timeline = '''
  - {at: 100ms, kill: n1, for: 100ms}
  - {at: 100ms, disk: {node: n1, fault: corrupt, path: installed}}
  - {at: 100ms, disk: {node: n1, fault: truncate, path: template, bytes: 100}}'''
    output = run(*experiment('out', script='cat template', timeline=timeline), status=2)
    assert 'of template from offset 0; the damaged file was read' in output, output
    assert re.search('NO EFFECT.*of installed.*never read', output), output


def test_a_loss_names_the_damage_that_followed_the_stop():
    timeline = '''
  - {at: 1s, stop: n1, for: 1s}
  - {at: 1500ms, disk: {node: n1, fault: truncate, path: template, bytes: 100}}'''
    command = experiment('out', script='grep -q n1 template || rm -r kv', data='kv', end=3000,
                         timeline=timeline)
    path = Path('disks.yaml')
    path.write_text(path.read_text().replace('kind: register', 'kind: set')
                    .replace('linearizable', 'no acknowledged write lost'))
    output = run(*command, status=1)
    assert re.search('may also have caused the loss: disk truncate on n1', output), output


def test_a_dead_server_is_a_run_error():
    words = experiment('out', check=f'touch {os.getcwd()}/reached; sleep 600')
    with subprocess.Popen(words, **CAPTURE) as sever:
        wait_until(lambda: Path('reached').exists() or sever.poll() is not None)
        kill_one(descendants(sever.pid), 'sever-disk')
        output = sever.communicate()[0]
    assert sever.returncode == 2 and 'the disk of n1, failed: killed by signal 9' in output, output


def test_severctl_does_every_step():
    with wrap('lab', ['a', 'b']):
        on('lab.a', 'echo one > synced; sync; echo two > lost')
        on('lab.b', 'echo one > synced; sync -f .; echo two >> synced')
        assert 'a is running' in run('severctl', 'disk', 'a', 'truncate', status=1)
        assert "unknown node 'c'" in run('severctl', 'power-off', 'a,c', status=1)
        run('severctl', 'disk', 'b', 'full', '--path', '*.wal')
        lost = json.loads(run('severctl', 'power-off', 'all', '--json'))['nodes']
        assert '4 bytes of lost' in lost['a'] and '4 bytes of synced' in lost['b'], lost
        run('severctl', 'disk', 'a', 'truncate', '2', '--path', 'synced')
        assert 'no matching' in run('severctl', 'disk', 'a', 'corrupt', '--path', 'x', status=1)
        run('severctl', 'lab', 'restart', 'a')
        run('severctl', 'power-off', 'b', '--for', '10ms')
        assert on('lab.a', 'cat synced; ls') == 'onsynced\n'
        assert 'No space left' in on('lab.b', 'cp synced copy && cp synced copy.wal')
        assert 'b has full' in run('severctl', 'disk')
        run('severctl', 'disk', 'b', 'write-error', '--for', '10ms')
        wait_until(lambda: 'b has no disk fault' in run('severctl', 'disk'))
        # The power loss does not wait for a delayed fsync, and does not complete it.
        run('severctl', 'disk', 'a', 'slow-fsync', '10m')
        Path('lab.a').write_text('echo three > waiting; sync waiting')
        wait_until(lambda: '(1 operation' in run('severctl', 'disk'))
        assert '6 bytes of waiting' in run('severctl', 'power-off', 'a')


def test_a_disk_error_excuses_an_abort_but_no_segmentation_fault():
    for name, ending, status, otherwise in (
            ('abort', 'kill -ABRT $$', 0, 3), ('signal', 'kill -SEGV $$', 1, None),
            ('go', 'echo "[signal SIGSEGV: segmentation violation]"; exit 2', 1, None)):
        script = f'ulimit -c 0; while echo x >>file; do sleep 0.02; done; {ending}'
        Path('e.yaml').write_text(json.dumps({
            'name': name, 'duration': '3s', 'expect': ['no node crashes'],
            'cluster': {'network': 'lab', 'nodes': 1, 'command': ['sh', '-c', script],
                        'health': 'true'},
            'timeline': [{'at': '1200ms', 'disk': 'n1 write-error', 'for': '1s'}]}))
        output = run('sever', 'run', 'e.yaml', '--out', name, status=status, otherwise=otherwise)
        assert 'after a disk fault' in output, output


def test_nothing_is_left_whoever_is_killed():
    os.environ['SEVER_CLOCK'] = 'library'  # The filter for sync then stands alone.
    for victim in 'sever', 'severd', 'sever-disk':
        with wrap(victim, ['a']) as sever:
            on(f'{victim}.a', 'echo one > file; sync; echo two >> file')
            processes = descendants(sever.pid) | {sever.pid: 'wrap'}
            handles = []
            for pid in processes:
                with contextlib.suppress(ProcessLookupError):
                    handles.append(os.pidfd_open(pid))
            kill_one(processes, 'wrap' if victim == 'sever' else victim)
            assert sever.wait() == (-signal.SIGKILL if victim == 'sever' else 2)
            assert all(select.select([handle], [], [], 30)[0] for handle in handles)
        assert os.getcwd() not in Path('/proc/self/mountinfo').read_text()
        if victim != 'sever-disk':
            assert Path(victim, 'a/data/file').read_text() == 'one\ntwo\n'


MACHINES = '''
name: machines
duration: 1s
cluster:
  network: lab
  nodes: [a, b]
  disk: {}
  private: [/run, /tmp, /dev/shm, /media]
  init:
    - sh
    - -ec
    - mkdir -m 750 /run/app; echo init > /run/app/file; ln -s file /run/app/link; ipcmk -M 64;
      ip address add 10.1.0.1/24 dev eth0; ip route add 10.2.0.0/24 via 10.1.0.2
  command: [/usr/bin/python3, -m, http.server, '8000']
  ports: {client: 8000}
probes: {idle: {shell: 'true'}}
expect: [no node crashes]
'''
CHANGES = '''
ip address add 10.77.0.100/24 dev eth0; ip address add 10.3.0.1/32 dev lo; ip link set eth0 mtu 1400
ip route del 10.2.0.0/24; ip route add blackhole 10.4.0.0/24; ip link add added type veth
echo later > /run/app/file; rm /run/app/link; touch /run/new /tmp/new /dev/shm/new /media/kept
ipcmk -M 64 -S 1 -Q'''
STATE = '''
ip -o address | sort; ip -o link; ip route; ip -6 route | sort; ipcs
ls -A /run /tmp /dev/shm; stat -c '%a %y' /run/app; cat /run/app/link'''
# The client prints what it has received whenever it reads a line, and first sends that line's word.
CLIENT = '''
import socket, sys, time
while (connection := socket.socket()).connect_ex(('10.77.0.1', 8000)):
    time.sleep(0.02)
for line in sys.stdin:
    connection.settimeout(30 if line.strip() else 0.2)
    try:
        connection.send(line.strip().encode())
        print(connection.recv(1), flush=True)
    except OSError as error:
        print(error, flush=True)'''


def check_reboot():
    def shell(node, script):
        return run('severctl', 'lab', 'exec', node, '--', 'sh', '-ec', script)

    def receive(word=''):
        print(word, file=client.stdin, flush=True)
        return client.stdout.readline()

    before = shell('a', STATE)
    shell('a', CHANGES)
    words = ['severctl', 'lab', 'exec', 'b', '--', '/usr/bin/python3', '-c', CLIENT]
    with subprocess.Popen(words, stdin=subprocess.PIPE, **CAPTURE, **USER) as client:
        assert 'timed out' in receive()
        run('severctl', 'power-off', 'a')
        shell('b', 'ip neighbour flush all; bash -c "echo > /dev/udp/10.77.0.1/9"')
        assert 'timed out' in receive()
        assert 'lladdr' not in shell('b', 'ip neighbour show 10.77.0.1')
        assert '10.77.0.100' not in shell('a', 'ip address')
        run('severctl', 'power-off', 'a')
        run('severctl', 'lab', 'restart', 'a')
        assert 'reset' in receive('GET')
    after = shell('a', STATE)
    assert after == before, before + after
    shell('a', 'test -e /media/kept -a -e machines.yaml')


def test_a_node_without_power_is_silent_and_reboots():
    Path('machines.yaml').write_text(MACHINES)
    words = ['sever', 'wrap', '--json', '--out', 'machines', 'machines.yaml']
    with subprocess.Popen(words, stdout=subprocess.PIPE, **USER) as process:
        try:
            os.environ['SEVER_URL'] = json.loads(process.stdout.readline())['url']
            check_reboot()
        finally:
            process.terminate()


STATELESS = '''
name: stateless
duration: 300ms
cluster: {network: lab, nodes: 1, command: sleep 600, system: client, client: {role: echo leader}}
timeline: [%s{at: 200ms, power-off: n1}]
expect: [no node crashes]
'''


def test_a_power_loss_needs_no_data_and_fails_no_check():
    check = '{at: 0s, check: {node: n1, command: [sh, -c, "while ls; do sleep .05; done; false"]}},'
    for steps, verdict in ('', 'pass'), (check, 'cannot run'):
        Path('stateless.yaml').write_text(STATELESS % steps)
        words = ['sever', 'run', 'stateless.yaml', '--out', verdict]
        output = subprocess.run(words, **CAPTURE).stdout
        assert f'verdict: {verdict}' in output and 'NO EFFECT' not in output, output
        assert not steps or 'lost power' in output, output


def test_a_command_that_meets_the_outage_of_a_stateless_node_passes():
    """The command connects until it has seen the node down and then up again."""
    connect = 'timeout 0.3 bash -c ": </dev/tcp/{address.n1}/8080"'
    script = f'while {connect}; do sleep .05; done; until {connect}; do sleep .05; done'
    Path('stateless.yaml').write_text(json.dumps({
        'name': 'stateless',
        'cluster': {'network': 'lab', 'nodes': 1, 'ports': {'http': 8080},
                    'command': ['/usr/bin/python3', '-m', 'http.server', '8080']},
        'workload': {'command': ['sh', '-c', script]},
        'timeline': [{'at': '300ms', 'power-off': 'n1', 'for': '1s'}]}))
    assert 'the load met the outage' in run('sever', 'run', 'stateless.yaml', '--out', 'out')


def test_an_ordinary_user_needs_only_dev_fuse():
    if 'TSAN_OPTIONS' in os.environ:
        pytest.skip("ThreadSanitizer's thread keeps a process out of a user namespace")
    os.mkdir('devices')
    run('mount', '-t', 'tmpfs', 'none', 'devices')
    os.mknod('devices/fuse', stat.S_IFCHR | 0o600, os.stat('/dev/fuse').st_rdev)
    run('mount', '--bind', 'devices/fuse', '/dev/fuse')
    USER.update(user='nobody', group=65534, extra_groups=[])
    if subprocess.run(['unshare', '-Urn', 'test', '-x', shutil.which('sever')], **USER).returncode:
        pytest.skip('an ordinary user cannot create namespaces or reach the build')

    def doctor():
        words = ['severd', '--workers', '1', '--ready-fd', '1', '--listen', 'unix:doctor.sock']
        with subprocess.Popen(words, stdout=subprocess.PIPE, **USER) as severd:
            severd.stdout.readline()
            try:
                return run('severctl', 'doctor', '--url', 'unix:doctor.sock')
            finally:
                severd.terminate()

    assert "/dev/fuse can't be opened: Permission denied" in doctor()
    assert 'chmod 666 /dev/fuse' in run(*experiment('refused'), status=2)
    assert not Path('refused/n1/log').exists()
    os.chmod('devices/fuse', 0o666)
    assert 'FUSE can be mounted' in doctor()
    os.environ['SEVER_CLOCK'] = 'library'
    with wrap('lab', ['a']):
        on('lab.a', 'echo one > file; sync; echo two >> file')
        assert '4 bytes of file' in run('severctl', 'power-off', 'a', '--for', '10ms')
        assert on('lab.a', 'cat file') == 'one\n'
    test_a_node_without_power_is_silent_and_reboots()
