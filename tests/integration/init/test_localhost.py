"""`sever init` finds the store and the requests of a cluster on localhost."""
import os
import re
import select
import socket
from pathlib import Path

import yaml
from harness import CANNOT_RUN, FAIL, PASS, sever, wait_until
from localhost import prepare, screen, wrap
from stores import CLIENT, ETCD, LAUNCHER, OWN_STORE, REDIS, STORE

REQUIRES = ['namespaces', 'redis-server', 'etcd', 'curl']


def setup_function():
    prepare()
    Path('store.py').write_text(STORE)


def read(path='../out/replay.yaml'):
    return yaml.safe_load(Path(path).read_text())


def init(*words):
    Path('chaos.yaml').unlink(missing_ok=True)
    sever(PASS, 'init', *words)
    sever(PASS, 'validate', 'chaos.yaml')
    return read('chaos.yaml')


def test_init_finds_the_nodes_and_the_store_and_leaves_only_its_file():
    Path('start.sh').write_text(ETCD)
    before = set(Path().iterdir())
    experiment = init(*LAUNCHER)
    assert experiment['cluster']['system'] == 'etcd' and len(experiment['cluster']['nodes']) == 3
    assert 'no acknowledged write lost' in experiment['expect']
    assert set(Path().iterdir()) - before == {Path('chaos.yaml')}


def test_init_takes_commands_or_the_template_of_a_client():
    Path('start.sh').write_text(OWN_STORE)
    experiment = init(*CLIENT, '--check', 'curl localhost:{port}/', *LAUNCHER)
    assert experiment['cluster']['client']['read'] == CLIENT[3] and 'check' in experiment['probes']
    for kind in ('http', 'shell', 'program'):
        experiment = init('--nodes', '3', '--client', kind, *LAUNCHER)
        assert '{port}' in str(experiment['cluster']['client'])


def test_init_describes_a_procfile_that_cannot_start():
    Path('Procfile').write_text('db: redis-server missing.conf\n')
    assert init('Procfile')['workload'] == {}


def test_init_finds_a_store_behind_a_script_and_beside_an_application():
    Path('db.sh').write_text(REDIS)
    Path('Procfile').write_text('db: sh db.sh\napi: python3 member.py 7002\n'
                                'worker: sleep 600\nrelease: touch migrated\n')
    before = set(Path().iterdir())
    cluster = init('Procfile')['cluster']
    assert cluster['system'] == 'redis' and cluster['jobs'] == ['release']
    assert 'leader' not in cluster and read('chaos.yaml')['audit'] == {'replicated': False}
    assert set(cluster['without_clients']) == {'api', 'worker', 'release'}
    file = Path('chaos.yaml')
    assert set(Path().iterdir()) - before == {file}
    file.write_text(re.sub('# (probes:|  health:|  job:)', r'\1', file.read_text()))
    assert [probe['nodes'] for probe in read(file)['probes'].values()] == [['api'], ['worker']]
    sever(PASS, 'validate', 'chaos.yaml')


def test_the_client_of_a_store_does_not_hide_an_application_that_stays_down():
    Path('Procfile').write_text(f'db: {REDIS}\n'
                                'web: mkdir once || sleep 600; python3 member.py 7002\n')
    experiment = init('Procfile')
    del experiment['nemesis']
    experiment.update(duration='3s', timeline=[{'at': '1s', 'restart': 'web'}],
                      audit={'within': '3s'}, expect=['serves again'])
    Path('chaos.yaml').write_text(yaml.safe_dump(experiment, sort_keys=False))
    assert 'web had responded before the faults' in sever(FAIL, 'run', 'chaos.yaml')


def test_an_added_probe_reaches_the_application_beside_a_store():
    Path('Procfile').write_text(f'db: {REDIS}\nweb: python3 member.py 7002\n')
    experiment = init('Procfile')
    del experiment['nemesis']
    probe = {'get': 'http://localhost:7002/PORT', 'nodes': ['web'], 'timeout': '5s'}
    experiment.update(duration='2s', timeline=[{'at': '1s', 'restart': 'db'}],
                      probes={'home': probe}, expect=['serves again'])
    Path('chaos.yaml').write_text(yaml.safe_dump(experiment, sort_keys=False))
    result = sever(PASS, 'run', 'chaos.yaml', '--json')
    assert result['baseline']['nodes']['web']['probes'] == ['home']
    probe['on_node'] = False
    Path('chaos.yaml').write_text(yaml.safe_dump(experiment, sort_keys=False))
    assert 'on_node: true' in sever(CANNOT_RUN, 'validate', 'chaos.yaml')


def test_init_lets_no_migration_reach_a_service_of_the_host():
    Path('migrate.py').write_text('''if 1:
        import socket
        assert socket.socket().connect_ex(('127.0.0.1', 7100))
        assert socket.socket(socket.AF_UNIX).connect_ex('real.sock')''')
    Path('Procfile').write_text(f'db: {REDIS}\nrelease: python3 migrate.py\n')
    with (socket.create_server(('127.0.0.1', 7100)) as tcp,
          socket.create_server(os.path.abspath('real.sock'), family=socket.AF_UNIX) as unix):
        assert init('Procfile')['cluster']['jobs'] == ['release']
        assert select.select([tcp, unix], [], [], 0)[0] == []


def test_init_lets_no_migration_change_a_file_outside_the_copy():
    paths = [f'{top}/sever-migration-{os.getpid()}' for top in ('/etc', '/usr', '/var/log')]
    Path('migrate.py').write_text(f'''if 1:
        import contextlib
        for path in {paths}:
            with contextlib.suppress(OSError):
                open(path, 'w')
        open('migrated', 'w')''')
    Path('Procfile').write_text(f'db: {REDIS}\nrelease: python3 migrate.py\n')
    assert init('Procfile')['cluster']['jobs'] == ['release']
    assert not any(map(os.path.exists, ['migrated', *paths]))


def test_a_read_only_store_gets_no_client():
    Path('Procfile').write_text(f'db: {REDIS} --replicaof 127.0.0.1 7002\n')
    assert 'system' not in init('Procfile')['cluster']
    with wrap('Procfile'):
        wait_until(lambda: 'Found Redis' in screen())
    assert 'system' not in read()['cluster']


def test_init_lets_asynchronous_replicas_lose_writes():
    Path('Procfile').write_text(f'a: {REDIS}\n'
                                'b: redis-server --port 7002 --replicaof 127.0.0.1 7001\n')
    experiment = init('Procfile')
    assert experiment['cluster']['system'] == 'redis'
    assert experiment['expect'] == ['no node crashes', 'serves again']
