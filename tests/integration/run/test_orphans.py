"""Tests "minority shuts down" on lab nodes whose worker outlives the main process."""
import json
from pathlib import Path

from harness import FAIL, PASS, UNKNOWN, sever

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


def run(status, cleanup=':', within='1s', steps=()):
    Path('server.sh').write_text(SERVER % cleanup)
    Path('e.yaml').write_text(json.dumps({
        'name': 'e', 'duration': '6s',
        'cluster': {'network': 'lab', 'nodes': 3, 'ports': {'http': 8080}, 'minority_exit': [70],
                    'command': 'sh {experiment_dir}/server.sh {address.n1}'},
        'probes': {'home': {'get': 'http://{address}:8080/'}},
        'timeline': [{'at': '500ms', 'isolate': 'n1'},
                     {'at': '1s', 'run': {'node': 'n1', 'command': 'sh -c "echo >{dir}/quit"'}},
                     *steps],
        'expect': [f'minority shuts down within {within}']}))
    return ' '.join(sever(status, 'run e.yaml').split())


def test_a_worker_that_keeps_serving_fails():
    output = run(FAIL)
    assert 'n1 was still running' in output and WARNING in output


def test_a_worker_may_end_after_its_parent():
    assert WARNING not in run(PASS, cleanup='sleep 0.3; kill $worker', within='30s')


def test_a_restart_frees_the_port_of_a_worker():
    run(UNKNOWN, within='30s', steps=[{'at': '4s', 'restart': 'n1'}])
    logs = [log.read_text() for log in Path().rglob('*.log')]
    assert logs and not any('in use' in log for log in logs)
