"""Tests faults that last until another node leads, on a raftkv that is slow to fail over."""
import json
import re
from pathlib import Path

from harness import FAIL, PASS, UNKNOWN, sever

REQUIRES = ['namespaces']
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


def write(election_timeout, faults, expectation='linearizable'):
    Path('slow.yaml').write_text(EXPERIMENT % (election_timeout, expectation, faults))


def test_a_fault_that_is_too_short_passes_with_a_warning():
    write('10s', 'timeline: [{at: 500ms, isolate: leader, for: 500ms}]')
    output = sever(PASS, 'sim slow.yaml --out out')
    assert WARNING in output and WARNING in Path('out/junit.xml').read_text()
    verdict = json.loads(Path('out/journal.json').read_text())['verdict']
    assert WARNING in str(verdict['warnings'])


def test_a_shrunk_failure_still_waits_for_the_failover():
    write('10s', 'timeline: [{at: 500ms, isolate: leader, until: new leader, for: 1s}]',
          'terms rise by at most 0')
    assert WARNING not in sever(FAIL, 'sim slow.yaml --out out')
    sever(PASS, 'shrink out')
    assert 'until: new leader' in Path('out/shrunk.yaml').read_text()
    sever(FAIL, 'sim out/shrunk.yaml --out again')


def test_a_nemesis_waits_for_one_failover():
    write('1500ms', 'nemesis: {faults: [partition], quiet: 1s}')
    output = sever({PASS, UNKNOWN}, 'run slow.yaml --out out')
    assert WARNING not in output and 'no other node' not in output
    halted_ns = json.loads(Path('out/journal.json').read_text())['experiment']['halted_ns']
    assert halted_ns > 0 and output.count(' has taken over after ') == 1
    assert re.search('until: new leader.* leader: "n', Path('out/replay.yaml').read_text())
