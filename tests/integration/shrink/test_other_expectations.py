"""A shrunk file keeps the expectations that did not fail, but does not need to test them."""
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, sever

HEAD = """name: test
duration: 20s
cluster:
  nodes: 3
  command: raftkv --id {name} --bind {address} --peers {peers} --data {dir}
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: role:leader
workload: {kind: register, clients: 6, rate: 100}
timeline: [{at: 2s, isolate: leader, for: 5s}, {at: 12s, kill: follower, for: 1s}]
expect:
"""


def write_experiment(*expectations):
    Path('test.yaml').write_text(HEAD + ''.join(f'  - {text}\n' for text in expectations))


def test_one_bug_cannot_be_traded_for_another():
    write_experiment('minority stops within 1s', 'leader steps down within 3s', 'linearizable',
                     'availability at least 70%', 'recovers within 3s', 'all nodes come back',
                     'serves again', 'terms rise by at most 3', 'logs never match "panic"')
    sever(PASS, 'sim test.yaml')
    sever(FAIL, 'sim test.yaml --out first -- --bug no-check-quorum')
    sever(PASS, 'shrink first')
    assert 'different_failure' not in sever(FAIL, 'sim first/shrunk.yaml --json')
    fixed = sever(PASS, 'sim first/shrunk.yaml --')
    assert 'if tested, all nodes come back: not tested' in fixed, fixed
    traded = sever(FAIL, 'sim first/shrunk.yaml --json --out second -- --bug no-pre-vote')
    assert traded['different_failure'] and traded['expectations'][0]['verdict'] == 'pass', traded
    assert sever(PASS, 'shrink second --json')['expectation'] == 'terms rise by at most 3'
    assert 'different_failure' not in sever(FAIL, 'sim second/shrunk.yaml --json')


def test_the_default_expectation_leads_its_cause():
    write_experiment('availability at least 100%', 'leader steps down within 3s')
    first = sever(FAIL, 'sim test.yaml --json --out first -- --bug no-check-quorum')
    lead = 'leader steps down within 3s'
    assert first['expectations'][0]['violation']['follows_from'] == lead, first
    assert sever(PASS, 'shrink first --json')['expectation'] == lead


def test_one_expectation_has_to_be_tested():
    write_experiment('if tested, linearizable')
    assert 'could pass without testing anything' in sever(CANNOT_RUN, 'sim test.yaml')
    write_experiment('if tested, linearizable', 'invariants hold in simulation')
    assert 'only sever sim' in sever(CANNOT_RUN, 'run test.yaml')
    write_experiment('if tested, linearizable', 'minority stops within 9s')
    sever(UNKNOWN, 'sim test.yaml')
