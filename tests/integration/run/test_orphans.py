"""Tests "minority shuts down" on lab nodes whose worker outlives the main process."""
import json
from pathlib import Path

from harness import FAIL, PASS, sever

REQUIRES = ['namespaces']
WARNING = 'a worker still held its port'
SERVER = '''
echo ok >index.html
mkfifo quit
busybox httpd -f -p 8080 &
worker=$!
while :; do busybox nc -w 1 "$1" 8080 </dev/null; sleep 0.2; done &
read line <quit
(%s) &
exit 70
'''


def run(status, version, cleanup=':', within='2s'):
    Path('server.sh').write_text(SERVER % cleanup)
    Path('e.yaml').write_text(json.dumps({
        'name': 'e', 'format': version, 'duration': '5s',
        'cluster': {'network': 'lab', 'nodes': 3, 'ports': {'http': 8080}, 'minority_exit': [70],
                    'command': 'sh {experiment_dir}/server.sh {address.n1}'},
        'probes': {'home': {'get': 'http://{address}:8080/'}},
        'timeline': [{'at': '500ms', 'isolate': 'n1'},
                     {'at': '1s', 'run': {'node': 'n1', 'command': 'sh -c "echo >{dir}/quit"'}}],
        'expect': [f'minority shuts down within {within}']}))
    return ' '.join(sever(status, 'run e.yaml').split())


def test_a_worker_that_keeps_serving_fails():
    output = run(FAIL, 11)
    assert 'n1 was still running' in output and WARNING in output


def test_a_worker_may_end_after_its_parent():
    assert WARNING not in run(PASS, 11, cleanup='sleep 0.3; kill $worker', within='30s')


def test_an_older_format_warns_of_the_worker():
    output = run(PASS, 10, within='30s')
    assert WARNING in output and "'format: 11'" in output
