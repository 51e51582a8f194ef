"""Tests faults that last until another node leads, on a raftkv that is slow to fail over."""
# requires: namespaces
import json
import os
import re
import subprocess
import sys
from pathlib import Path

WARNING = 'no failover was tested'
EXPERIMENT = '''
name: slow failover
duration: 2s
cluster:
  nodes: 3
  command: raftkv --id {name} --bind {address} -p {port.client} --peer-port {port.peer}
    --peers {peers} --data {dir} --election-timeout %s
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
  ready: {within: 90s}
workload: {kind: register, clients: 6, keys: 1, rate: 60, timeout: 200ms}
expect: [%s]
%s
'''


def sever(*arguments):
    done = subprocess.run(['sever', *arguments], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    print(done.stdout)
    return done.returncode, done.stdout


def write(election_timeout, faults, expectation='linearizable'):
    Path('slow.yaml').write_text(EXPERIMENT % (election_timeout, expectation, faults))


def test_a_fault_that_is_too_short_passes_with_a_warning():
    write('10s', 'timeline: [{at: 500ms, isolate: leader, for: 500ms}]')
    status, output = sever('sim', 'slow.yaml', '--out', 'out')
    assert status == 0 and WARNING in output and WARNING in Path('out/junit.xml').read_text()
    verdict = json.loads(Path('out/journal.json').read_text())['verdict']
    assert WARNING in str(verdict['warnings'])


def test_a_shrunk_failure_still_waits_for_the_failover():
    write('10s', 'timeline: [{at: 500ms, isolate: leader, until: new leader, for: 1s}]',
          'terms rise by at most 0')
    status, output = sever('sim', 'slow.yaml', '--out', 'out')
    assert status == 1 and WARNING not in output
    assert sever('shrink', 'out')[0] == 0
    assert 'until: new leader' in Path('out/shrunk.yaml').read_text()
    assert sever('sim', 'out/shrunk.yaml', '--out', 'again')[0] == 1


def test_a_nemesis_waits_for_one_failover():
    write('1500ms', 'nemesis: {faults: [partition], quiet: 1s}')
    status, output = sever('run', 'slow.yaml', '--out', 'out')
    assert status in (0, 3) and WARNING not in output and 'no other node' not in output
    halted_ns = json.loads(Path('out/journal.json').read_text())['experiment']['halted_ns']
    assert halted_ns > 0 and output.count(' has taken over after ') == 1
    assert re.search('until: new leader.* leader: "n', Path('out/replay.yaml').read_text())


os.chdir(sys.argv[2])
globals()[sys.argv[1]]()
