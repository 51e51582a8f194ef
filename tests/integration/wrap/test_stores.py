"""`sever wrap` finds the store and the requests of a cluster on localhost."""
import ctypes
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml
from harness import CANNOT_RUN, PASS, sever, skip, wait_until
from localhost import ctl, prepare, screen, wrap
from stores import CLIENT, ETCD, LAUNCHER, OWN_STORE, REDIS, STORE

REQUIRES = ['namespaces', 'redis-server', 'etcd', 'curl']


def setup_function():
    prepare()
    Path('store.py').write_text(STORE)


def read(path='../out/replay.yaml'):
    return yaml.safe_load(Path(path).read_text())


def count_writes(directory='.'):
    return sum(path.read_bytes().count(b'sever') for path in Path(directory).rglob('*.aof'))


def measure_log():
    """The files of a load are private, so this asks the server."""
    info = subprocess.run('redis-cli -p 7001 info persistence'.split(), capture_output=True).stdout
    return int(size[1]) if (size := re.search(rb'aof_current_size:(\d+)', info)) else None


def await_writes():
    wait_until(lambda: measure_log() is not None)
    before = measure_log()
    wait_until(lambda: (measure_log() or 0) >= before + 500)


def test_etcd_gets_a_leader_and_its_test_gets_a_client():
    with wrap(script=ETCD):
        ctl('wait leader')
        wait_until(lambda: 'Found etcd in n1 to n3.' in screen())
        ctl('isolate leader')
        ctl('wait leader')
        ctl('heal')
    assert Path('starts').read_text() == 'started\n'
    assert read()['cluster']['nodes']['n1'] == [7001, 6001]
    assert 'no acknowledged write lost' in sever(PASS, 'run', '../out/replay.yaml')


def test_only_a_load_writes_and_each_session_has_its_own_keys():
    with wrap(script=REDIS):
        wait_until(lambda: 'Found Redis in n1.' in screen())
        statistics = subprocess.check_output('redis-cli -p 7001 info commandstats'.split())
        assert b'cmdstat_info' in statistics and b'cmdstat_set' not in statistics
    assert count_writes() == 0
    Path('own.yaml').write_text(yaml.safe_dump({
        'name': 'own', 'duration': '5s', 'cluster': read()['cluster'],
        'workload': {'kind': 'set', 'clients': 1, 'rate': 50}, 'expect': ['no node crashes']}))
    prefixes = set()
    for words in (LAUNCHER, ['own.yaml']):
        shutil.rmtree('../out')
        with wrap('--load', *words):
            prefixes.add(re.search(r'keys that begin with (\w+)', screen())[1])
            await_writes()
            ctl('restart n1')
            await_writes()
    assert len(prefixes) == 2 and count_writes() == 0


def test_a_client_with_numeric_keys_avoids_those_that_are_in_use():
    # By default, Redis may acknowledge a write that it keeps in memory during an fsync.
    Path('start.sh').write_text(REDIS + ' --appendfsync no')
    Path('own.yaml').write_text(yaml.safe_dump({
        'name': 'own', 'duration': '5s', 'expect': ['if tested, linearizable', 'serves again'],
        'cluster': {'network': 'localhost', 'launcher': 'sh start.sh', 'nodes': {'n1': 7001},
                    'once': 'redis-cli -p 7001 set sever1 77777', 'system': 'client',
                    'client': {'write': 'redis-cli -e -p {port} set sever{key} {value}',
                               'read': 'redis-cli -e -p {port} get sever{key}'}},
        'workload': {'kind': 'register', 'mix': {'read': 50, 'write': 50}, 'clients': 2,
                     'rate': 30}}))
    with wrap('--load', 'own.yaml'):
        await_writes()
        ctl('restart n1')
        await_writes()
        assert subprocess.check_output('redis-cli -p 7001 get sever1'.split()) == b'77777\n'
    assert "this session's keys begin at" in screen()


def test_a_server_that_is_not_confirmed_stays_ready_and_gets_no_client():
    Path('etcd').symlink_to(shutil.which('python3'))
    silent = 'import socket, sys, time; s = socket.create_server(("", int(sys.argv[1])))'
    with wrap(script=f'''for n in 2 3; do ./etcd -c '{silent}; time.sleep(600)' 700$n & done
                         {REDIS} --requirepass secret'''):
        ctl('wait ready')
        wait_until(lambda: 'seems to run' in screen())
        ctl('restart n1')
        ctl('wait ready')
    assert not {'system', 'leader'} & set(read()['cluster'])
    sever(PASS, 'validate', '../out/replay.yaml')


def test_the_test_gets_the_commands_of_a_session_without_a_load():
    with wrap(*CLIENT, '--minority-exit', '3', '--role', 'echo follower', script=OWN_STORE):
        ctl('restart n2')
    cluster = read()['cluster']
    assert cluster['client']['write'] == CLIENT[1] and cluster['client']['role'] == 'echo follower'
    assert cluster['minority_exit'] == [3]
    sever(PASS, 'validate', '../out/replay.yaml')


def test_a_load_shows_the_refusals_of_a_replica_and_sends_nothing_to_a_helper():
    def read_nodes():
        return json.loads(subprocess.check_output(
            'curl -s --unix-socket ../out/severd.sock localhost/v1/run'.split()))['nodes']

    with wrap('--load', '--role', 'echo leader', script=f'''{REDIS} --repl-diskless-sync-delay 0 &
            redis-server --port 7002 --replicaof 127.0.0.1 7001 &
            python3 -m http.server -b 127.0.0.1 7003'''):
        await_writes()
        wait_until(lambda: read_nodes()[1].get('requests', {}).get('refused'))
        assert 'requests' not in read_nodes()[2]
        ctl('isolate n2')
        await_writes()
        ctl('heal')
        await_writes()
    assert '--role is not used' in screen()
    assert 'sever run ../out/replay.yaml' in screen().split('verdict:')[1]


@pytest.mark.parametrize('options, is_one_store', [
    ('$([ {name} = n1 ] || echo --replicaof n1 6379)', True), ('', False)])
def test_the_test_of_a_lab_gets_a_client_only_for_one_store(options, is_one_store):
    server = f'exec redis-server --protected-mode no --repl-diskless-sync-delay 0 {options}'
    with wrap('--nodes', '2', '--port', '80', '--port', '6379', '--', 'sh', '-c', server):
        wait_until(lambda: ('n1 is the leader.' if is_one_store else 'Found Redis') in screen())
        ctl('restart n2')
    assert ('system' in read()['cluster']) == is_one_store
    sever(PASS, 'run' if is_one_store else 'validate', '../out/replay.yaml')


@pytest.mark.parametrize('words', [
    LAUNCHER, ('--nodes', '1', '--port', '6379', '--', 'redis-server', '--protected-mode', 'no')])
def test_a_store_that_is_left_down_gets_no_client(words):
    Path('start.sh').write_text(REDIS)
    with wrap(*words):
        wait_until(lambda: 'Found Redis' in screen())
        ctl('kill n1')
    assert 'system' not in read()['cluster']


@pytest.fixture
def server_with_real_data():
    """Yields a command whose data is in a system directory, in a private /var/lib."""
    if os.geteuid() != 0:
        skip('this needs root')
    new_mounts = 0x20000
    assert ctypes.CDLL(None).unshare(new_mounts) == 0
    subprocess.run('mount --make-rprivate / && mount -t tmpfs none /var/lib',
                   shell=True, check=True)
    os.mkdir('/var/lib/store')
    yield f'{REDIS} --dir /var/lib/store'
    subprocess.run(['umount', '--lazy', '/var/lib'], check=True)


def test_only_an_option_lets_a_load_change_real_data(server_with_real_data):
    with wrap('--load', script=server_with_real_data):
        await_writes()
        ctl('restart n1')
        await_writes()
    assert not os.listdir('/var/lib/store') and read()['cluster']['system'] == 'redis'
    assert not Path('../out/.view').exists()
    shutil.rmtree('../out')
    with wrap('--load', '--allow-real-data', *LAUNCHER):
        await_writes()
        ctl('restart n1')
        await_writes()
    assert count_writes('/var/lib/store') and 'allow' not in read()['cluster']


def test_the_disk_faults_of_a_load_leave_the_real_data_alone():
    if not os.access('/dev/fuse', os.R_OK | os.W_OK):
        skip('this needs /dev/fuse')
    Path('data').mkdir()
    Path('data/mine').write_text('precious')
    with wrap('--load', '--data', 'n1=data', script=f'{REDIS} --dir data --appendfsync always'):
        await_writes()
        ctl('power-off n1')
        ctl('restart n1')
        await_writes()
    assert os.listdir('data') == ['mine'] and Path('data/mine').read_text() == 'precious'


def test_severctl_waits_while_a_load_is_chosen():
    Path('start.sh').write_text(f'sleep 3; {REDIS}')
    del os.environ['SEVER_URL']
    with subprocess.Popen(['sever', 'wrap', '--load', *LAUNCHER],
                          stdout=subprocess.PIPE) as process:
        try:
            assert b'to choose the workload' in process.stdout.readline()
            ctl('wait ready')
        finally:
            process.terminate()
            process.communicate()


def test_each_master_of_a_redis_cluster_has_a_role():
    with wrap(script='''for port in 7001 7002; do
            redis-server --port $port --cluster-enabled yes --cluster-config-file $port.conf &
            done; wait'''):
        wait_until(lambda: ctl('status').count('master') == 2)


def test_a_load_without_requests_is_refused():
    Path('start.sh').write_text(OWN_STORE)
    output = sever(CANNOT_RUN, 'wrap', '--load', *LAUNCHER)
    assert all(option in output for option in ('--write', '--read', '--check'))


def test_a_mistake_in_a_command_is_reported_at_its_option():
    mistakes = [('--write', 'put {key} {vaule}', *CLIENT[2:]),
                ('--write', 'put {key}', *CLIENT[2:]),
                ('--read', 'get {kye}', *CLIENT[:2]),
                ('--check', 'curl localhost:{prot}'), ('--minority-exit', '256'), CLIENT[:2]]
    for command in ('try', 'wrap', 'init'):
        for words in mistakes:
            assert f'sever: {words[0]}' in sever(CANNOT_RUN, command, *words, *LAUNCHER)
    assert not Path('sever-results').exists()


@pytest.mark.parametrize('options, reason', [
    ("--user default on nopass '~*' +@all -@write", 'denies access'),
    ('--cluster-enabled yes', 'was not initialized')])
def test_a_store_that_would_refuse_the_client_gets_none(options, reason):
    with wrap(script=f'{REDIS} {options}'):
        wait_until(lambda: 'Found Redis' in screen())
    assert f'the test has no client, because n1 {reason}' in screen()
    assert 'system' not in read()['cluster']
