"""Tests clusters whose nodes differ: start order, jobs, names, health checks and services."""
import json
import os
import shutil
import subprocess
from pathlib import Path

import oci
from harness import sever

REQUIRES = ['namespaces', 'redis-server', 'redis-cli', 'busybox', 'skopeo', 'umoci']
REDIS = 'redis-server --protected-mode no'
IDLE = 'sleep 1000'
KILL = [{'at': '300ms', 'kill': 'db', 'for': '200ms'}]


def shell(script):
    return ['sh', '-c', script]


def write(nodes, cluster=None, **keys):
    cluster = {'network': 'lab', 'nodes': list(nodes), 'overrides': nodes,
               'ready': {'within': '60s'}, **(cluster or {})}
    Path('stack.yaml').write_text(json.dumps(
        {'name': 'stack', 'duration': '1s', 'cluster': cluster, 'expect': ['serves again'],
         **keys}))


def output_of(*words):
    return ' '.join(sever(None, *words).split())


def run(nodes, cluster=None, **keys):
    write(nodes, cluster, **keys)
    shutil.rmtree('out', ignore_errors=True)
    return output_of('run', 'stack.yaml', '--out', 'out')


def database(**keys):
    return {'command': REDIS, 'health': 'redis-cli ping', **keys}


def ordered_stack():
    """Each entry fails if it starts too early. The job also fails on its first attempt."""
    return {
        'app': {'command': shell('redis-cli -h db get schema | grep own-all && exec ' + IDLE),
                'health': 'grep own-all ../log', 'after': {'migrate': 'completed'}},
        'migrate': {'command': shell('mkdir tried && exit 9; redis-cli -h db set schema $A-$B'),
                    'environment': {'A': 'own'}, 'restart': 9, 'after': ['db']},
        'db': database(command=shell('sleep .3; exec ' + REDIS)),
    }, {'environment': {'A': 'all', 'B': 'all'}}


def test_the_order_is_kept_and_a_finished_job_is_no_node():
    output = run(*ordered_stack(), timeline=[{'at': '300ms', 'pause': 'all', 'for': '200ms'}])
    journal = json.loads(Path('out/journal.json').read_text())
    assert journal['exits'] == [] and 'pause app,db:' in output
    assert 'migrate exited and was restarted 1 time' in output and 'probe health' in output
    assert 'verdict: pass' in output or 'verdict: unknown' in output  # The machine may be busy.


def test_wrap_keeps_the_order_and_tolerates_an_undeclared_job():
    nodes, cluster = ordered_stack()
    write({**nodes, 'seed': {'command': 'true'}, 'last': {'command': IDLE, 'after': 'app'}},
          cluster)
    with subprocess.Popen(['sever', 'wrap', 'stack.yaml', '--out', 'out', '--json'],
                          stdout=subprocess.PIPE) as wrap:
        started = wrap.stdout.readline()
        wrap.terminate()
    assert started and 'own-all' in Path('out/app/log').read_text()


def test_a_job_that_fails_or_hangs_prevents_the_run():
    for command, within, message in [('false', '60s', 'the job setup failed'),
                                     (IDLE, '300ms', 'the job setup did not finish in time')]:
        output = run({'db': database(), 'setup': {'command': command}},
                     {'jobs': ['setup'], 'ready': {'within': within}})
        assert message in output and 'verdict: cannot run' in output


def test_a_clean_exit_is_a_crash_only_if_a_fault_causes_it():
    for script, health, verdict in [
            ('until test -e go; do sleep .1; done', 'true', 'cannot run'),
            ('redis-cli -h db blpop nothing 0; true', 'redis-cli -h db client list | grep blpop',
             'fail')]:
        app = {'command': shell(script), 'health': shell(health), 'after': 'db'}
        go = {'at': '1s', 'check': {'node': 'app', 'command': 'touch go'}}
        output = run({'db': database(), 'app': app}, timeline=[*KILL, go], duration='4s',
                     expect=['no node crashes'])
        assert 'verdict: ' + verdict in output


def test_the_end_of_the_run_crashes_no_dependent_service():
    app = {'command': 'redis-cli -h db blpop nothing 0', 'health': 'true', 'after': 'db'}
    output = run({'db': database(), **{name: app for name in 'abc'}}, expect=['no node crashes'])
    assert 'PASS no node crashes' in output


def test_nothing_starts_after_an_unhealthy_node():
    output = run({'db': database(health='false'), 'app': {'command': IDLE, 'after': 'db'}},
                 {'ready': {'within': '300ms'}})
    assert 'db is not healthy' in output and not Path('out/app/log').exists()


def test_the_startup_goes_on_without_optional_dependencies():
    output = run({'db': database(health=shell('redis-cli get k | grep v'), optional='100ms'),
                  'broken': {'command': 'false', 'optional': '1m'},
                  'job': {'command': 'redis-cli -h db set k v', 'restart': 'on-failure',
                          'after': ['db', 'broken']}},
                 {'jobs': ['broken', 'job']}, duration='100ms')
    assert all(each in output for each in ['ready after', 'without db', 'without broken'])


def test_restarts_end_after_the_last_attempt():
    policy = {'when': 'on-failure', 'attempts': 2, 'delay': '10ms'}
    app = {'command': shell('echo began; until test -e go; do sleep .05; done; false'),
           'health': 'true', 'restart': policy}
    output = run({'db': database(), 'app': app}, expect=['no node crashes'], audit={'within': '1s'},
                 timeline=[{'at': '0s', 'check': {'node': 'app', 'command': 'touch go'}}])
    assert 'FAIL no node crashes' in output and Path('out/app/log').read_text().count('began') == 3
    app.update(command='false', health='false')
    assert 'before it was ready, app' in run({'app': app})


def test_the_health_check_of_an_image_is_a_probe_with_its_own_timeout():
    os.environ.update(SEVER_IMAGE_CACHE=os.path.abspath('cache'), SEVER_IMAGE_TOOL='skopeo')
    check = {'Test': ['CMD-SHELL', 'test ! -e /slow || sleep 3'], 'Timeout': 500 * 10**6}
    image = oci.write('images', 'idle', oci.small(), Cmd=IDLE.split(), Healthcheck=check)
    output = run({'a': {'image': image}}, audit={'within': '1s'},
                 timeline=[{'at': '500ms', 'run': {'node': 'a', 'command': 'touch /slow'}}])
    assert 'probe health' in output and 'timed out' in output and 'verdict: pass' not in output


def test_an_image_loses_unset_variables_and_keeps_its_own_hosts():
    os.environ.update(SEVER_IMAGE_CACHE=os.path.abspath('cache'), SEVER_IMAGE_TOOL='skopeo')
    name = oci.write('images', 'idle', oci.small(), Cmd=IDLE.split(), Env=['A=1', 'AB=2'])
    image = {'name': name, 'unset': ['A'], 'hosts': {'fixed': '10.77.0.1'}}
    script = 'until grep "1#" /etc/hosts; do sleep .05; done; echo "<$A,$AB>"; cat /etc/hosts'
    run({'a': {}, 'b': {}}, {'image': image, 'health': 'true'}, duration='60s',
        workload={'service': 'b', 'command': shell(script)}, expect=['command succeeds'],
        timeline=[{'at': '0s', 'kill': 'a'}])
    log = Path('out/command.log').read_text()
    assert '<,2>' in log and '10.77.0.1\tfixed' in log, log


def test_a_health_check_counts_only_once_a_port_is_open():
    db = {'command': shell('sleep .5; exec ' + REDIS), 'health': 'true', 'ports': {'redis': 6379}}
    job = {'command': 'redis-cli -h db ping', 'after': 'db'}
    assert 'ready after' in run({'db': db, 'job': job}, {'jobs': ['job']}, duration='100ms')


def test_an_application_beside_a_system_must_become_healthy_again():
    app = {'command': shell('redis-cli -h db blpop nothing 0; exec ' + IDLE),
           'health': shell('redis-cli -h db client list | grep blpop'), 'after': 'db'}
    output = run({'db': database(), 'app': app},
                 {'system': 'redis', 'ports': {'client': 6379},
                  'without_clients': {'app': 'non-voting'}},
                 workload={'kind': 'set', 'clients': 1, 'rate': 20}, timeline=KILL,
                 audit={'within': '3s'})
    assert 'verdict: fail' in output and 'app had responded before the faults' in output


def test_without_health_checks_a_port_must_open_again():
    db = {'command': shell(f'mkdir once && exec {REDIS}; exec {IDLE}'), 'ports': {}}
    output = run({'db': db, 'other': {'command': REDIS, 'ports': {'redis': 6379}, 'after': 'db'}},
                 timeline=KILL, audit={'within': '1s'})
    assert 'verdict: fail' in output and 'had responded before the faults' in output
    assert 'nothing checked db, other' in output


def test_names_and_fixed_addresses():
    check = ('getent hosts db.example a; redis-cli -h pool ping; grep -w pool /etc/hosts')
    run({'a': database(aliases=['pool']),
         'db': database(aliases=['pool'], hostname='db.example', address='10.77.0.1',
                        init='uname -n')},
        workload={'command': shell(check)}, duration='60s', expect=['command succeeds'])
    log = Path('out/command.log').read_text()
    assert 'PONG' in log and '10.77.0.2 a pool' in log and '10.77.0.1 db.example db pool' in log
    assert Path('out/db/init.log').read_text() == 'db.example\n'


def test_the_status_of_a_service_is_the_verdict():
    suite = 'redis-cli -h $HOST ping && ! timeout 1 redis-cli -h other ping'
    nodes = {'db': database(environment={'HOST': 'db'}), 'other': database()}
    keys = {'duration': '60s', 'expect': ['command succeeds']}
    assert 'verdict: pass' in run(nodes, workload={'service': 'db', 'command': shell(suite)},
                                  timeline=[{'at': '0s', 'isolate': 'other'}], **keys)
    assert 'verdict: fail' in run({**nodes, 'tests': {'command': 'redis-cli -h db ping'}},
                                  workload={'service': 'tests'},
                                  timeline=[{'at': '0s', 'kill': 'db'}], **keys)


def test_sentinels_may_have_their_own_nodes():
    Path('sentinel.conf').write_text('sentinel resolve-hostnames yes\n'
                                     'sentinel announce-hostnames yes\n'
                                     'sentinel monitor main primary 6379 1\n')
    sentinel = {'command': 'redis-server {dir}/sentinel.conf --sentinel --protected-mode no',
                'files': ['sentinel.conf'], 'after': 'db'}
    output = run({'db': database(aliases=['primary']), 's1': sentinel},
                 {'system': 'redis', 'ports': {'client': 6379, 'sentinel': 26379},
                  'leader': 'role:master', 'without_clients': {'s1': 'voting'}},
                 workload={'kind': 'set', 'clients': 1, 'sentinel': 'sentinel'},
                 expect=['no acknowledged write lost'])
    assert 'elements read on db' in output  # The Sentinel has to name the master for that.


def test_an_image_has_its_health_check_and_a_name_server():
    os.environ.update(SEVER_IMAGE_CACHE=os.path.abspath('cache'), SEVER_IMAGE_TOOL='skopeo')
    image = oci.write(Path('images').absolute(), 'idle', oci.small(), Cmd=IDLE.split(),
                      Healthcheck={'Test': ['CMD-SHELL', 'echo ${HOSTNAME}']})
    lookup = 'busybox nslookup -type=a Pool && ! busybox nslookup nowhere'
    gone = ('known() { busybox nslookup -type=a $1; }; listed() { grep "[0-9] $1" /etc/hosts; }; '
            'until ! known a && ! listed first && known b && listed b; do sleep .1; done; echo ok')
    run({'a': {'aliases': ['pool'], 'hostname': 'first'}, 'b': {'aliases': ['pool'], 'after': 'a'},
         'job': {'command': shell(lookup)}}, {'image': image, 'jobs': ['job']}, duration='60s',
        workload={'service': 'a', 'command': shell(gone)}, expect=['command succeeds'],
        timeline=[{'at': '0s', 'kill': 'b', 'for': '200ms'}, {'at': '400ms', 'kill': 'a'}])
    assert Path('out/command.log').read_text().endswith('ok\n')
    log = Path('out/job/log').read_text()
    assert all(each in log for each in ['127.0.0.11', '10.77.0.1', '10.77.0.2', 'NXDOMAIN']), log
    assert Path('out/a/health.log').read_text().startswith('first\n')


def test_the_names_in_an_image_follow_a_new_address():
    os.environ.update(SEVER_IMAGE_CACHE=os.path.abspath('cache'), SEVER_IMAGE_TOOL='skopeo')
    image = oci.write(Path('images').absolute(), 'idle', oci.small(), Cmd=IDLE.split())
    moved = ('until busybox nslookup -type=a b | grep 10.77.0.129 && grep "129 b" /etc/hosts; '
             'do sleep .1; done; grep "[.:]2.b" /etc/hosts || echo ok')
    run({'a': {'health': 'true'}, 'b': {'health': 'true'}}, {'image': image}, duration='60s',
        workload={'service': 'a', 'command': shell(moved)}, expect=['command succeeds'],
        timeline=[{'at': '0s', 'restart': 'b --new-address'}])
    assert Path('out/command.log').read_text().endswith('ok\n')


def test_mistakes_are_refused():
    for a, b, keys, message in [
            ({'after': 'b'}, {'after': 'a'}, {}, 'cycle: b waits for a, which waits for b'),
            ({'after': 'c'}, {}, {}, "unknown node 'c'"),
            ({'after': {'b': 'done'}}, {}, {}, "unknown condition 'done'"),
            ({'after': {'b': 'completed'}}, {}, {'timeline': [{'at': '0s', 'kill': 'b'}]}, "'b'"),
            ({'after': {'b': 'completed'}}, {'init': 'true'}, {}, 'b is a job'),
            ({'after': {'b': 'completed'}}, {}, {'workload': {'service': 'a'}}, 'only jobs'),
            ({'after': 'b'}, {}, {'workload': {'service': 'b'}}, 'b is the workload'),
            ({'ports': {'p': 1}}, {'ports': {'p': 2}}, {}, "'p' is port 1 elsewhere"),
            ({'aliases': ['two words']}, {}, {}, 'not a valid host name'),
            ({'address': '10.77.0.9'}, {'address': '10.77.0.9'}, {}, 'a already has this')]:
        write({'a': database(**a), 'b': database(**b)}, **keys)
        assert message in output_of('validate', 'stack.yaml')
    assert "in the lab's subnet" in run({'db': database(address='10.78.0.1')})
