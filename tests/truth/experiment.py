"""Turns a cell into the experiment that a user would write."""
import json
import sys
from pathlib import Path

from resp import ROLES
from server import PORT, RESTART_STATUS
from table import (BROKEN, BUILT_IN, DEAD, EXPECTATIONS, FAULTS, ON_ONE_PROCESS, RESTARTING,
                   SCRIPTED, UNREACHABLE, WITH_KNOWN_LOG, WITH_RESTART_POLICY, WORKLOADS)

HERE = Path(__file__).resolve().parent
PYTHON = [sys.executable, '-BES']
QUIET_S, RANDOM_FAULTS_S = 1.5, 1.2
KNOWN_LOG = 'logs never match "starting"'
MISSING_MODULE = [*PYTHON, '-c', 'import no_such_module']
WITNESS = [*PYTHON, '-c', 'import signal, socket; '
           f'listener = socket.create_server(("{{address}}", {PORT + 2})); signal.pause()']


def milliseconds(seconds):
    return f'{round(seconds * 1000)}ms'


def nodes(cell):
    return ['n1'] if cell.cluster == 'single' else ['n1', 'n2', 'n3']


def rate(cell):
    if cell.behaviour == 'sparse-load':
        return 1
    if cell.workload == 'probes':
        return 20 * len(nodes(cell))
    return 40 if cell.cluster == 'single' else 60


def faults_end_s(cell):
    fault = FAULTS[cell.fault]
    return max((at + length for at, length, _ in fault.steps),
               default=RANDOM_FAULTS_S if fault.random else 0.8)


def duration_s(cell):
    # A lower rate takes more requests to prove than a total outage does.
    return faults_end_s(cell) + QUIET_S * (3 if cell.behaviour == 'errors-mostly' else 1)


def port(mistake):
    return PORT + 1 if mistake == 'wrong-port' else PORT


def request(client, path, mistake):
    if mistake == 'wrong-key' and path.startswith(('read', 'final')):
        path = path.replace('{key}', 'other{key}') if '{key}' in path else f'{path}/other'
    if client == 'shell':
        program = 'no-such-program' if mistake == 'missing-program' else f'"{HERE}/get.sh"'
        return f'{program} {{address}} {port(mistake)} {path}'
    separator = '::' if mistake == 'invalid-url' else ':'
    host = '127.0.0.1' if client == 'on-node' else '{address}'
    return {'get': f'http://{host}{separator}{port(mistake)}/{path}'}


def placement(cell):
    return {'on_node': True} if cell.client == 'on-node' else {}


def program(cell, role, *arguments):
    interpreter = ['no-such-program'] if cell.behaviour == 'missing-program' else PYTHON
    return [*interpreter, f'{HERE}/client.py', role, *map(str, [port(cell.behaviour), *arguments])]


def calibrated_client(cell):
    paths = WORKLOADS[cell.workload].requests.split()
    if cell.expectation == 'deletes-last':
        paths.append('remove/{key}')
    return {'calibrate': True} | {path.split('/')[0]: request('shell', path, None)
                                  for path in paths}


def client(cell):
    if EXPECTATIONS[cell.expectation].subject == 'surplus':
        return calibrated_client(cell)
    queries = ['ready', 'role'] if cell.cluster == 'leader' else ['ready']
    paths = WORKLOADS[cell.workload].requests.split()
    if cell.client == 'program':
        return {'command': program(cell, 'program', '{address}'), 'shared': True,
                'answers': queries + [path for path in paths if path in ('setup', 'final')]}
    return ({path: request('http', path, None) for path in queries}
            | {path.split('/')[0]: request(cell.client, path, cell.behaviour) for path in paths}
            | {'refused': '^HTTP 503|Connection refused', 'mismatch': '^HTTP 409'}
            | placement(cell))


def load(cell):
    # With a long timeout, every response that the server has sent counts, even on a busy machine.
    timeout = '500ms' if cell.behaviour.startswith('hangs') else '20s'
    if cell.fault == 'very-long-partition':
        timeout = '2s'
    if cell.behaviour == 'tests-exit-early':
        return {'workload': {'command': MISSING_MODULE}, 'duration': '2m'}
    if cell.workload == 'command':
        busy_s = 0 if cell.behaviour == 'tests-go-idle' else duration_s(cell)
        times = busy_s, duration_s(cell) - busy_s
        # A nemesis goes on until the quiet time before this limit.
        return {'workload': {'command': program(cell, 'tests', '{address.n1}', '{dir}', *times)},
                'duration': milliseconds(duration_s(cell) + 60)}
    if cell.workload == 'probes':
        probe = request(cell.client, 'echo/1', cell.behaviour)
        probe = {'shell': probe} if cell.client == 'shell' else probe
        return {'probes': {'echo': probe | {'every': '50ms', 'timeout': timeout} | placement(cell)}}
    options = WORKLOADS[cell.workload].options
    if (cell.behaviour, cell.workload) == ('loses-all', 'register'):
        options = {'mix': {'read': 5, 'write': 95}}  # A write is then likely to hide the loss.
    if cell.behaviour in ('lone-locker', 'minority-without-client'):
        options = options | {'clients': 1 if cell.behaviour == 'lone-locker' else 2}
    return {'workload': {'kind': cell.workload, 'clients': len(nodes(cell)), 'rate': rate(cell),
                         'timeout': timeout} | options}


def faults(cell):
    fault = FAULTS[cell.fault]
    if cell.behaviour == 'slow-start':
        return {'nemesis': {'faults': fault.random}}
    if fault.random:
        quiet_s = QUIET_S + (60 if cell.workload == 'command' else 0)
        return {'nemesis': {'faults': fault.random, 'interval': '150ms',
                            'quiet': milliseconds(quiet_s)}}
    offset_s = 60 if cell.behaviour == 'tests-exit-early' else fault.startup_s
    early = [(-0.2, 0.1, {'kill': 'all'})] if fault.startup_s else []
    steps = [{'at': milliseconds(offset_s + at)} | action
             | ({'for': milliseconds(length)} if length else {})
             for at, length, action in [*early, *fault.steps]]
    if cell.behaviour == 'minority-without-client':
        steps[0]['isolate'] = 'n3'
    return {'timeline': steps}


def add_check(cell, timeline):
    if cell.behaviour == 'check-too-early':
        return [{'at': '100ms', 'check': {'node': 'n1', 'command': ['true']}}, *timeline]
    command = (MISSING_MODULE if cell.behaviour == 'check-always-fails'
               else program(cell, 'check', '{address}', '{history}'))
    return [*timeline, {'at': 'end', 'check': {'node': 'n1', 'command': command}}]


def expectations(cell):
    sentence = EXPECTATIONS[cell.expectation].sentence
    keys = {'expect': [sentence]} if sentence else {}
    if cell.way in WITH_KNOWN_LOG:
        keys['expect'].append(KNOWN_LOG)
    expected = {'expected-fail': 'fail', 'named-fail': f'fail {sentence}',
                'list-fail': [f'fail {sentence}'], 'named-log': f'fail {KNOWN_LOG}',
                'list-log': [f'fail {KNOWN_LOG}']}
    return keys | ({'expected': expected[cell.way]} if cell.way in expected else {})


def processes(cell, server):
    """Returns the keys of the cluster that say what runs on its nodes."""
    if cell.behaviour == 'exits-once':
        server = [f'{HERE}/launch.sh', '{name}', '{dir}', *server]
    keys = {'nodes': nodes(cell), 'command': server}
    if cell.fault in ON_ONE_PROCESS:
        keys |= {'command': ['sleep', 'infinity'], 'also': {'server': server}}
    if cell.cluster == 'witness':
        keys |= {'nodes': [*nodes(cell), 'witness'], 'without_clients': {'witness': 'voting'},
                 'overrides': {'witness': {'command': WITNESS}}}
    if cell.behaviour in WITH_RESTART_POLICY:
        keys['restart'] = {'when': RESTART_STATUS, 'within': '3s'}
    return keys


def is_timed(cell):
    """Says whether a defect begins by itself, and therefore also in a run without faults."""
    return cell.fault not in RESTARTING or cell.fault not in SCRIPTED


def find_records(directory):
    """Returns the place of the records. A search discards changes to the project and to /tmp."""
    return Path('/dev/shm', f'{directory.name}-records')


def server_command(cell, directory, port=PORT):
    """Writes the server's settings, and returns the beginning of its command."""
    find_records(directory).mkdir()
    (directory / 'settings.json').write_text(json.dumps({
        # A guest writes back only its run directory.
        'records': None if cell.way == 'virtual' else str(find_records(directory)),
        'kind': cell.workload, 'behaviour': cell.behaviour, 'has_defect': cell.behaviour in BROKEN,
        'client': cell.client, 'port': port, 'timed': is_timed(cell),
        'second_seed_only': cell.way.startswith('mixed')}))
    place = '{experiment_dir}' if cell.way == 'virtual' else directory
    return [*PYTHON, f'{HERE}/server.py', f'{place}/settings.json']


def with_arguments(cell, service, run_directory):
    """Returns the arguments of `sever with`. Its command connects to the service's local port."""
    fault = ['--nemesis', 'random', '--seed', '1'] if FAULTS[cell.fault].random else ['--delay=5ms']
    return ['--network', cell.way.removeprefix('with-'), '--port', f'db={service}', *fault, '--',
            *PYTHON, f'{HERE}/client.py', 'skip' if cell.behaviour == 'tests-skip' else 'tests',
            '{port.db}', '127.0.0.1', str(run_directory), str(duration_s(cell)), '0']


def write(cell, directory):
    """Writes experiment.yaml and the server's settings."""
    # A time limit is short only where Sever would wait in vain.
    never_ready = cell.behaviour in UNREACHABLE and WORKLOADS[cell.workload].requests
    ready_s = 4 if never_ready else 8 if cell.behaviour == 'never-starts-again' else 30
    server = [*server_command(cell, directory), '{name}', '{address}', '{dir}', '{peers}']
    cluster = {'network': 'lab', 'ports': {'client': PORT}, 'peers': '{address}',
               'ready': {'within': f'{ready_s}s'}} | processes(cell, server)
    audit = {'within': '2s' if cell.behaviour in (*DEAD, *UNREACHABLE, 'two-masters') else '20s',
             'catch_up': '500ms' if cell.behaviour in (*BROKEN, 'wrong-key') else '10s'}
    if cell.expectation == 'agreement':  # Nothing else may fail for a replica's gap.
        audit = {'within': '60s'}
    elif cell.cluster != 'undeclared' and cell.client not in BUILT_IN:
        audit['replicated'] = True
    if EXPECTATIONS[cell.expectation].subject in ('settling', 'surplus'):
        audit['settle'] = '1s' if cell.behaviour in BROKEN else '10s'
    if cell.expectation == 'restored':
        audit['invariant'] = f'{request("shell", "read", None)} | grep "[1-9]"'
    if cell.client in BUILT_IN:
        cluster |= {'system': cell.client, 'leader': f'role:{ROLES[cell.client]["leader"]}'}
    elif WORKLOADS[cell.workload].requests:
        cluster |= {'system': 'client', 'client': client(cell)}
    experiment = {'name': 'cell', 'duration': milliseconds(duration_s(cell)), 'cluster': cluster,
                  'audit': audit} | load(cell) | faults(cell) | expectations(cell)
    if startup_s := FAULTS[cell.fault].startup_s:
        experiment |= {'startup': milliseconds(startup_s),
                       'duration': milliseconds(startup_s + duration_s(cell))}
    if cell.behaviour == 'slow-start':  # Sever has to choose all times by itself.
        del experiment['duration'], experiment['audit']
    if cell.expectation == 'checks':
        experiment['timeline'] = add_check(cell, experiment.get('timeline', []))
    (directory / 'experiment.yaml').write_text(json.dumps(experiment, indent=2))
