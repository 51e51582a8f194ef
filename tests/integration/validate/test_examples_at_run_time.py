"""Gives the examples that only a running program reads to that program, and checks their effect."""
import contextlib
import itertools
import json
import os
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import yaml

import kubernetes_mock
from harness import sever, wait_until
from localhost import ask, ctl, prepare, wrap

REQUIRES = ['namespaces', 'curl']
EXAMPLES = yaml.safe_load(Path(__file__).with_name('examples.yaml').read_text())['run time']
RULESET = ('rulesets', 'default', 'severctl')
STORE = '''
import http.server
values = {}
class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, body):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body)
    def do_POST(self):
        values[self.path] = self.rfile.read(int(self.headers['Content-Length']))
        self.reply(200, b'ok')
    def do_GET(self):
        self.reply(200 if self.path in values else 404, values.get(self.path, b''))
http.server.ThreadingHTTPServer(('', 7001), Handler).serve_forever()
'''


def setup_function() -> None:
    prepare()


def write_program(name: str, text: str) -> None:
    Path(name).write_text(f'#!/bin/sh\n{text}\n')
    Path(name).chmod(0o755)


def test_every_key_has_a_case() -> None:
    source = Path(__file__).read_text()
    assert not [key for key in EXAMPLES if f'EXAMPLES[{key!r}]' not in source]


def test_sever_with_runs_its_command_and_adds_a_service() -> None:
    [line], [option] = EXAMPLES['with'], EXAMPLES['inside with']
    write_program('npm', f'sever with {option} && severctl delay app db 1ms && touch "$1"')
    sever(0, *shlex.split(line)[1:], PATH=f'{Path.cwd()}:{os.environ["PATH"]}')
    assert Path('test').exists()


def test_maelstrom_starts_the_program() -> None:
    received = Path('received').resolve()
    Path('node.py').write_text(f'open("{received}", "a").write(input() + "\\n")')
    write_program('node', f'exec python3 {Path.cwd()}/node.py')
    for example in EXAMPLES['maelstrom']:
        options = shlex.split(example.replace('/path', os.getcwd()))
        sever(None, 'maelstrom', 'test', '-w', 'echo', '--node-count', '1', *options)
        assert json.loads(received.read_text().splitlines()[0])['body']['type'] == 'init'
        received.unlink()


def test_the_commands_of_a_client_pass_their_calibration() -> None:
    [options] = EXAMPLES['client']
    Path('store.py').write_text(STORE)
    command = shlex.split(f'sever wrap --localhost --load {options} -- python3 store.py')
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as process:
        output = ''.join(itertools.takewhile(lambda line: 'Ctrl-C' not in line, process.stdout))
        process.terminate()
        process.communicate()
    assert 'calibrated the client' in output, output


def test_a_role_has_a_term() -> None:
    [role] = EXAMPLES['role']
    with wrap('--role', f'echo {role}', script='python3 member.py 7001'):
        wait_until(lambda: 'follower' in ctl('status'))
    roles = json.loads(Path('../out/journal.json').read_text())['roles']
    assert '7' in [each.get('term') for each in roles]


def test_a_report_reads_the_string_in_a_history() -> None:
    [value] = EXAMPLES['history']
    with wrap(script='python3 member.py 7001'):
        pass
    call = {'process': 0, 'node': 'n1', 'f': 'append', 'key': 'k1'}
    for status, text in (0, json.loads(value)), (2, 'wrong'):
        events = [call | {'time_ns': time, 'type': kind, 'value': text}
                  for time, kind in enumerate(['invoke', 'ok'])]
        Path('../out/history.jsonl').write_text(''.join(f'{json.dumps(e)}\n' for e in events))
        output = sever(status, 'report ../out')
    assert value in output


def test_a_procfile_starts_its_server_with_the_variable() -> None:
    [line], [variable] = EXAMPLES['Procfile'], EXAMPLES['.env']
    write_program('server', 'exec python3 member.py "$2"')
    Path('Procfile').write_text(f'{line}\n')
    Path('.env').write_text(f'{variable}\n')
    with wrap('Procfile'):
        wait_until(lambda: ask(8000))
        assert ask(8000, 'os.environ["PORT"]') == '8000'


@contextlib.contextmanager
def isolated_severd() -> Iterator[None]:
    """This severd sees no other process and no container runtime, so it can adopt nothing."""
    absent = f'unix://{Path.cwd()}/absent'
    command = ['unshare', '--map-root-user', '--net', '--pid', '--mount-proc', '--kill-child',
               'severd', '--listen', f'unix:{Path.cwd()}/api', '--ready-fd', '1']
    environment = os.environ | {'DOCKER_HOST': absent, 'CONTAINER_HOST': absent}
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment) as process:
        try:
            assert process.stdout.readline()
            yield
        finally:
            process.kill()


def post(path: str, body: dict, *options: str) -> str:
    return subprocess.check_output(['curl', '-s', '--unix-socket', 'api', '-d', json.dumps(body),
                                    '-H', 'Content-Type: application/json', *options,
                                    f'http://localhost/v1/{path}'], text=True)


def test_the_api_compares_the_version_and_looks_for_the_targets() -> None:
    [version], [targets] = EXAMPLES['If-Match'], EXAMPLES['targets']
    with isolated_severd():
        assert 'ESTALE' in post('nodes', {'name': 'n1'}, '-H', f'If-Match: {version}')
        container, process = json.loads(targets)
        assert 'no running container' in post('adopted', {'targets': [container, process]})
        assert 'No such process' in post('adopted', {'targets': [process]})


def start_kubernetes() -> kubernetes_mock.Store:
    """The mock has one pod, whose host never reports."""
    store = kubernetes_mock.Store()
    store.put(('pods', 'default', 'db-0'), {
        'metadata': {'labels': {'app': 'db', 'role': 'primary'}}, 'spec': {'nodeName': 'h1'},
        'status': {'phase': 'Running', 'podIPs': [{'ip': '10.0.0.1'}]}})
    os.environ['SEVER_KUBERNETES_SOCKET'] = f'{Path.cwd()}/api'
    kubernetes_mock.start('api', store)
    return store


def test_an_adoption_names_its_group() -> None:
    [line] = EXAMPLES['severctl --kube']
    store = start_kubernetes()
    with subprocess.Popen(['severctl', '--kube', '--host-timeout', '2m', *line.split()]) as process:
        wait_until(lambda: RULESET in store.objects or process.poll() is not None)
        process.kill()  # It would wait for the pod's host.
    with store.changed:
        groups = store.objects[RULESET]['spec']['groups']
    assert groups == [{'name': 'group/primary', 'selector': 'app=db,role=primary'}]


def test_an_entry_of_a_ruleset_selects_the_pod() -> None:
    store = start_kubernetes()
    status = 'severctl --kube --host-timeout 300ms status'
    for entry in EXAMPLES['spec.pods']:
        store.put(RULESET, {'metadata': {}, 'spec': {'pods': [yaml.safe_load(entry)]}})
        wait_until(lambda: 'pod db-0: joining' in subprocess.getoutput(status))
