"""Tests nodes without clients, clients on their node, and steps that signal one process."""
import json
import os
import pathlib
import subprocess
import tempfile

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN

REQUIRES = ['namespaces', 'redis-server']
REDIS = ('redis-server --dir {dir} --protected-mode no --repl-diskless-sync-delay 0 '
         '--appendonly yes --appendfsync no')
SET = {'kind': 'set', 'clients': 2, 'rate': 20, 'mix': {'add': 1, 'read': 1}}


class Run:
    """Starts an experiment. Runs mostly wait, so a case starts all of them before it checks one."""

    def __init__(self, cluster, timeline, expect, command='run', **more):
        self.directory = pathlib.Path(tempfile.mkdtemp(dir=os.getcwd()))
        cluster = {'network': 'lab', 'ready': {'within': '20s'}, **cluster}
        experiment = {'name': 'nodes', 'duration': '5s', 'cluster': cluster, 'timeline': timeline,
                      'expect': expect, **more}
        (self.directory / 'e.yaml').write_text(json.dumps(experiment))
        self.process = subprocess.Popen(
            ['sever', command, 'e.yaml', '--out', 'run'], cwd=self.directory, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def ends(self, status, *parts):
        output = self.process.communicate()[0]
        assert self.process.returncode == status, output
        for part in parts:
            assert part in ' '.join(output.split()), f'{part!r} is missing from:\n{output}'
        return self

    def read(self, name):
        return (self.directory / 'run' / name).read_text()

    def history(self):
        return [json.loads(line) for line in self.read('history.jsonl').splitlines()]


def pair(vote, **more):
    """The witness comes first, and claims to be a second master without any data."""
    return {'system': 'redis', 'nodes': ['w', 'a', 'b'], 'without_clients': {'w': vote},
            'command': REDIS, 'ports': {'client': 6379}, 'leader': 'role:master',
            'overrides': {'b': {'command': REDIS + ' --replicaof {address.a} 6379'}}, **more}


def test_a_witness_votes_as_declared_and_need_not_serve():
    split = [{'at': '1s', 'split': 'leader,w / follower', 'for': '2s'}]
    majority = 'availability of majority at least 50%'
    voting = Run(pair('voting'), split + [{'at': '3s', 'restart': 'w'}],
                 [majority, 'no acknowledged write lost', 'recovers within 10s'], workload=SET)
    non_voting = Run(pair('non-voting'), split, [majority], workload=SET)
    cut_off = Run(pair('voting'), [{'at': '1s', 'split': 'w / a / b', 'for': '2s'}],
                  ['no acknowledged write lost'], workload=SET)
    voting.ends(PASS, 'split w,a / b')
    assert {operation['node'] for operation in voting.history()} == {'a', 'b'}
    non_voting.ends(UNKNOWN, '0 such operations were sent on that side')
    cut_off.ends(PASS)


def test_a_witness_that_is_down_does_not_hide_lost_data():
    flush = {'node': 'a', 'command': 'redis-cli flushall'}
    Run(pair('voting'), [{'at': '1s', 'kill': 'w'}, {'at': '2s', 'run': flush}],
        ['no acknowledged write lost'], workload=SET, duration='3s',
        audit={'within': '1s'}).ends(FAIL)


def test_mistakes_about_nodes_without_clients_are_refused():
    def refused(cluster, message, **more):
        Run(cluster, [{'at': '1s', 'kill': 'w'}], ['serves again'],
            **{'workload': SET, **more}).ends(CANNOT_RUN, message)

    refused(pair('maybe'), 'non-voting')
    refused(pair('', without_clients=['w']), 'whether each node votes')
    refused(pair('', without_clients={'x': 'voting'}), "unknown node 'x'")
    refused(pair('', without_clients=dict.fromkeys('wab', 'voting')), 'no node is left')
    refused(pair('voting'), 'final read', workload={**SET, 'final': 'w'})
    refused(pair('voting'), 'on_node', probes={'p': {'shell': 'true', 'nodes': 'w'}})
    refused(pair('voting', system='raftkv'), 'every simulated node', command='sim')


def test_clients_probes_and_clocks_work_with_only_a_unix_socket():
    cli = 'redis-cli -s /run/db.sock '
    cluster = {'system': 'client', 'nodes': 1, 'private': ['/run'],
               'command': REDIS + ' --port 0 --unixsocket /run/db.sock',
               'client': {'on_node': True, 'ready': cli + 'ping', 'add': cli + 'sadd s {value}',
                          'read': cli + 'smembers s', 'refused': 'LOADING'}}
    timeline = [{'at': '1s', 'clock': {'node': 'n1', 'offset': '+1h'}, 'for': '1s'},
                {'at': '2s', 'kill': 'n1', 'for': '1s'}]
    expect = ['recovers within 10s']
    clients = Run(cluster, timeline, expect + ['no acknowledged write lost'], workload=SET)
    probes = Run(cluster, timeline, expect, probes={'p': {'shell': cli + 'ping', 'on_node': True}})
    Run(cluster, timeline, expect,
        workload={**SET, 'failover': True}).ends(CANNOT_RUN, 'stays with its node')
    clients.ends(PASS, 'is shifted')
    assert 'Could not connect' in probes.ends(PASS).read('history.jsonl')


def test_a_probe_that_hangs_is_counted_as_timed_out():
    cluster = {'nodes': 1, 'command': REDIS, 'ports': {'client': 6379}}
    probe = {'shell': 'redis-cli -h {address} ping', 'timeout': '1s'}
    Run(cluster, [{'at': '1s', 'pause': 'n1', 'for': '3s'}], ['serves again'],
        probes={'p': probe}).ends(PASS, ' 0 refused', 'timed out without effect')


def test_a_wildcard_address_on_routes_is_explained():
    cluster = {'network': 'routes', 'system': 'redis', 'nodes': 1, 'ports': {'client': 16391},
               'command': 'redis-server --dir {dir} --port {port.client}'}
    Run(cluster, [{'at': '1s', 'kill': 'n1'}], ['serves again'],
        workload=SET).ends(CANNOT_RUN, 'network: lab', '{address}')


def on_process(script, *steps, expect='recovers within 10s', **more):
    """Each step is an action, a process and other keys. They are one second apart."""
    cluster = {'system': 'redis', 'nodes': 1, 'ports': {'client': 6379},
               'command': ['sh', '-c', script], 'also': {'agent': 'sleep 600'}}
    timeline = [{'at': f'{at}s', action: {'node': 'n1', 'process': process} if process else 'n1',
                 **keys} for at, (action, process, keys) in enumerate(steps, 1)]
    return Run(cluster, timeline, [expect, 'no node crashes'],
               workload={**SET, 'timeout': '500ms'}, **more)


def test_one_process_is_killed_or_paused_while_the_others_run():
    server, briefly = 'exec ' + REDIS, {'for': '1s'}
    serves = 'availability during faults at least 50%'
    agent = on_process(server, ('pause', 'agent', briefly), ('kill', 'agent', {}),
                       ('restart', 'agent', {}), ('kill', 'sleep', {}), expect=serves)
    paused = on_process(server, ('pause', 'redis-server', {'for': '3s'}),
                        expect='availability during faults at most 30%')
    killed = on_process(server, ('kill', 'redis-server', briefly))
    mixed = on_process(server, ('kill', 'agent', {}), ('pause', None, briefly),
                       ('stop', None, {'for': '100ms'}))
    unknown = on_process(server, ('kill', 'mysqld', {}))
    running = on_process(server, ('resume', 'agent', {}))
    assert agent.ends(PASS, 'kill n1 (process agent)').read('n1/log').count('Ready to accept') == 1
    paused.ends(PASS, '1 process was paused')
    assert killed.ends(PASS).read('n1/log').count('Ready to accept') == 2
    mixed.ends(PASS)
    unknown.ends(CANNOT_RUN, 'no process named mysqld', 'redis-server, sleep')
    running.ends(CANNOT_RUN, 'agent is not paused')


def test_a_leader_whose_server_is_paused_is_replaced():
    cluster = {'nodes': 3, 'ports': {'client': 6379}, 'peers': '{name}={address}:16379',
               'leader': 'role:leader',
               'command': 'raftkv --id {name} --bind {address} -p 6379 --peer-port 16379 '
                          '--peers {peers} --data {dir}'}
    pause = {'at': '1s', 'pause': {'node': 'leader', 'process': 'raftkv'}, 'for': '4s'}
    Run(cluster, [pause], ['new leader within 4s', 'at most one leader within 1s'], duration='6s',
        workload=SET).ends(PASS)


def test_a_supervisor_has_to_replace_a_killed_child():
    kill = 'kill', 'redis-server'
    supervised = on_process(f'while :; do {REDIS}; done', (*kill, {}))
    neglected = on_process(REDIS + '; sleep 600', (*kill, {}), expect='serves again',
                           audit={'within': '1s'})
    helped = on_process(REDIS + '; sleep 600', (*kill, {'for': '1s'}))
    wrapped = on_process(REDIS + '; exit $?', (*kill, {'for': '1s'}))
    assert supervised.ends(PASS).read('n1/log').count('Ready to accept') == 2
    assert 'process: "redis-server"' in neglected.ends(FAIL).read('replay.yaml')
    helped.ends(PASS, 'with its whole node')
    wrapped.ends(PASS, 'exit status 137')
