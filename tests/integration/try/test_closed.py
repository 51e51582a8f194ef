"""Tests that a cluster on localhost reaches no server that it has not started.

Each case has a network and a /run of its own, in which it sets up the servers of a developer."""
import contextlib
import ctypes
import glob
import json
import os
import select
import shutil
import socket
import subprocess
import threading
from pathlib import Path

import pytest

from harness import CANNOT_RUN, NOBODY, PASS, sever, wait_until

REQUIRES = ['root', 'namespaces', 'redis-server', 'psql', 'nft', 'git']
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
AS_NOBODY = f'setpriv --reuid {NOBODY} --regid {NOBODY} --clear-groups'
SERVER = 'exec python3 -m http.server -b 127.0.0.1 7001'
CHECK = ('--check', 'curl -f localhost:7001')
OWN_ADDRESS, OTHER_MACHINE = '192.0.2.1', '192.0.2.2'
REDIS_SOCKET = '/run/redis/redis.sock'
as_both_users = pytest.mark.parametrize('prefix', ['', AS_NOBODY], ids=['root', 'nobody'])

CARELESS_SCRIPTS = [
    'redis-cli flushall',
    f'redis-cli -h {OWN_ADDRESS} shutdown nosave',
    f'redis-cli -s /var{REDIS_SOCKET} set mine overwritten',
    'psql -h localhost -c "drop table orders"',
    'psql -c "insert into orders values (2)"',
    'psql -h "$PWD/sockets" -c "delete from orders"',
    'psql -h /var/spool -c "truncate orders"',
    'kill $(cat /run/redis/redis.pid); echo 1 >/run/redis/redis.pid',
    'pg_ctl -D ../postgres stop -m immediate -W',
    'bash -c "echo metric >/dev/udp/127.0.0.1/8125"',
    'curl -m 5 --abstract-unix-socket developer http://localhost/',
    'rm -rf notes.txt sockets ../postgres/base /run/postgresql/.s.PGSQL.*',
    f'redis-server --port 0 --unixsocket {REDIS_SOCKET} --pidfile /run/redis/redis.pid & '
    f'until redis-cli -s {REDIS_SOCKET} shutdown nosave; do sleep 0.05; done; wait',
]


def shell(command):
    return subprocess.run(command, shell=True, text=True, stdout=subprocess.PIPE).stdout.strip()


def setup_function():
    assert ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET) == 0
    subprocess.check_call(['sh', '-ec', f'''
        mount --make-rprivate /
        mount -t tmpfs -o mode=755 tmpfs /run
        mount -t tmpfs tmpfs /var/spool
        install -d -o {NOBODY} -g {NOBODY} /run/redis /run/postgresql . sockets
        ip link set lo up
        ip link add near type veth peer name far
        ip address add {OWN_ADDRESS}/24 dev near
        ip link set near up'''])
    for name in list(os.environ):
        if name.lower().endswith('_proxy'):
            del os.environ[name]
    os.environ.update(PGUSER='developer', PGDATABASE='postgres')
    os.environ['PATH'] += ':' + ':'.join(glob.glob('/usr/lib/postgresql/*/bin'))


@contextlib.contextmanager
def running(command, is_ready):
    with subprocess.Popen(f'exec {command}', shell=True) as process:
        try:
            wait_until(is_ready)
            yield process
        finally:
            process.terminate()


@pytest.fixture
def redis():
    with running(f'{AS_NOBODY} redis-server --save "" --protected-mode no --unixsocket '
                 f'{REDIS_SOCKET} --pidfile /run/redis/redis.pid',
                 lambda: shell('redis-cli set mine precious') == 'OK'):
        yield


@pytest.fixture
def postgres():
    shell(f'{AS_NOBODY} initdb --no-sync -A trust -U developer ../postgres')
    with running(f'{AS_NOBODY} postgres -F -D ../postgres -c autovacuum=off '
                 f'-k /run/postgresql,/var/spool,{Path.cwd()}/sockets',
                 lambda: shell('psql -c "create table orders as select 1"')):
        yield


def listen(address, family=socket.AF_UNIX, kind=socket.SOCK_STREAM):
    server = socket.socket(family, kind)
    server.bind(address)
    if kind == socket.SOCK_STREAM:
        server.listen()
    return server


def find_reached(servers):
    return select.select(servers, [], [], 0)[0]


def run_try(status, script, *options, client=CHECK, prefix='', **variables):
    if prefix and subprocess.call([*prefix.split(), 'unshare', '-Urn', 'test', '-x',
                                   str(shutil.which('sever'))]):
        pytest.skip('this user cannot create a network namespace')
    shutil.rmtree('../out', ignore_errors=True)
    output = sever(status, 'try', *client, '--only', 'kill all', '--out', '../out', *options, '--',
                   'sh', '-c', script, before=prefix.split(), **variables)
    return ' '.join(output.split())


def describe_machine():
    """PostgreSQL writes to its own files at any time, so its dump stands for their contents."""
    files = {path: (path.lstat().st_ino, path.is_file() and path.read_bytes())
             for top in ('.', '/run', '/var/spool') for path in Path(top).rglob('*')}
    dump = [line for line in shell('pg_dump').splitlines() if not line.startswith('\\')]
    keys = shell(f'redis-cli keys "*"; redis-cli -s {REDIS_SOCKET} get mine')
    assert '1' in dump and keys == 'mine\nprecious'
    return files, dump, sorted(Path('../postgres').rglob('*'))


@as_both_users
def test_careless_scripts_change_nothing(redis, postgres, prefix):
    others = [listen('\0developer'), listen(('127.0.0.1', 8125), socket.AF_INET, socket.SOCK_DGRAM)]
    shell(f'{AS_NOBODY} sh -c "echo precious >notes.txt"')
    for number, script in enumerate(CARELESS_SCRIPTS):
        Path(f'{number:02}.sh').write_text(script)
    before = describe_machine()
    client = ('--check', 'redis-cli incr checks; curl -f localhost:7001',
              '--once', 'redis-cli incr once; true')
    output = run_try(PASS, f'for script in *.sh; do sh $script; done; {SERVER}', client=client,
                     prefix=prefix)
    assert describe_machine() == before and not find_reached(others)
    for server in ('127.0.0.1:6379', f'{OWN_ADDRESS}:6379', '127.0.0.1:5432', '127.0.0.1:8125',
                   '/var/spool/.s.PGSQL.5432'):
        assert server in output


@as_both_users
@pytest.mark.parametrize('option, server',
                         [('', '127.0.0.1:6379'), (f'-s {REDIS_SOCKET}', REDIS_SOCKET)],
                         ids=['tcp', 'unix'])
def test_a_wanted_server_is_named_and_can_be_allowed(redis, option, server, prefix):
    script = f'redis-cli {option} incr starts; exit 1'
    output = run_try(CANNOT_RUN, script, prefix=prefix, CI='true')
    assert f'add --allow {server};' in output
    assert shell('redis-cli get starts') == ''
    assert '--allow' not in run_try(CANNOT_RUN, script, '--allow', server, prefix=prefix)
    run_try(CANNOT_RUN, script, '--allow-real-data', prefix=prefix)
    assert shell('redis-cli get starts') == '2'


def write_experiment(script, probe='curl -f localhost:7001', **cluster):
    Path('start.sh').write_text(script)
    Path('own.yaml').write_text(json.dumps({
        'name': 'own', 'duration': '2s', 'probes': {'home': {'shell': probe}},
        'cluster': {'network': 'localhost', 'launcher': 'sh start.sh', 'nodes': {'n1': 7001},
                    **cluster},
        'timeline': [{'at': '1s', 'pause': 'n1', 'for': '100ms'}], 'expect': ['no node crashes']}))


def test_each_command_prints_its_own_way_to_allow_a_server(redis):
    write_experiment('redis-cli incr starts; exit 1')
    launcher = ('--localhost', '--', 'sh', 'start.sh')
    with_key = ['run own.yaml', 'test own.yaml', 'run own.yaml --search 1']
    with_option = [('init', *launcher), ('wrap', '--load', *launcher), ('try', 'own.yaml'),
                   ('wrap', '--load', 'own.yaml')]
    for words in with_key:
        assert 'allow: ["127.0.0.1:6379"]' in ' '.join(sever(CANNOT_RUN, words).split())
    for words in with_option:
        assert 'add --allow 127.0.0.1:6379' in ' '.join(sever(CANNOT_RUN, *words).split())
    assert shell('redis-cli get starts') == ''
    for command, *words in with_option:
        sever(CANNOT_RUN, command, '--allow', 'localhost:6379', *words)
    for allowed in ['127.0.0.1:6379'], 'all':
        write_experiment('redis-cli incr starts; exit 1', allow=allowed)
        sever(CANNOT_RUN, 'run own.yaml')
    assert shell('redis-cli get starts') == str(len(with_option) + 2)
    assert '--load' in sever(CANNOT_RUN, 'wrap', '--allow', 'localhost:6379', *launcher)


def test_a_run_stops_only_if_its_requests_need_the_blocked_server(redis):
    write_experiment(SERVER, 'redis-cli incr checks; curl -f localhost:7001')
    assert 'kept from reaching 127.0.0.1:6379' in sever(PASS, 'run own.yaml')
    write_experiment(SERVER, 'redis-cli incr checks')
    assert 'no fault was injected' in ' '.join(sever(CANNOT_RUN, 'run own.yaml').split())
    assert shell('redis-cli get checks') == ''


@pytest.mark.parametrize('script', ['until redis-cli ping; do sleep 0.5; done',
                                    'redis-cli ping || sleep 600'], ids=['retries', 'idles'])
def test_a_launcher_that_waits_for_a_server_is_stopped(redis, script):
    output = run_try(CANNOT_RUN, f'{script}; {SERVER}')
    assert '--allow 127.0.0.1:6379' in output and 'without that server, it has' in output


def test_requests_that_need_a_server_get_no_fault(redis):
    output = run_try(CANNOT_RUN, SERVER, '--only', 'pause',
                     client=('--check', f'redis-cli -s {REDIS_SOCKET} ping'))
    assert f'--allow {REDIS_SOCKET}' in output
    assert not list(Path('../out').rglob('faults.json')) and not Path('../out/run-2').exists()


def test_a_saved_test_keeps_what_was_allowed(redis):
    script = f'redis-cli incr allowed; redis-cli -s {REDIS_SOCKET} incr other; {SERVER}'
    output = run_try(PASS, script, '--allow', 'localhost:6379', '--save', 'saved')
    assert f'kept from reaching {REDIS_SOCKET},' in output
    assert shell('redis-cli del allowed other') == '1'
    sever(PASS, 'run saved/kill-all.yaml')
    assert shell('redis-cli mget allowed other') == '1'


@pytest.mark.parametrize('write, read', [
    ('redis-cli set {key} {value}', 'curl -I localhost:{port}; redis-cli get {key}'),
    (f'redis-cli -s {REDIS_SOCKET} set {{key}} {{value}} # {{port}}', 'redis-cli get {key}'),
    ('echo {value} | tee /run/{key}', 'cat /run/{key}'),
    ('echo {value} | tee /run/{key}-{port}', 'cat /run/{key}-{port}')],
    ids=['tcp', 'unix', 'file', 'file-with-port'])
def test_writes_that_reach_no_node_do_not_pass(redis, write, read):
    output = run_try(CANNOT_RUN, SERVER, '--allow', 'localhost:6379', '--allow', REDIS_SOCKET,
                     client=('--write', write, '--read', read))
    assert 'the writes reach no node' in output


def test_a_client_may_use_the_unix_socket_of_a_node():
    command = 'redis-cli -s /run/own-{port}'
    run_try(PASS, 'redis-server --port 7001 --unixsocket /run/own-7001 --appendonly yes & wait',
            client=('--write', command + ' set {key} {value}', '--read', command + ' get {key}'))


def test_the_address_of_the_cluster_itself_is_no_outside_server():
    script = f'curl -m 1 http://$(hostname -I | cut -d " " -f 1):7001; {SERVER}'
    assert 'kept from reaching' not in run_try(PASS, script)


def test_a_client_without_a_port_is_not_sent_to_the_real_server(redis):
    client = ('--write', 'redis-cli set {key} {value}', '--read', 'redis-cli get {key}')
    output = run_try(CANNOT_RUN, 'redis-server --port 7001', client=client)
    assert 'give the commands {port}' in output and '127.0.0.1:6379' in output
    assert '--allow' not in output and 'sever wrap' not in output


def test_a_quoted_line_has_no_tabs():
    Path('Procfile').write_text(r"web: printf '\tone\ttwo\n'; exit 2")
    assert 'status 2: one two' in sever(CANNOT_RUN, 'try --check true Procfile')


@as_both_users
def test_sockets_that_appear_later_are_closed_too(prefix):
    paths = ['/run/redis/late', '/var/spool/late', f'{Path.cwd()}/late']
    os.mkdir('/run/nslcd')
    gate, late = listen('/run/nslcd/gate'), []  # A socket for user lookups stays reachable.
    os.chmod('/run/nslcd/gate', 0o666)

    def open_sockets():
        with gate.accept()[0]:
            for path in paths:
                late.append(listen(path))
                os.chmod(path, 0o666)
    threading.Thread(target=open_sockets, daemon=True).start()
    run_try(CANNOT_RUN, f'for path in /run/nslcd/gate {" ".join(paths)}; do '
            'timeout 10 redis-cli -s $path ping; done; exit 1', prefix=prefix)
    assert len(late) == len(paths) and not find_reached(late)


def listen_in_container(paths):
    """The kernel lists these sockets only in their own network namespace."""
    with open('/proc/thread-self/ns/net') as own:
        assert ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0
        servers = [listen(path) for path in paths]
        assert ctypes.CDLL(None).setns(own.fileno(), CLONE_NEWNET) == 0
    for path in paths:
        os.chmod(path, 0o666)
    return servers


def connect_to(paths):
    """Returns a script that tries each socket."""
    return ("python3 -c 'import socket, sys\n"
            "for path in sys.argv[1:]: socket.socket(socket.AF_UNIX).connect_ex(path)' "
            + ' '.join(map(str, paths)))


def mount_volumes():
    """Maps the real path of a socket in each kind of mount to the path that the cluster sees."""
    mounts = {'/run/redis': '--bind', '/run/postgresql': '--bind -r', '/var/spool/a': '--bind -r',
              '/var/spool/parent': '--rbind', '/var/spool/unlisted/a': '--bind',
              '/run/a/b/c/d/e/f/g': '--bind', f'{Path.cwd()}/sockets': '--bind -r'}
    volumes = {Path(f'../volumes/{i}').absolute(): point for i, point in enumerate(mounts)}
    for volume, point in volumes.items():
        subprocess.check_call(['sh', '-ec', f'''
            mkdir -p {volume}/inner {point}
            [ "{mounts[point]}" != --rbind ] || mount -t tmpfs tmpfs {volume}/inner
            mount {mounts[point]} {volume} {point}'''])
    shell('chmod 755 /var/spool; chmod 711 /var/spool/unlisted')
    return {os.path.normpath(f'{volume}/s'): f'{point}/s' for volume, point in volumes.items()}


@pytest.fixture
def mounted_sockets():
    """Maps the paths of sockets in volumes, and of singly mounted ones, to their servers."""
    paths = mount_volumes()
    singles = ['/run/single', '/var/spool/single', f'{Path.cwd()}/single']
    paths |= {os.path.abspath(f'../volumes/single{i}'): path for i, path in enumerate(singles)}
    servers = listen_in_container(paths)
    for real, path in paths.items():
        if path in singles:
            shell(f'touch {path}; mount --bind {real} {path}')
    return dict(zip(paths.values(), servers))


@as_both_users
def test_sockets_in_mounts_are_closed_and_named(mounted_sockets, prefix):
    own = '/run/redis/s'  # The cluster's own server can take the place of the other one.
    shell(f'chown {NOBODY} /run/redis')
    output = run_try(PASS, f'{connect_to(mounted_sockets)}; ! touch /var/spool/a/new && '
                     f'exec redis-server --port 7001 --unixsocket {own}',
                     client=('--check', f'redis-cli -s {own} ping'), prefix=prefix)
    assert not find_reached(mounted_sockets.values())
    warning = output.split('kept from reaching', 1)[1]
    assert [path for path in mounted_sockets if path not in warning] == [own]
    assert 'kept from reaching' not in warning


@as_both_users
def test_sockets_in_mounts_can_be_allowed(mounted_sockets, prefix):
    options = [f'--allow={path}' for path in mounted_sockets]
    run_try(CANNOT_RUN, f'{connect_to(mounted_sockets)}; exit 1', *options, prefix=prefix)
    assert find_reached(mounted_sockets.values()) == list(mounted_sockets.values())


def test_a_socket_is_closed_where_the_kernel_refuses_an_overlay():
    """The kernel stacks at most two overlays."""
    subprocess.check_call(['sh', '-ec', '''
        cd /var/spool; mkdir lower first second upper1 upper2 work1 work2
        mount -t overlay -o lowerdir=lower,upperdir=upper1,workdir=work1 overlay first
        mount -t overlay -o lowerdir=first,upperdir=upper2,workdir=work2 overlay second'''])
    servers = listen_in_container(['/var/spool/second/s'])
    output = run_try(CANNOT_RUN, connect_to(['/var/spool/second/s']) + '; exit 1')
    assert '--allow /var/spool/second/s' in output and not find_reached(servers)


@as_both_users
def test_later_sockets_in_mounts_are_closed(prefix):
    paths = mount_volumes() | {'/var/spool/late': '/var/spool/late'}
    shell('mkdir /run/nslcd ../lookups; mount --bind ../lookups /run/nslcd')
    [gate], late = listen_in_container(['/run/nslcd/gate']), []

    def open_sockets():
        with gate.accept()[0]:
            late.extend(listen_in_container(paths))
    threading.Thread(target=open_sockets, daemon=True).start()
    run_try(CANNOT_RUN, 'timeout 10 redis-cli -s /run/nslcd/gate ping; '
            f'{connect_to(paths.values())}; exit 1', prefix=prefix)
    assert len(late) == len(paths) and not find_reached(late)


def test_web_servers_and_proxies_are_closed_too():
    shell(f'''ip netns add other; ip link set far netns other; ip -n other link set far up
              ip -n other address add {OTHER_MACHINE}/24 dev far
              echo nameserver {OTHER_MACHINE} >resolver; mount --bind resolver /etc/resolv.conf''')
    servers = [listen(address, socket.AF_INET) for address in
               [(OWN_ADDRESS, 80), (OWN_ADDRESS, 53), ('127.0.0.1', 443), ('127.0.0.1', 3128)]]
    with open('/proc/self/ns/net') as own, open('/run/netns/other') as other:
        assert ctypes.CDLL(None).setns(other.fileno(), CLONE_NEWNET) == 0
        servers += [listen((OTHER_MACHINE, port), socket.AF_INET)
                    for port in (53, 80, 443, 5432, 9000)]
        assert ctypes.CDLL(None).setns(own.fileno(), CLONE_NEWNET) == 0
    script = ''.join('bash -c "echo >/dev/tcp/%s/%d"; ' % server.getsockname()
                     for server in servers)
    output = run_try(CANNOT_RUN, f'{script} exit 1', '--allow', f'{OTHER_MACHINE}:9000',
                     HTTPS_PROXY='http://user:word@localhost:3128/')
    assert {server.getsockname() for server in find_reached(servers)} == \
        {(OTHER_MACHINE, 53), (OTHER_MACHINE, 9000)}
    assert f'--allow {OTHER_MACHINE}:443' in output and 'install the dependencies first' in output


def serve_names(server, hosts):
    """Gives each query the next of these hosts."""
    for host in hosts:
        query, client = server.recvfrom(512)
        question = query[12:query.index(0, 12) + 5]
        server.sendto(query[:2] + bytes.fromhex('8180 0001 0001 0000 0000') + question +
                      bytes.fromhex('c00c 0001 0001 00000000 0004') + socket.inet_aton(host),
                      client)


def test_a_server_is_known_by_the_name_that_the_cluster_has_looked_up():
    shell(f'''echo nameserver 127.0.0.53 >resolver; mount --bind resolver /etc/resolv.conf
              ip address add {OTHER_MACHINE}/24 dev near''')
    names = listen(('127.0.0.53', 53), socket.AF_INET, socket.SOCK_DGRAM)
    mirror = listen((OTHER_MACHINE, 443), socket.AF_INET)
    hosts = [OTHER_MACHINE, OWN_ADDRESS, OTHER_MACHINE]  # Sever's own lookup gets the second.
    threading.Thread(target=serve_names, args=(names, hosts), daemon=True).start()
    script = 'bash -c "echo >/dev/tcp/mirror.test/443"; exit 1'
    assert '--allow mirror.test:443' in run_try(CANNOT_RUN, script, RES_OPTIONS='no-aaaa')
    assert not find_reached([mirror])
    run_try(CANNOT_RUN, script, '--allow', 'mirror.test:443', RES_OPTIONS='no-aaaa')
    assert find_reached([mirror])


@as_both_users
@pytest.mark.parametrize('option', ['--allow=localhost:30080', '--allow-real-data'])
def test_open_servers_are_reached_behind_nat(option, prefix):
    shell('''echo nameserver 127.0.0.11 >resolver; mount --bind resolver /etc/resolv.conf
             nft 'table ip nat { chain output { type nat hook output priority -100;
                  ip daddr 127.0.0.11 udp dport 53 dnat to 127.0.0.11:5300;
                  tcp dport 30080 dnat to 127.0.0.1:8080; }; }' ''')
    names = listen(('127.0.0.11', 5300), socket.AF_INET, socket.SOCK_DGRAM)
    web = listen(('127.0.0.1', 8080), socket.AF_INET)
    run_try(CANNOT_RUN, 'RES_OPTIONS="timeout:1 attempts:1" getent ahostsv4 mirror.test; '
            'curl -m 1 localhost:30080; exit 1', option, prefix=prefix)
    assert any(b'mirror' in names.recv(512) for _ in range(2) if find_reached([names]))
    if option != '--allow-real-data':
        assert any(web.accept()[0].recv(3) == b'GET' for _ in range(2) if find_reached([web]))


@as_both_users
def test_nscd_is_not_asked_for_a_name_that_sever_has_changed(prefix):
    shell(f'''echo {OWN_ADDRESS} $(hostname) >hosts; mount --bind hosts /etc/hosts
              mkdir /run/nscd''')
    nscd, requests = listen('/run/nscd/socket'), []
    os.chmod('/run/nscd/socket', 0o666)

    def serve():
        while True:
            with nscd.accept()[0] as client:
                requests.append(client.recv(512))
    threading.Thread(target=serve, daemon=True).start()
    output = run_try(CANNOT_RUN, 'id someone; getent ahostsv4 $(hostname) | head -n 1; exit 1',
                     prefix=prefix)
    assert '127.0.0.1 STREAM' in output
    keys = {request[12:-1].decode() for request in requests}
    assert 'someone' in keys and socket.gethostname() not in keys


@as_both_users
@pytest.mark.parametrize('cleaning, out, options', [
    ('git clean -fdxq', 'sever-results/try', []),
    ('rm -rf out/*/* out/*/ out saved', 'out', ['--out', 'out', '--allow-real-data'])],
    ids=['git', 'rm'])
def test_a_launcher_cannot_delete_the_results(cleaning, out, options, prefix):
    Path('start.sh').write_text(f'set -e; {cleaning}; {SERVER}')
    if not prefix:  # Git refuses a repository of another user.
        os.chown('.', 0, 0)
    shell(f'{prefix} sh -c "git init -q && git add start.sh"')
    sever(PASS, 'try', *CHECK, '--only', 'kill all', '--save', 'saved', *options, '--', 'sh',
          'start.sh', before=prefix.split())
    assert Path(out, 'run-1/launcher.log').exists() and Path(out, 'survey/launcher.log').exists()
    sever(PASS, 'run', f'{out}/run-1/replay.yaml', before=prefix.split())
    search = Path('saved/random.yaml')
    search.write_text(search.read_text().replace('nemesis: {',
                                                 'duration: 4s\nnemesis: {quiet: 2s, '))
    sever(PASS, 'test saved', before=prefix.split())


def test_an_error_names_the_real_path_of_a_log():
    output = sever(CANNOT_RUN, 'try', *CHECK, '--out', 'out', '--', 'sh', '-c', 'rm -r out; exit 1')
    assert f'{Path.cwd()}/out/survey/launcher.log' in output


def test_a_lab_is_closed_too(redis):
    Path('lab.yaml').write_text(json.dumps({'cluster': {
        'network': 'lab', 'nodes': 1, 'ports': {'client': 7001},
        'command': f'redis-cli -s {REDIS_SOCKET} incr starts'}}))
    assert f'--allow {REDIS_SOCKET}' in sever(CANNOT_RUN, 'try', *CHECK, 'lab.yaml')
    assert shell('redis-cli get starts') == ''
    assert 'no route' in sever(CANNOT_RUN, 'try', *CHECK, '--allow', 'localhost:6379', 'lab.yaml')


def test_a_server_that_cannot_be_allowed_is_refused():
    for server, advice in [('6379', 'HOST:PORT'), ('@name', 'abstract'),
                           ('/run/postgresql', 'not a Unix socket')]:
        assert advice in run_try(CANNOT_RUN, SERVER, '--allow', server)


def test_a_second_postgres_gets_its_own_socket_and_lock_file(redis, postgres):
    before = describe_machine()
    run_try(CANNOT_RUN, 'initdb --no-sync -A trust -U developer data && pg_ctl -D data -l log start'
            ' && psql -c "create table orders as select 2"; pg_ctl -D data stop; exit 1',
            prefix=AS_NOBODY)
    assert 'SELECT 1' in Path('../out/survey/launcher.log').read_text()
    assert describe_machine() == before
