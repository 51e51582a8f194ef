"""Tests `sever try --time`, and the refusals of --virtual."""
import json
import os
import shutil
import signal
import subprocess
from pathlib import Path
from xml.etree import ElementTree

import yaml
from harness import CANNOT_RUN, PASS, sever

REQUIRES = ['namespaces', 'curl']
CRASH = 'no node crashes'
TOKEN = 'q7Zk2-vW9x4-Lm3Tp'
# The table restarts the server only once.
SERVER = '''import http.server, os
with open('starts', 'a') as starts:
    starts.write('.')
class Handler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        if os.path.getsize('starts') > 2:
            os.abort()
http.server.HTTPServer(('127.0.0.1', 7001), Handler).serve_forever()
'''


def test_a_new_finding_is_reported_and_saved_although_its_shrinking_is_interrupted():
    os.mkdir('first')
    Path('first/server.py').write_text(SERVER)
    Path('first/Procfile').write_text('web: python3 server.py\n')
    os.environ['API_TOKEN'] = TOKEN
    command = ['sever', 'try', '--check', f'curl -H "Authorization: Bearer {TOKEN}" localhost:7001',
               '--only', 'kill', '--time', '3m', '--out', '../out', '--save', 'saved', 'Procfile']
    with subprocess.Popen(command, cwd='first', stdout=subprocess.PIPE, text=True) as process:
        assert any('a new finding in seed' in line for line in process.stdout)
        process.send_signal(signal.SIGINT)
        output = process.stdout.read()
        assert ', under random faults.' in ' '.join(output.split()) and 'last succeeded' in output
    result = json.loads(Path('out/try.json').read_text())
    kill, search = result['rows']
    assert (kill['result'], result['verdict']) == ('pass', 'fail') and CRASH in search['findings']
    assert f'/search/seed-{result["search"]["seed"]}/' in search['again']
    assert ElementTree.parse('out/junit.xml').find('*[@name="search"]/failure') is not None
    assert 'search/index.html' in Path('out/report.html').read_text()
    assert Path('out/search/index.html').exists() and not Path('first/starts').exists()
    for name in 'found', 'random':
        text = Path(f'first/saved/{name}.yaml').read_text()
        assert TOKEN not in text and os.getcwd() not in text
        test = yaml.safe_load(text)
        assert f'may fail {CRASH}' in test['expected'] and test['cluster']['allow'] == []
    shutil.move('first', 'second')
    sever(PASS, 'validate saved/found.yaml', cwd='second')


def test_what_cannot_work_in_virtual_time_is_refused_before_the_start():
    assert 'omit this option' in sever(CANNOT_RUN, 'try --virtual --allow localhost:1 -- true')
    assert 'needs --virtual' in sever(CANNOT_RUN, 'try --env HOME -- true')
    assert not Path('sever-results').exists()
