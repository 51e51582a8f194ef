"""Tests the compound rows of `sever try` on real servers."""
from pathlib import Path

from harness import PASS, sever

REQUIRES = ['namespaces', 'redis-cli']
CLIENT = ('--write', 'redis-cli -p {port} set {key} {value}',
          '--read', 'redis-cli -p {port} get {key}')


def test_a_correct_store_passes_a_compound_row_and_its_saved_test():
    peers = ','.join(f'n{i}=127.0.0.1:800{i}' for i in (1, 2, 3))
    Path('start.sh').write_text(
        'for i in 1 2 3; do\n'
        f'  raftkv --id n$i -p 700$i --peer-port 800$i --peers {peers} --data data$i &\n'
        'done; wait\n')
    row, = sever(PASS, 'try', *CLIENT, '--consensus', '--only', 'diverge', '--json',
                 '--save', 'saved', '--', 'sh', 'start.sh')['rows']
    stages = row['effect']['stages']
    assert [stage['nodes'] for stage in stages[-4:]] == [['n1'], ['n3'], ['n3'], ['n2']]
    assert all(stage['writes'] >= stage['wanted'] for stage in stages)
    assert 'compound' in Path('saved/random.yaml').read_text()
    sever(PASS, 'test', 'saved/compound.yaml')


def test_the_simulator_replays_random_compound_faults_exactly():
    Path('sim.yaml').write_text("""
name: compound
cluster:
  nodes: 3
  command: raftkv --id {name} --bind {address} --peers {peers} --data {dir}
  ports: {client: 6379, peer: 16379}
  peers: "{name}={address}:{port.peer}"
  leader: "role:leader"
nemesis: {faults: [kill, delay, power-off, compound]}
""")
    for seed in '1234':
        sever(PASS, 'sim', 'sim.yaml', '--seed', seed, '--out', seed)
        sever(PASS, 'sim', f'{seed}/replay.yaml', '--out', f'again-{seed}')
        first, again = (Path(out, 'history.jsonl').read_text() for out in (seed, f'again-{seed}'))
        assert first == again
