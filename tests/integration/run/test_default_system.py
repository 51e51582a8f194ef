"""An experiment without a `system` is one for raftkv, and must notice any other program."""
import shutil
from pathlib import Path

from harness import CANNOT_RUN, PASS, sever
from localhost import prepare

REQUIRES = ['namespaces', 'redis-server']
QUIET = 'workload: {kind: counter, clients: 1}\nexpect: [no node crashes]'


def setup_function():
    prepare()


def run(status, script, rest='nemesis: random'):
    Path('start.sh').write_text(script)
    Path('test.yaml').write_text(f'''
name: default
duration: {1 if status == PASS else 10}s
cluster: {{network: localhost, launcher: sh start.sh, nodes: {{n1: 7001}}}}
{rest}
''')
    return ' '.join(sever(status, 'run', 'test.yaml').split())


def test_a_server_of_another_protocol_gets_advice():
    output = run(CANNOT_RUN, 'python3 member.py 7001')
    assert "add 'probes'" in output and 'PING' not in output


def test_raftkv_may_have_another_name():
    shutil.copy(shutil.which('raftkv'), 'mine')
    run(PASS, './mine --id n1 -p 7001 --peer-port 8001 --peers n1=127.0.0.1:8001 --data d', QUIET)


def test_redis_is_not_taken_for_raftkv():
    assert "write 'system: redis'" in run(CANNOT_RUN, 'redis-server --port 7001', QUIET)
