"""The user's credentials reach no report or message, and generated files refer to variables."""
import base64
import json
import os
import subprocess
from pathlib import Path
from xml.etree import ElementTree

from harness import CANNOT_RUN, FAIL, PASS, sever
from localhost import ctl, prepare, screen, wrap

REQUIRES = ['namespaces', 'redis-server', 'curl', 'git']
SECRET = 'made-up-7f3a'
NEXT_SECRET = '''it's "new" $HOME; {port} \\ *'''
REDIS = ('redis-server', '--port', '7001', '--appendonly', 'yes', '--appendfsync', 'no',
         '--requirepass', SECRET)
CLI = 'redis-cli --no-auth-warning -e -p {port}'

KEY, ARGUMENT = 'k3y-of-the-api', 'an "argument" <9>'
STORE = '''
import html, http.server, os, sys
print(sys.argv, os.environ.get('DATABASE_URL'), flush=True)
data = {}
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        if self.headers['X-Api-Key'] == open('key').read() and self.command == 'POST':
            data[self.path] = body
        echo = [self.headers['X-Api-Key'], self.headers['Authorization'], html.escape(sys.argv[-1])]
        self.send_response(200 if self.path in data else 404)
        self.end_headers()
        self.wfile.write(data.get(self.path, ' '.join(map(str, echo)).encode()))
    do_POST = do_GET
    def log_message(self, *_): pass
http.server.ThreadingHTTPServer(('127.0.0.1', 8300), Handler).serve_forever()
'''


def setup_function():
    prepare()


def assert_hidden(output, *parts):
    """Searches all results but the nodes' logs, and checks the syntax of each."""
    for path in Path('../out').rglob('*'):
        if not path.is_file() or path.name == 'log':
            continue
        text = path.read_text(errors='replace')
        assert not [part for part in parts if part in text], path
        if path.suffix == '.json':
            json.loads(text)
        if path.suffix == '.xml':
            ElementTree.fromstring(text)
    assert not [part for part in parts if part in output], output


def test_pasted_credentials_become_variables_and_their_echoes_are_masked():
    Path('store.py').write_text(STORE)
    Path('key').write_text(KEY)
    Path('.env').write_text('DATABASE_URL=postgres://shop:in%2Fthe%26url7@localhost/shop\n')
    curl = f"curl -H 'X-Api-Key: {KEY}' -u me:1 localhost:8300/{{key}}"
    output = sever(FAIL, 'try', '--only', 'kill all', '--settle', '1s', '--out', '../out',
                   '--write', curl + ' -d {value}', '--read', curl, '--', 'sh', '-c',
                   f"export $(cat .env); exec python3 store.py --password '{ARGUMENT}'")
    assert_hidden(output, KEY, 'url7', 'argument&', 'argument"', 'argument\\',
                  base64.b64encode(b'me:1').decode())
    assert 'Found 1 node' in output and 'variable CHAOS_X_API_KEY' in output
    assert 'CHAOS_X_API_KEY}, but' in sever(CANNOT_RUN, 'validate ../out/kill-all.yaml',
                                            CHAOS_PASSWORD='a', CHAOS_PASSWORD_2='b')
    assert 'lost' in sever(FAIL, 'run ../out/kill-all.yaml', CHAOS_X_API_KEY=KEY,
                           CHAOS_PASSWORD='a', CHAOS_PASSWORD_2='b')


def test_a_failed_start_quotes_the_log_without_secrets():
    Path('.env').write_text(f'DB_PASSWORD=postgres\nMAIL_API_KEY={KEY}\n')
    Path('Procfile').write_text(
        'web: echo postgres://postgres:$DB_PASSWORD@db/postgres $MAIL_API_KEY; exit 3\n')
    output = sever(CANNOT_RUN, 'try --check true --out ../out Procfile')
    assert 'postgres://postgres:********@db/postgres ****' in output
    assert_hidden(output, KEY)


def test_a_replay_refers_to_a_password_from_the_command_line():
    Path('e.yaml').write_text(json.dumps({
        'name': 'e', 'duration': '200ms', 'expect': ['no node crashes'],
        'cluster': {'network': 'lab', 'nodes': 1,
                    'command': ['sh', '-c', 'echo "$1" >{dir}/word; sleep 100']}}))
    output = sever(None, 'run', 'e.yaml', '--out', '../out', '--', '--password', KEY)
    assert Path('../out/n1/data/word').read_text() == KEY + '\n'
    Path('../out/n1/data/word').unlink()
    assert_hidden(output, KEY)
    sever(None, 'run ../out/replay.yaml --out ../again', CHAOS_PASSWORD='other')
    assert Path('../again/n1/data/word').read_text() == 'other\n'


def test_a_committed_password_stays():
    Path('README').write_text(f'The password for development is {SECRET}.')
    subprocess.run('git init -q && git add README && '
                   'git -c user.name=a -c user.email=a@example.org commit -qm a',
                   shell=True, check=True)
    output = sever(PASS, 'init', '--nodes', '2', '--out', 'lab', '--port', '7001', '--', *REDIS)
    assert SECRET in Path('lab/experiment.yaml').read_text() and 'secret' not in output


def test_saved_commands_work_with_another_value_in_any_quotes():
    os.environ['DB_PASSWORD'] = SECRET
    output = sever(PASS, 'try', '--only', 'kill all', '--save', 'saved',
                   '--write', f"{CLI} -a '{SECRET}' set {{key}} {{value}}",
                   '--read', f'''sh -c '{CLI} -a "{SECRET}" get {{key}}' ''',
                   '--check', f'{CLI} -a {SECRET} ping', '--', *REDIS)
    assert output.count('reference to the variable DB_PASSWORD') == 1
    assert 'may contain secrets' not in output
    assert [SECRET in test.read_text() for test in Path('saved').iterdir()] == [False, False]
    sever(PASS, 'run saved/kill-all.yaml', DB_PASSWORD=NEXT_SECRET)
    del os.environ['DB_PASSWORD']
    assert '{env.DB_PASSWORD}, but that variable is unset' in sever(CANNOT_RUN, 'test saved')


def test_a_recorded_script_refers_to_the_password_of_the_driver():
    os.environ['SEVER_PASSWORD'] = SECRET
    with wrap('--nodes', '1', '--localhost', '--', 'sh', '-c', ' '.join(REDIS)):
        ctl('pause n1 --for 100ms --wait')
    assert 'variable SEVER_PASSWORD' in screen() and 'commit it' in screen()
    assert SECRET not in Path('../out/replay.yaml').read_text()
    sever(PASS, 'run ../out/replay.yaml', SEVER_PASSWORD=NEXT_SECRET)


def test_init_replaces_an_exported_secret_and_a_pasted_one():
    for file, options in ('chaos.yaml', ['--localhost', '--client', 'http']), \
            ('lab/experiment.yaml', ['--out', 'lab', '--port', '7001']):
        output = sever(PASS, 'init', '--nodes', '2', *options, '--', *REDIS,
                       '--masterauth', 'other', WORD=SECRET)
        assert 'variable WORD' in output and 'variable CHAOS_MASTERAUTH' in output
        assert SECRET not in Path(file).read_text()
        sever(PASS, 'validate', file, WORD=SECRET, CHAOS_MASTERAUTH='other')


def test_a_driver_finds_a_secret_in_the_command_of_its_node():
    Path('lab.yaml').write_text('''
name: login
duration: 2s
cluster:
  network: lab
  nodes: 1
  secrets: [WORD]
  command: redis-server --requirepass {env.WORD}
  once: [sh, -c, 'test {env.WORD} = "$WORD" && test {env.UNLISTED} = {env.UN""LISTED}']
  system: {from: redis}
workload: {kind: set, clients: 1, rate: 10, timeout: 5s}
timeline: [{at: 1s, pause: n1, for: 100ms}]
expect: [serves again]
''')
    sever(PASS, 'run lab.yaml', WORD=SECRET, UNLISTED='other')
