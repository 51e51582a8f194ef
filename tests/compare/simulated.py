"""Draws timelines, clients and timeouts for a healthy raftkv in the simulator.

The seeds are fixed, so that a commit always gets the same result. The files have no key `format`,
like those that users write. A change of what is drawn renumbers the jobs in the changelog."""
import random

import yaml
from commands import Job

JOB_COUNT = 160
FAULTS = [
    ('isolate', '{node}'), ('cut', '{node}->rest'), ('cut', 'bridge follower'), ('kill', '{node}'),
    ('kill', 'majority'), ('stop', '{node}'), ('pause', '{node}'), ('pause', 'majority'),
    ('power-off', '{node}'), ('loss', '{node} rest 10%'), ('loss', '{node} rest 100%'),
    ('delay', '{node} rest 40ms'), ('delay', '{node} rest 400ms'), ('clock', '{node} +30s')]
DATA_EXPECTATIONS = {'register': 'linearizable', 'set': 'no acknowledged write lost',
                     'counter': 'counter adds up'}
EXPECTATIONS = [
    'availability at least 50%', 'availability at least 80%',
    'availability after faults at least 70%', '50% of operations within 200ms',
    '90% of operations within 2s', 'recovers within 3s', 'serves again', 'one leader per term',
    'terms rise by at most 20', 'no node crashes', 'invariants hold']
# Only some timelines test these.
FAULT_EXPECTATIONS = [
    'availability of majority during faults at least 50%',
    'availability of minority during faults at most 40%', 'minority stops within 2s',
    'leader steps down within 2s', 'new leader within 3s', 'all nodes come back']


def draw_timeline(dice: random.Random) -> tuple[list[dict[str, str]], int]:
    """Returns the steps, and the second in which the last fault ends."""
    steps, now_s = [], 0
    for action, argument in dice.sample(FAULTS, dice.choice([1, 1, 2, 3])):
        now_s += dice.choice([2, 4])
        length_s = dice.choice([1, 4, 5])
        node = dice.choice(['leader', 'follower', 'n3'])
        steps.append({'at': f'{now_s}s', action: argument.format(node=node), 'for': f'{length_s}s'})
        now_s += length_s
    return steps, now_s


def draw_experiment(seed: int) -> dict:
    dice = random.Random(seed)
    timeline, end_s = draw_timeline(dice)
    kind = dice.choice(list(DATA_EXPECTATIONS))
    workload = {'kind': kind, 'clients': dice.choice([2, 3, 5, 10]), 'rate': dice.choice([30, 60]),
                'timeout': dice.choice(['300ms', '1s', '3s']), 'failover': dice.random() < 0.5}
    if dice.random() < 0.25:
        workload['side'] = 'majority'
    expectations = [DATA_EXPECTATIONS[kind], *EXPECTATIONS]
    # Few runs meet all expectations. The short lists compare the verdict of the whole run.
    if seed % 4 == 0:
        expectations = dice.sample(expectations, 2)
    else:
        expectations += FAULT_EXPECTATIONS
    cluster = {'nodes': dice.choice([3, 3, 5]),
               'command': 'raftkv --id {name} --bind {address} --peers {peers} --data {dir}',
               'ports': {'client': 6379, 'peer': 16379}, 'peers': '{name}={address}:{port.peer}',
               'leader': 'role:leader'}
    return {'name': 'drawn', 'seed': seed, 'duration': f'{end_s + 5}s', 'cluster': cluster,
            'workload': workload, 'timeline': timeline, 'expect': expectations}


def list_jobs() -> dict[str, Job]:
    jobs = {}
    for seed in range(1, JOB_COUNT + 1):
        text = yaml.safe_dump(draw_experiment(seed), sort_keys=False)
        jobs[f'simulated/{seed:03}'] = Job('sever sim drawn.yaml --json', {'drawn.yaml': text})
    return jobs
