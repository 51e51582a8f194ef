"""Tests what a run takes from its surroundings: secrets, its directory, logs and commands."""
import json
import os
import shutil
import sys
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
TOKEN = 'canary/+&= "canary'
SERVER = Path(__file__).with_name('token_server.py')
WEB = {'nodes': 1, 'ports': {'client': 8080}, 'ready': {'within': '30s'},
       'command': sys.executable + ' {experiment_dir}/token_server.py {address}'}
PAUSE = {'at': '200ms', 'pause': 'n1', 'for': '100ms'}


def write(directory='.', cluster=(), **keys):
    os.makedirs(directory, exist_ok=True)
    shutil.copy(SERVER, directory)
    Path(directory, 'e.yaml').write_text(json.dumps({
        'name': 'inputs', 'duration': '1s', 'cluster': {**WEB, **dict(cluster)},
        'expect': ['no node crashes'], **keys}))


def run(status, *words, **options):
    shutil.rmtree('out', ignore_errors=True)
    return sever(status, *(words or ['run e.yaml --out out']), **options)


def request(status):
    return {'post': 'http://{address}:8080/%d?token={env.TOKEN}' % status, 'body': '{env.TOKEN}',
            'headers': {'Token': '{env.TOKEN}'}}


def assert_no_canary(output):
    files = [path for path in Path('out').rglob('*') if path.is_file()]
    assert files and 'canar' not in output
    assert not [path for path in files if b'canar' in path.read_bytes()]


def test_a_secret_reaches_the_server_but_no_result():
    write(probes={'good': request(200), 'bad': request(500)}, timeline=[PAUSE])
    for _ in 'original', 'replay':
        assert_no_canary(run(None, TOKEN=TOKEN))
        log = Path('out/n1/log').read_text()
        assert 'accepted ****' in log and 'rejected' not in log
        shutil.copy('out/replay.yaml', 'e.yaml')


def test_a_failed_command_is_quoted_without_its_secret():
    Path('token').write_text(TOKEN)
    script = 'severctl pause n1 || exit 2; echo "KeyError: $(cat token)"; echo 1 failed; exit 1'
    write(probes={'good': request(200)}, duration='10s', cluster={'network': 'lab'},
          workload={'command': ['sh', '-c', script]}, expect=['command succeeds'])
    output = run(FAIL, TOKEN=TOKEN)
    assert '(exit status 1): KeyError: ****' in Path('out/junit.xml').read_text()
    assert_no_canary(output)


def test_an_answer_before_the_load_shows_that_a_node_had_served():
    write(probes={'good': request(200)}, timeline=[{**PAUSE, 'at': '0s'}], duration='2s',
          expect=['recovers within 1s'])
    assert 'n1 served again within' in run(PASS, TOKEN=TOKEN)


def test_an_answer_before_the_load_lets_an_early_kill_test_for_crashes():
    write(probes={'good': request(200)}, timeline=[{'at': '0s', 'kill': 'n1', 'for': '100ms'}],
          audit={'each_fault': True}, expect=['no node crashes'])
    run(PASS, TOKEN=TOKEN)


def test_errors_do_not_show_a_secret():
    for read, token, message in [(request(500), TOKEN, '**** is in /500'),
                                 (request(200), TOKEN, '**** is in /200'),
                                 (request(200), TOKEN + '\n', 'contains a line break'),
                                 ({'get': 'http://{address}:{env.TOKEN}/'}, TOKEN * 9, 'not valid'),
                                 (request(200), '', 'unset, empty')]:
        write(cluster={'system': 'client', 'ready': {'within': '6s'}, 'client': {'read': read}},
              workload={'kind': 'register', 'clients': 1, 'keys': 1})
        output = run(CANNOT_RUN, TOKEN=token)
        assert message in output
        assert_no_canary(output)


def test_validate_finds_a_missing_or_misplaced_secret():
    write(probes={'p': {'get': 'http://{address}/{env.SEVER_PASSWORD}/{{env.OTHER}}'}})
    sever(PASS, 'validate', 'e.yaml', SEVER_PASSWORD='x')
    assert '{env.SEVER_PASSWORD}' in sever(CANNOT_RUN, 'validate', 'e.yaml')
    write(probes={'p': {'shell': 'echo {env.TOKEN}'}})
    assert 'write $NAME' in sever(CANNOT_RUN, 'validate', 'e.yaml')


def test_every_command_finds_the_experiment_in_any_checkout():
    def touch(name):
        return 'touch {experiment_dir}/seen/' + name

    first, second = Path("one 'a' $b"), Path('two; "c"')
    write(first / 'tests', requires=[touch('requires')], probes={'p': {'shell': touch('probe')}},
          cluster={'init': touch('init'), 'once': touch('once'), 'network': 'lab',
                   'environment': {'HERE': '{experiment_dir}'},
                   'also': {'a': ['sh', '-c', 'touch "$HERE/seen/also"; exec sleep 99']}},
          timeline=[{'at': '0s', 'run': {'node': 'n1', 'command': ['sh', '-c', touch('run')]}},
                    {'at': 'end', 'check': touch('check')}])
    for name in '.git', 'tests/seen':
        (first / name).mkdir()
    shutil.copytree(first, second)
    names = {'probe', 'init', 'once', 'also', 'run', 'check'}
    run(None, 'run', 'tests/e.yaml', '--out', 'out', cwd=first)
    assert set(os.listdir(first / 'tests/seen')) == names
    shutil.copy(first / 'out/replay.yaml', second / 'bug.yaml')
    run(None, 'test', 'bug.yaml', '--out', 'out', cwd=second)
    assert set(os.listdir(second / 'tests/seen')) == names | {'requires'}


def test_validate_looks_for_a_program_beside_the_experiment():
    write('a b', cluster={'command': '{experiment_dir}/server'})
    assert 'a b/server' in sever(CANNOT_RUN, 'validate', 'a b')
    Path('a b/server').touch(0o755)
    sever(PASS, 'validate', 'a b')


def test_a_coloured_line_in_a_flood_is_matched():
    Path('flood.sh').write_text(r"""
        flood() { yes "$(printf %0999d 0)" | head -n 40000; }
        until test -e go; do sleep .02; done
        flood; printf '\033[31mERROR\033[0m lost a write\n'; flood; touch over; exec sleep 99""")
    write(cluster={'also': {'flood': 'sh {experiment_dir}/flood.sh'}},
          probes={'p': {'shell': 'true'}},
          timeline=[{'at': '0s', 'run': {'node': 'n1', 'command': 'touch go'}},
                    {'when': {'logs': '^ERROR lost', 'within': '60s'}, 'run': 'touch triggered'},
                    {'at': 'end', 'check': {'command': 'test -e n1/data/over', 'retry': '60s'}}],
          expect=['logs never match "^ERROR lost"', 'logs never match "exceeded|31m"'])
    output = run(FAIL)
    assert b'ERROR' not in Path('out/n1/flood.log').read_bytes()
    assert '1 line matched, first n1/flood.log.matches:1: ERROR lost a write' in output
    assert 'no line matched' in output and Path('out/triggered').exists()


def test_a_history_that_will_be_too_long_is_announced():
    warning = "exceeds the checker's memory limit"
    for kind, expectation, is_limited in [('list-append', 'transactions fit serializable', True),
                                          ('register', 'no node crashes', False),
                                          ('kv', 'linearizable', True),
                                          ('register', 'linearizable', True)]:
        for duration in '60s', '3600s':
            write(cluster={'command': 'false'}, duration=duration, expect=[expectation],
                  workload={'kind': kind, 'clients': 1, 'rate': 10000})
            output = sever(PASS, 'validate', 'e.yaml')
            assert (warning in output) == (is_limited and duration == '3600s')
    for words in ['run'], ['run', '--search', '2'], ['test']:
        output = run(CANNOT_RUN, *words, 'e.yaml', '--out', 'out')
        assert warning in output.splitlines()[0] and output.count(warning) == 1


def maintain(status, script, fault_at='200ms'):
    write(probes={'p': request(200)}, duration='6s', timeline=[
        {'at': '0s', 'run': {'node': 'n1', 'command': ['sh', '-c', script]}},
        {'at': fault_at, 'kill': 'n1', 'for': '100ms'}],
        cluster={'command': ['sh', '-c', 'echo >>starts; exec ' + WEB['command']]})
    return run(status, TOKEN=TOKEN)


def test_a_command_that_a_fault_interrupts_is_no_error():
    output = maintain(None, 'sleep 3; test $(wc -l <starts) = 1')
    assert "was interrupted: after 'kill: n1" in output and 'cannot run' not in output


def test_a_command_that_fails_by_itself_is_an_error():
    assert 'FAILED' in maintain(CANNOT_RUN, 'false', fault_at='3s')
    assert 'could not find' in maintain(CANNOT_RUN, 'sleep 3; no-such-program')
    assert 'was interrupted' in maintain(CANNOT_RUN, 'sleep 3; false')
    assert Path('out/control').exists()


def test_a_namespace_limit_suggests_virtual_time():
    limit = 'ip link set lo up; echo 0 >/proc/sys/user/max_net_namespaces; exec "$@"'
    write(cluster={'network': 'lab'})
    output = run(CANNOT_RUN, before=['unshare', '-Urn', 'sh', '-c', limit, 'sh'])
    assert ('--virtual' in output) == (os.uname().machine == 'x86_64')
    write(cluster={'network': 'lab', 'nodes': 9, 'subnet': '10.9.0.0/29'})
    assert '--virtual' not in run(CANNOT_RUN)


def test_a_replay_needs_no_system_file_any_more():
    Path('systems').mkdir()
    Path('systems/files.yaml').write_text(
        'client: {add: "echo {value} >>{dir}/set", final: "touch {dir}/set; cat {dir}/set"}\n'
        'workload: {kind: set, clients: 1, rate: 20}\n')
    Path('e.yaml').write_text(
        'duration: 2s\nnemesis: {faults: [kill], interval: 100ms, quiet: 500ms}\n'
        'cluster: {network: lab, nodes: 1, command: sleep 1000, system: systems/files.yaml}\n')
    sever(PASS, 'run e.yaml --search 1 --out found')
    sever(PASS, 'run e.yaml --out first')
    Path('systems/files.yaml').unlink()
    assert 'systems/files.yaml: No such file' in sever(CANNOT_RUN, 'run e.yaml')
    assert 'no acknowledged write lost' in sever(PASS, 'run first/replay.yaml --out again')
