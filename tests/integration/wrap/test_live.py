"""Tests the steps that a wrapped cluster receives, and the experiment that it leaves."""
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, also_as_nobody, sever, wait_until

REQUIRES = ['namespaces']
SERVER = Path(__file__).with_name('election.py').read_text()
EXAMPLES = Path(os.environ['SEVER_SOURCE_DIR'], 'examples')
ELECTION = ['--port', '8000', '--role', 'http://{address}:8000/role', '--peers', '{address}', '--',
            'python3', 'election.py', '{name}', '{peers}']
IDLE = ['--', 'sleep', '600']


def setup_function():
    Path('election.py').write_text(SERVER)


@contextlib.contextmanager
def wrap(*words, status=PASS):
    """Runs a cluster, and ends it as Ctrl-C would. Its output goes to wrap.log."""
    with open('wrap.log', 'w') as log:
        process = subprocess.Popen(['sever', 'wrap', '--json', '--out', 'lab', *words],
                                   stdout=subprocess.PIPE, stderr=log)
    try:
        os.environ['SEVER_URL'] = json.loads(process.stdout.readline())['url']
        yield process
    finally:
        process.terminate()
        process.wait()
        print(Path('wrap.log').read_text())
    assert process.returncode == status


def ctl(line, status=0):
    done = subprocess.run(f'severctl {line}', shell=True, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    print('$ severctl', line, f'\n{done.stdout}')
    assert done.returncode == status
    return done.stdout


def request(method, path, body=None):
    connection = http.client.HTTPConnection('localhost')
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect('lab/severd.sock')
    with contextlib.closing(connection):
        connection.request(method, f'/v1/{path}', None if body is None else json.dumps(body))
        response = connection.getresponse()
        return response.status, json.loads(response.read() or 'null')


def find_states():
    return [node['state'] for node in request('GET', 'run')[1]['nodes']]


def read_steps():
    """Returns the saved steps in time order, including those that have become comments."""
    steps = re.findall(r'(#?)  - \{at: ([\d.]+)s, (.*)\}', Path('lab/replay.yaml').read_text())
    return [step[2] for step in sorted(steps, key=lambda step: (float(step[1]), step[0]))]


def test_a_wrap_outlasts_its_last_node_if_the_user_has_killed_another():
    Path('node.sh').write_text(f'until rm {Path.cwd()}/end; do sleep 0.1; done 2>/dev/null')
    os.environ['SEVER_URL'] = 'unix:lab/severd.sock'
    with subprocess.Popen(['sever', 'wrap', '--nodes', '2', '--out', 'lab', '--', 'sh', 'node.sh'],
                          stdout=subprocess.PIPE, text=True) as process:
        try:
            assert any('Ctrl-C' in line for line in process.stdout)
            ctl('kill n1')
            Path('end').touch()
            assert any('severctl restart n2' in line for line in process.stdout)
            ctl('restart n1')
        finally:
            process.terminate()
            process.communicate()


def test_a_published_port_refuses_clients_while_its_node_is_down():
    def connects():
        with socket.socket() as client:
            return client.connect_ex(('127.77.0.1', 8000)) == 0

    with wrap(*ELECTION):
        wait_until(connects)
        ctl('kill n1')
        wait_until(lambda: not connects())
        ctl('restart n1')
        wait_until(connects)


@also_as_nobody
def test_each_verb_has_taken_effect_when_it_returns():
    with wrap(*IDLE):
        for line, states in [('pause n2', 'running paused running'),
                             ('stop n3', 'running paused down'),
                             ('resume n2', 'running running down'),
                             ('kill n1 n2', 'down down down'),
                             ('restart all', 'running running running'),
                             ('kill n1 --for 200ms --wait', 'running running running')]:
            ctl(line)
            assert find_states() == states.split()
    assert [step.split(':')[0] for step in read_steps()][:3] == ['pause', 'stop', 'kill']


def reach(node, host):
    """Returns the address at which the node reaches a host's server, or '' if it cannot."""
    return ctl(f"lab exec {node} -- python3 -c \"import socket; print(socket.create_connection("
               f"('{host}', 8000), 0.5).getpeername()[0], end='')\" 2>/dev/null || true")


@also_as_nobody
def test_names_ports_and_faults_follow_a_new_address():
    def is_published():
        with socket.socket() as client:
            return client.connect_ex(published) == 0 and client.send(b'GET /\r\n\r\n') and \
                client.recv(1)

    with wrap('--port', '8000', '--', 'python3', '-m', 'http.server', '--bind', '{address}'):
        host, port = next(port['listen'] for port in request('GET', 'lab')[1]['ports']
                          if port['node'] == 'n2').split(':')
        published = host, int(port)
        ctl('cut n2 n3')
        old, new = re.search(r'from\s+([\d.]+)\s+to\s+([\d.]+)',
                             ctl('restart n2 --new-address')).groups()
        wait_until(lambda: reach('n1', 'n2') == new)
        assert not reach('n1', old) and not reach('n3', new)
        wait_until(is_published)
    assert 'restart: {node: "n2", new_address: true}' in read_steps()


@also_as_nobody
def test_a_slow_node_stays_slow_through_other_faults():
    def is_stopped():
        return '(sleep) t' in ctl("lab exec n1 -- sh -c 'cat /proc/*/stat; true'").lower()

    with wrap('--nodes', '1', *IDLE):
        ctl('cpu n1 50%')
        assert 'n1: 50%' in ctl('status')
        ctl('pause n1')
        assert all(is_stopped() for _ in range(10))
        for line in 'resume n1', 'restart n1':
            ctl(line)
            wait_until(is_stopped)
            wait_until(lambda: not is_stopped())
        assert 'could run for' in ctl('cpu n1 5% --for 500ms --wait')
        wait_until(lambda: not is_stopped())
        assert 'n1: 5' not in ctl('status')
        assert 'use pause' in ctl('cpu n1 0%', 1)


def test_the_status_lists_every_kind_of_fault():
    with wrap(*IDLE):
        for line in 'kill n1', 'pause n2', 'clock n3 -30s', 'delay n2 n3 80ms', 'cut n1 n2':
            ctl(line)
        status = ctl('status')
        for part in 'n1 was killed', 'n2 is paused', 'n3: -30s', 'delay n2<->n3 80ms', 'cut-1':
            assert part in status
        assert status.startswith('NODE') and 'cut method' not in status
        assert 'cut method' in ctl('status --verbose')
        ctl('delay n1,n2 n3 50ms')
        assert 'n9' in ctl('delay n1,n9 n3 50ms', 2)


def test_a_node_is_described_by_its_port_and_its_role():
    script = ('case {name} in n1) echo primary >role;; n3) port=3000;; esac; '
              'test -n "$port" || port=8000; exec python3 -m http.server $port')
    with wrap(*ELECTION[:4], '--', 'sh', '-c', script):
        assert Path('wrap.log').read_text().split('Ctrl-C')[0].count('\n') < 20
        for line in "n1 .*unknown role 'primary'", 'n2 .*404', 'n3 .*listens on 3000':
            wait_until(lambda: re.search(line, ctl('status')))
            wait_until(lambda: re.search(line, Path('wrap.log').read_text()))
        assert 'listens on 3000' in ctl('wait ready n3 --within 100ms', 1)
        assert 'primary' in ctl('wait leader --within 100ms', 1)
        ctl('isolate n1')
        for node in 'n1', 'n2':
            Path(f'lab/{node}/data/role').write_text('leader')
        wait_until(lambda: re.search('n1 +leader +ready, isolated .*TWO LEADERS', ctl('status')))


def test_a_leader_whose_request_for_the_role_hangs_is_not_ready():
    script = 'echo leader >role; exec python3 -m http.server 8000'
    with wrap(*ELECTION[:4], '--nodes', '1', '--', 'sh', '-c', script):
        ctl('wait leader')
        os.mkfifo('lab/n1/data/pipe')
        os.rename('lab/n1/data/pipe', 'lab/n1/data/role')
        wait_until(lambda: 'does not answer' in ctl('status'))
        assert 'does not answer' in ctl('wait ready --within 100ms', 1)
        ctl('wait leader --within 100ms', 1)


def test_a_wait_fails_if_no_node_is_left():
    with wrap('--nodes', '1', *IDLE):
        ctl('kill n1')
        assert 'every node is down' in ctl('wait ready', 1)


def test_the_status_and_a_wait_agree_about_a_server_that_refuses_new_clients():
    Path('full.py').write_text("""
import os, socketserver
class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        is_full = os.path.exists('full')
        while request := self.request.recv(999):
            self.request.send(b'-ERR too many clients\\r\\n' if is_full else b'+PONG\\r\\n'
                              if b'PING' in request else b'$13\\r\\nrole:leader\\r\\n\\r\\n')
socketserver.ThreadingTCPServer(('', 6379), Handler).serve_forever()""")
    Path('e.yaml').write_text(f"cluster: {{nodes: 1, command: python3 {Path.cwd()}/full.py, "
                              "system: raftkv, ports: {client: 6379}, leader: 'role:leader'}")
    with wrap('e.yaml'):
        ctl('wait leader')
        Path('lab/n1/data/full').touch()
        assert 'it answers ERR too many' in ctl('wait ready --within 100ms', 1)
        ctl('wait leader')  # This repeats the check that the status shows.
        assert 'not ready: it answers ERR too many' in ctl('status')
        Path('lab/n1/data/full').unlink()
        wait_until(lambda: 'not ready' not in ctl('status'))


def test_a_wait_repeats_the_health_check():
    Path('e.yaml').write_text(
        "cluster: {nodes: 1, command: python3 -m http.server 8000, ports: {http: 8000}, "
        "health: 'test ! -e {dir}/sick'}")
    with wrap('e.yaml'):
        ctl('wait ready')
        Path('lab/n1/data/sick').touch()
        assert 'not healthy' in ctl('wait ready --within 300ms', 1)
        wait_until(lambda: 'not healthy' in ctl('status'))


def test_a_long_log_with_colours_is_readable():
    script = (r'printf "\033[32mINFO\033[0m up\n"; yes $(seq 999) | head -c 35000000; '
              'echo; echo last; sleep 600')
    with wrap('--nodes', '1', '--', 'sh', '-c', script):
        ctl('wait log ^last')
        assert ctl("wait log 'INFO up'") == 'n1: INFO up\n'
        assert re.fullmatch('INFO up\n.*dropped.*\nlast\n', ctl("logs n1 | grep -v '^1 2 3'"))


def test_restarts_leave_no_zombies():
    def count_children():
        return len(Path(f'/proc/{process.pid}/task/{process.pid}/children').read_text().split())

    with wrap('--nodes', '1', *IDLE) as process:
        before = count_children()
        for _ in range(3):
            ctl('restart n1')
        wait_until(lambda: count_children() <= before)


def test_a_probe_takes_the_place_of_requests_by_hand():
    with wrap('--nodes', '1', '--port', '8000', '--', 'python3', '-m', 'http.server', '8000'):
        ctl('wait ready')
        ctl("delay n1 '*' 100ms")
        with contextlib.closing(http.client.HTTPConnection('127.77.0.1', 8000)) as client:
            for _ in range(2):
                client.request('GET', '/')
                client.getresponse().read()
        ctl('faults clear')
    sever(PASS, 'run lab/replay.yaml')


def test_a_recorded_test_has_the_faults_of_the_gateway_and_the_role_of_a_master():
    Path('election.py').write_text(SERVER.replace("'leader'", "'master'"))
    with wrap(*ELECTION):
        ctl('wait ready')
        wait_until(lambda: 'master' in ctl('status'))
        ctl('delay gateway n1 50ms')
        ctl('cut gateway n2')
        for node, status in (1, 0), (2, 28):
            assert subprocess.call(['curl', '-sm1', '--noproxy', '*',
                                    f'http://127.77.0.{node}:8000/role']) == status
        ctl('heal')
        ctl('faults clear')
    assert 'warning' not in Path('wrap.log').read_text()
    output = sever(PASS, 'run lab/replay.yaml')
    for fault in 'delay', 'cut':
        assert any(fault in line and 'gateway' in line and 'took effect' in line
                   for line in output.splitlines())


def test_the_end_of_a_load_restarts_nodes_unless_they_have_crashed():
    write_load('probes: {page: {get: "http://{address}:8000/"}}\nexpect: [no node crashes]')
    Path('load.yaml').write_text(Path('load.yaml').read_text().replace('within: 3s', 'within: 60s'))
    with wrap('load.yaml', '--load', status=FAIL):
        ctl('kill n1')
        os.kill(json.loads(ctl('lab status --json'))['nodes'][1]['process']['pid'], signal.SIGUSR1)
        wait_until(lambda: find_states() == ['down', 'down'])
    assert [Path(f'lab/{node}/log').read_text().count('Serving') for node in ('n1', 'n2')] == [2, 1]


def test_a_refused_step_changes_nothing_and_is_not_recorded():
    with wrap(*IDLE):
        for step, status, reason in [
                ({'kill': 'n9'}, 400, "unknown node 'n9'"),
                ({'resume': 'n1'}, 409, 'n1 is running'),
                ({'kill': 'n1', 'at': '1s'}, 400, "remove 'at'"),
                ({'kill': 'leader'}, 400, '--role'),
                ({'power-off': 'n1'}, 400, '--disks'),
                ({'heal': 'cut-7'}, 400, 'not active'),
                ({'exec': {'node': 'n1', 'command': 'touch ran'}}, 400, 'command'),
                ({'stop': {'node': 'n1', 'command': 'touch ran'}}, 400, 'command'),
                ({}, 400, '')]:
            code, response = request('POST', 'steps', step)
            assert code == status and reason in response['error']['message'], (step, response)
        assert find_states() == ['running'] * 3
        assert '--role' in ctl('wait leader', 1)
    assert not read_steps() and not list(Path().rglob('ran'))


def test_a_plain_severd_points_to_sever_wrap():
    with subprocess.Popen(['severd', '--listen', 'unix:plain.sock']) as severd:
        try:
            wait_until(Path('plain.sock').exists)
            os.environ['SEVER_URL'] = 'unix:plain.sock'
            for line in 'kill n1', 'wait ready', 'logs n1':
                assert 'sever wrap' in ctl(line, 1)
        finally:
            severd.terminate()


def test_waits_and_logs_follow_a_failover():
    with wrap(*ELECTION):
        ctl('wait ready')
        ctl("wait leader n1")
        follower = subprocess.Popen(['severctl', 'logs', 'n2', '--follow'], stdout=subprocess.PIPE,
                                    text=True)
        assert ctl('isolate leader').startswith('isolate n1')
        assert ctl('wait leader') == 'n2\n'
        assert ctl("wait log 'now (leader)' n2") == 'n2: n2 is now leader\n'
        assert 'n2 is now leader\n' in follower.stdout
        ctl('heal')
        assert 'no line' in ctl("wait log 'now leader' n3 --within 200ms", 1)
        assert ctl('logs n2').startswith('n2 is now follower\n')
    assert follower.wait() == 0


def test_faults_by_hand_become_a_test_that_finds_a_split_brain():
    with wrap(*ELECTION, 'careless'):
        ctl('wait leader')
        ctl('isolate leader --for 4s --wait')
    assert "violated 'at most one leader" in Path('wrap.log').read_text()
    assert 'isolate' in Path('lab/report.html').read_text()
    shutil.copy('lab/replay.yaml', 'split.yaml')
    shutil.rmtree('lab')
    assert re.search('FAIL +at most one leader', sever(FAIL, 'run split.yaml --out careless'))
    Path('election.py').write_text(SERVER.replace("'careless' in sys.argv", 'False'))
    sever(PASS, 'run split.yaml --out careful')


def test_a_node_that_hangs_with_an_open_port_does_not_serve_again():
    with wrap(*ELECTION):
        ctl('wait leader')
        ctl('kill n3 --for 100ms --wait')
    Path('election.py').write_text(SERVER.replace(
        'def find_role():',
        'def find_role():\n    time.sleep(600 * (NAME == "n3" and STARTS > 1))').replace(
        'HEARD, BEGAN =', 'print(file=open("starts", "a"))\n'
        'STARTS = len(open("starts").read())\nHEARD, BEGAN ='))
    saved = re.sub(r'at: [\d.]+s', 'at: 3s', Path('lab/replay.yaml').read_text())
    Path('hangs.yaml').write_text(saved + 'audit: {within: 2s}\n')
    assert 'no longer reports its role' in sever(FAIL, 'run hangs.yaml --duration 4s')


def test_a_saved_test_runs_without_futile_faults_and_says_what_it_checks():
    with wrap('--nodes', '2', '--port', '8000', '--', 'python3', '-m', 'http.server', '8000'):
        ctl('wait ready')
        ctl('pause n1 --for 100ms --wait')
        ctl('delay n1 n2 200ms --for 100ms --wait')
    assert 'by hand are not replayed' in Path('wrap.log').read_text()
    saved = Path('lab/replay.yaml').read_text()
    assert re.search('^# .*no effect: affected 0 packets.*\n#  - .*latency', saved, re.M)
    output = sever(PASS, 'run lab/replay.yaml --duration 4s')
    assert 'only their ports were checked' in output and 'http://{address}:8000/' in output
    strict = saved.replace('if tested, ', '')
    Path('strict.yaml').write_text(strict)
    assert 'no request was sent' in sever(UNKNOWN, 'run strict.yaml --duration 4s')


def test_a_failed_restart_names_the_node_that_has_ended():
    script = 'test {name} = n1 || mkdir once || exit 3; exec python3 -m http.server 8000'
    with wrap('--nodes', '2', '--port', '8000', '--', 'sh', '-c', script):
        ctl('wait ready')
        ctl('kill n1,n2')
        request('POST', 'steps', {'restart': 'n1,n2'})
        wait_until(lambda: 'FAILED: n2 ended by itself' in Path('wrap.log').read_text())


def test_a_recorded_module_is_found_in_another_checkout():
    os.makedirs('first/.git')
    os.chdir('first')
    Path('idle.py').write_text('import time; time.sleep(600)')
    with wrap('--', 'python3', '-m', 'idle'):
        ctl('pause n1 --for 100ms --wait')
    assert 'paths: {files: ., programs: ., marker: .git' in Path('lab/replay.yaml').read_text()


def test_a_stop_that_has_to_kill_says_so():
    with wrap('--nodes', '1', '--', 'sh', '-c', 'trap "" TERM; echo deaf; sleep 600'):
        ctl('wait log deaf')
        code, response = request('POST', 'steps', {'stop': {'node': 'n1', 'within': '2s'}})
        assert code == 409 and 'kill' in response['error']['message']
        assert find_states() == ['down']
        assert request('POST', 'steps', {'restart': 'n1'})[0] == 200
        ctl('kill n1')
    # The replay waits for the stop as well, so that time is no part of the fault's length.
    assert re.search(r'for: \d+ms', read_steps()[0])


def test_changes_from_any_source_are_recorded():
    with wrap(*IDLE):
        for line in ('split n1 / n2,n3', 'heal', "cut 'n1->n2' --name one-way", 'loss n2 n3 5%',
                     'clock n2 +2s', 'heal one-way', 'faults clear', 'save >rules.json'):
            ctl(line)
        assert request('POST', 'partitions', {'links': ['n1<->n3']})[0] == 201
        ctl('apply rules.json --force')
    steps = read_steps()
    assert [step.split(':')[0] for step in steps] == ['isolate', 'cut', 'fault', 'clock', 'cut']
    assert 'n1->n2' in steps[1] and all(('for:' in step) != ('clock' in step) for step in steps)
    sever(PASS, 'validate lab/replay.yaml')


def test_a_load_gives_a_verdict_at_the_end():
    def count(kind):
        return request('GET', 'run')[1]['nodes'][0].get('requests', {}).get(kind, 0)

    Path('load.yaml').write_text(
        (EXAMPLES / 'split-brain/three.yaml').read_text().split('\nexpect:')[0]
        + '\nexpect: [no node crashes]\n')
    with wrap('load.yaml', '--load'):
        wait_until(lambda: count('served'))
        ctl('isolate n1')
        wait_until(lambda: count('refused'))
        ctl('heal')
        served = count('served')
        wait_until(lambda: count('served') > served + 3)
    assert 'verdict: pass' in Path('wrap.log').read_text()
    assert len(read_steps()) == 1


def write_load(load, command='[python3, -m, http.server, "8000"]'):
    Path('load.yaml').write_text(
        'name: load\nduration: 5s\ncluster: {network: lab, nodes: 2, ports: {client: 8000}, '
        f'ready: {{within: 3s}}, command: {command}}}\n{load}\n')


def test_a_load_that_bypasses_the_faults_cannot_pass():
    write_load('probes: {idle: {shell: "true"}}\nexpect: [no node crashes]')
    with wrap('load.yaml', '--load', status=CANNOT_RUN):
        ctl('pause n1 --for 500ms --wait')


def test_a_command_that_the_user_interrupts_has_not_failed():
    write_load('workload: {command: [sleep, "600"]}\nexpect: [command succeeds]')
    with wrap('load.yaml', '--load', status=UNKNOWN):
        ctl('pause n1 --for 100ms --wait')


def test_a_restart_policy_has_no_time_limit():
    Path('loop.yaml').write_text('cluster: {nodes: 1, command: [sh, -c, "echo up; exit 1"], '
                                 'ports: {client: 1}, restart: {when: always, within: 100ms}}\n')
    with wrap('loop.yaml') as process:
        wait_until(lambda: process.poll() is not None or ctl('logs n1').count('up') > 3)


def test_a_crash_of_the_last_node_ends_the_wrap():
    with wrap('--nodes', '1', '--', 'sh', '-c', 'kill -ABRT $$', status=FAIL) as process:
        process.wait(60)


def test_a_crash_does_not_end_the_wrap_while_a_step_has_stopped_another_node():
    script = 'while test ! -e crash; do sleep 0.02; done; exit 3'
    with wrap('--nodes', '2', '--', 'sh', '-c', script):
        ctl('stop n1')
        Path('lab/n2/data/crash').touch()
        wait_until(lambda: 'severctl restart n2' in Path('wrap.log').read_text())
        ctl('restart n1')


def test_a_server_with_only_a_udp_port_becomes_ready():
    server = ('import socket; s = socket.socket(type=socket.SOCK_DGRAM); '
              's.bind(("", 9000)); s.recv(1)')
    with wrap('--nodes', '1', '--port', '9000', '--', 'python3', '-c', server):
        ctl('wait ready')


def test_a_role_is_known_soon_after_a_long_pause():
    Path('e.yaml').write_text("""
name: two
duration: 8s
cluster:
  network: lab
  nodes: 2
  command: [sh, -c, 'echo leader >role; exec python3 -m http.server 8000']
  system: client
  client: {role: {get: 'http://{address}:8000/role'}}
timeline: [{at: 1s, pause: n1, for: 4s}]
expect: [at most one leader within 500ms after faults]""")
    sever(FAIL, 'run e.yaml')


def test_a_full_record_begins_again_with_the_active_faults():
    with wrap(*IDLE):
        os.kill(json.loads(ctl('lab status --json'))['nodes'][1]['process']['pid'], 9)
        ctl('pause n3')
        ctl('cut n1 n3 --name kept')
        while 'the record is full' not in Path('wrap.log').read_text():
            assert request('POST', 'steps', {'cut': 'n1 n2', 'name': 'brief'})[0] == 200
            assert request('DELETE', 'partitions/brief')[0] == 204
        ctl('resume n3')
        ctl('heal kept')
        assert find_states() == ['running', 'down', 'running']
        assert 'signal 9' in ctl('status')
    steps = read_steps()
    assert len(steps) < 100 and steps[0].startswith('pause') and 'kept' in steps[1]
    sever(PASS, 'validate lab/replay.yaml')
