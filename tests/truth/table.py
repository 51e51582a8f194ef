"""The dimensions of the truth table, and the choice of cells that covers all pairs of values.

A cell is a short experiment with real processes. Its name consists of the server's behaviour, the
workload, the expectation, the faults, the way of running, the cluster and the client. This file
lists these dimensions, and chooses cells until every possible pair of values occurs in one. A
workload or an expectation without cells fails `make test-all`, so add it here, with its
operations in store.py or its rule in oracle.py.

The server records what it did, and oracle.py derives the right verdict from that record, never from
Sever's output. Where the record leaves doubt, as when a busy machine restarts a node late, several
verdicts are right. The summary counts those cells. A cell that a stall leaves without a verdict is
repeated, and cells in virtual time need `make virtual`.

A wrong cell keeps its files. Fix Sever, and add the cell to `SAMPLE`. Do not copy an exemption from
Sever into the oracle. For a new coverage condition, add an experiment that misses it to `GAPS`.
"""
import functools
import itertools
import random
from collections import namedtuple

# The last three react to a partition, which the other servers ignore.
HEALTHY = ('healthy', 'slow', 'slow-restart', 'very-slow-restart', 'loads-on-demand', 'lags',
           'slow-start', 'exits-once', 'leader-only', 'fails-over', 'shuts-down', 'waits')
REACTING = HEALTHY[-3:]
LOSING = 'loses-all', 'loses-last', 'loses-all-on-one', 'loses-last-on-one', 'two-masters'
PARTLY_DEAD = 'hangs-on-some', 'errors-on-some', 'leaderless'
DEAD = ('refuses', 'errors', 'hangs', 'stays-down', 'crashes', 'stays-locked', 'keeps-exiting',
        *PARTLY_DEAD, 'errors-mostly', 'leader-only-errors')
LEADER_ONLY = 'leader-only', 'leader-only-errors'  # The other nodes refuse all requests.
WITH_RESTART_POLICY = 'exits-once', 'keeps-exiting'
GARBLING = 'garbage', 'garbage-once', 'garbage-at-the-end', 'invents-once'
BROKEN = (*LOSING, *DEAD, *GARBLING, 'reverses', 'errors-once', 'grants-twice', 'forgets-locks',
          'never-starts-again', 'forgets-while-cut', 'swaps-blindly')
# In the remaining behaviours, the server is healthy and the experiment has a mistake.
UNREACHABLE = 'wrong-port', 'missing-program', 'invalid-url'
# These experiments run, but cannot tell a broken server from a healthy one.
GAPS = ('minority-without-client', 'sparse-load', 'lone-locker', 'logs-nothing', 'check-too-early',
        'check-always-fails')
MISTAKES = (*UNREACHABLE, *GAPS, 'tests-exit-early', 'tests-go-idle', 'tests-skip', 'wrong-key',
            'data-outside')

HOLD_S = 0.08
Workload = namedtuple('Workload', 'requests default options', defaults=[{}])
WORKLOADS = {
    'register': Workload('read/{key} write/{key}/{value} cas/{key}/{from}/{to}', 'linearizable',
                         {'mix': {'read': 30, 'write': 60, 'cas': 10}}),
    'unique-keys': Workload('read/{key} write/{key}/{value}', 'lost'),
    'kv': Workload('read/{key} append/{key}/{value}', 'linearizable',
                   {'mix': {'read': 50, 'append': 50}}),
    'set': Workload('add/{value} read final', 'lost', {'mix': {'add': 60, 'read': 40}}),
    'counter': Workload('add/{value} read', 'adds-up'),
    'bank': Workload('setup transfer/{from}/{to}/{value} read', 'balances'),
    'queue': Workload('enqueue/{value} dequeue', 'lost', {'mix': {'enqueue': 65, 'dequeue': 35}}),
    'log': Workload('send/{key}/{value} poll/{key}/{offset}', 'offsets'),
    'unique-ids': Workload('generate', 'unique'),
    'echo': Workload('echo/{value}', 'echoes'),
    'lock': Workload('acquire/{key}/{owner} release/{key}/{owner}', 'exclusion',
                     {'clients': 3, 'hold': f'{HOLD_S}s'}),
    'list-append': Workload('txn', 'serializable'),
    'rw-register': Workload('txn', 'serializable'),
    'long-fork': Workload('txn', 'serializable'),
    'probes': Workload('', 'recovers'),
    'command': Workload('', 'command'),
}
TRANSACTIONAL = 'list-append', 'rw-register', 'long-fork'
WITH_CLIENTS = tuple(name for name in WORKLOADS if WORKLOADS[name].requests)
WITH_HISTORY = *WITH_CLIENTS, 'probes'

# The names are those of EXPERIMENT_EXPECTATION_LIST, and of the rules in oracle.py.
Expectation = namedtuple('Expectation', 'sentence subject workloads', defaults=[tuple(WORKLOADS)])
EXPECTATIONS = {
    'defaults': Expectation(None, 'data'),
    'linearizable': Expectation('linearizable', 'data', ['register', 'kv']),
    'transactions': Expectation('transactions fit strict-serializable', 'data', TRANSACTIONAL),
    'serializable': Expectation('transactions fit serializable', 'data', TRANSACTIONAL),
    'behind': Expectation('reads at most 400ms behind', 'data', ['register']),
    'lost': Expectation('no acknowledged write lost', 'data', ['set', 'queue', 'unique-keys']),
    'seen': Expectation('elements seen within 400ms', 'data', ['set']),
    'order': Expectation('additions stand in order', 'data', ['set']),
    'adds-up': Expectation('counter adds up', 'data', ['counter']),
    'balances': Expectation('balances add up', 'data', ['bank']),
    'once': Expectation('messages arrive once', 'data', ['queue']),
    'offsets': Expectation('offsets agree', 'data', ['log']),
    'unique': Expectation('ids are unique', 'data', ['unique-ids']),
    'echoes': Expectation('echoes match', 'data', ['echo']),
    'exclusion': Expectation('mutual exclusion', 'data', ['lock']),
    'tokens': Expectation('tokens rise', 'data', ['lock']),
    'serves-again': Expectation('serves again', 'service', WITH_HISTORY),
    'recovers': Expectation('recovers within 1s', 'service', WITH_HISTORY),
    'availability': Expectation('availability at least 50%', 'service', WITH_HISTORY),
    'write-availability': Expectation('availability of writes at least 80%', 'service',
                                      ['register', 'set', 'counter']),
    'latency': Expectation('50% of operations within 2s', 'service', WITH_HISTORY),
    'command': Expectation('command succeeds', 'service', ['command']),
    'no-crash': Expectation('no node crashes', 'service'),
    'come-back': Expectation('all nodes come back within 1s', 'service'),
    'logs': Expectation('logs never match "panic"', 'service'),
    'minority-stops': Expectation('minority stops within 800ms', 'partition', ['register']),
    'shuts-down': Expectation('minority shuts down within 800ms', 'partition', ['register']),
    'writes-wait': Expectation('writes wait within 800ms', 'partition', ['unique-ids']),
    'steps-down': Expectation('leader steps down within 800ms', 'partition', ['register']),
    'new-leader': Expectation('new leader within 800ms', 'partition', ['register']),
    'terms': Expectation('terms rise by at most 0', 'partition', ['register']),
    'one-leader': Expectation('one leader per term', 'partition', ['register']),
    'single-leader': Expectation('at most one leader within 500ms', 'partition', ['register']),
    'traffic': Expectation('traffic resumes from n1 to n2 within 2s', 'partition', ['register']),
    'fresh-reads': Expectation('no stale reads', 'consensus', ['unique-keys']),
    'complete-leader': Expectation('leader has all writes', 'consensus', ['unique-keys']),
    'agreement': Expectation('replicas agree', 'consensus', ['unique-keys']),
    'majority-serves': Expectation('majority serves', 'consensus', ['unique-keys']),
    'write-order': Expectation('writes are linearizable', 'swaps', ['register']),
    'counter-settles': Expectation('counter settles', 'settling', ['counter']),
    'balances-settle': Expectation('balances settle', 'settling', ['bank']),
    'restored': Expectation('invariant is restored', 'settling', ['bank']),
    'appear-once': Expectation('values appear once', 'surplus', ['unique-keys']),
    'deletes-last': Expectation('deletes are permanent', 'surplus', ['unique-keys']),
    'checks': Expectation('checks pass', 'service', WITH_HISTORY),
    'invariants': Expectation('invariants hold', 'simulation', ['register']),
}

# A step is its start and its length in seconds, and its action. `random` lists kinds of faults.
# With `startup_s`, all nodes are also killed during a startup of that length, before the steps.
# A step of length 0 never ends.
Fault = namedtuple('Fault', 'steps restarts random startup_s', defaults=[(), False, (), 0])
SERVER_PROCESS = {'node': 'all', 'process': 'server'}
ON_ONE_PROCESS = 'pause-process', 'kill-process'
DELAY = {'delay': {'link': 'n1<->*', 'by': '5ms'}}
FAULTS = {
    'pause': Fault([(0.6, 0.3, {'pause': 'all'})]),
    'none': Fault(),
    'freeze': Fault([(0.6, 2.5, {'pause': 'all'})]),
    'delay': Fault([(0.6, 0.4, DELAY)]),
    'partition': Fault([(0.6, 0.4, {'isolate': 'n1'})]),
    'long-partition': Fault([(0.6, 1.8, {'isolate': 'n1'})]),
    'very-long-partition': Fault([(0.6, 30, {'isolate': 'n1'})]),
    'read-back': Fault([(0.6, 1, {'isolate': 'n1', 'until': 'read back', 'limit': '20s'})]),
    'clock': Fault([(0.6, 0.3, {'clock': {'node': 'all', 'offset': '+1h'}})]),
    'disk-full': Fault([(0.6, 0.3, {'disk': {'node': 'all', 'fault': 'full'}})]),
    'kill': Fault([(0.6, 0.2, {'kill': 'all'})], True),
    'kill-for-good': Fault([(0.6, 0, {'kill': 'all'})]),
    'triggered-kill': Fault([(0.6, 0.2, {'when': '^a client has', 'kill': 'all'})], True),
    'startup-kill': Fault([(0.6, 0.2, {'kill': 'all'})], True, startup_s=1),
    'pause-process': Fault([(0.6, 0.3, {'pause': SERVER_PROCESS})]),
    'kill-process': Fault([(0.6, 0.2, {'kill': SERVER_PROCESS})], True),
    'stop-one': Fault([(0.6, 0.2, {'stop': 'n1'})], True),
    'delay-then-kill': Fault([(0, 0.8, DELAY), (1.2, 0.2, {'kill': 'all'})], True),
    'power-off': Fault([(0.6, 0.2, {'power-off': 'all'})], True),
    'power-off-twice': Fault([(at, 0.1, {'power-off': 'all'}) for at in (0.6, 1.4)], True),
    'random-pause': Fault(random=['pause']),
    'random-network': Fault(random=['partition', 'delay', 'loss']),
    'random-kill': Fault(restarts=True, random=['kill']),
    'random-power-off': Fault(restarts=True, random=['power-off']),
}

# These suites mark a failure as known: the cell's own, or a log line that always fails. The "list"
# ways use the list form of `expected`.
EXPECTING = 'expected-fail', 'named-fail', 'list-fail'
WITH_KNOWN_LOG = 'named-log', 'list-log'
UNDER_WITH = 'with-lab', 'with-routes'
BUILT_IN = 'redis', 'raftkv'  # The server imitates these systems for Sever's own drivers.

# Where the choice is free, earlier values are preferred in the last three, because they cost less.
DIMENSIONS = {
    'behaviour': HEALTHY + BROKEN + MISTAKES,
    'workload': tuple(WORKLOADS),
    'expectation': tuple(EXPECTATIONS),
    'fault': tuple(FAULTS),
    # With "mixed", the server is healthy in the first of the two seeds.
    'way': ('run', 'test', *EXPECTING, *WITH_KNOWN_LOG, *UNDER_WITH, 'search', 'mixed-search',
            'mixed-test', 'replay', 'virtual', 'shrink'),
    # All but the first have three servers. "undeclared" does not say that each has all data, and
    # "witness" has a fourth node without clients.
    'cluster': ('single', 'replicas', 'leader', 'undeclared', 'witness'),
    'client': ('http', *BUILT_IN, 'program', 'shell', 'on-node'),
}
Cell = namedtuple('Cell', DIMENSIONS)


def about(*subjects):
    return [name for name in EXPECTATIONS if EXPECTATIONS[name].subject in subjects]


def other_than(dimension, *values):
    return [value for value in DIMENSIONS[dimension] if value not in values]


RESTARTING = [name for name in FAULTS if FAULTS[name].restarts]
SCRIPTED = [name for name in FAULTS if FAULTS[name].steps]
# Some values are paired with only a few others, which keeps the table within ten minutes.
COMMON_FAULTS = 'none', 'pause', 'partition', 'kill', 'power-off', 'random-pause'
COMMON_WAYS = 'run', 'search', 'expected-fail'
THREE_NODES = other_than('cluster', 'single')
STATEFUL = other_than('workload', 'echo', 'probes', 'command')

# Each entry says that some values of a dimension need certain values in other dimensions.
NEEDS = [
    *(('expectation', [name], {'workload': row.workloads}) for name, row in EXPECTATIONS.items()),
    ('expectation', ['defaults'], {'fault': [name for name in FAULTS if FAULTS[name].random]}),
    ('expectation', ['order'], {'cluster': THREE_NODES}),
    ('expectation', ['come-back'], {'fault': RESTARTING}),
    ('expectation', ['recovers', 'serves-again', 'command', 'lost'],
     {'fault': other_than('fault', 'none')}),
    ('expectation', about('partition'), {'fault': ['long-partition'], 'cluster': ['leader'],
                                         'behaviour': ['healthy', 'two-masters', *REACTING]}),
    ('expectation', ['invariants'], {'behaviour': ['healthy'], 'fault': ['none']}),
    ('fault', ['long-partition'], {'expectation': about('partition')}),
    ('fault', ['triggered-kill', 'startup-kill'], {'behaviour': HEALTHY + BROKEN}),
    ('fault', ['startup-kill'], {'workload': WITH_HISTORY}),
    ('fault', ON_ONE_PROCESS, {'cluster': other_than('cluster', 'witness')}),
    # The server cannot tell such a client from the audit, so there must be no data to audit.
    # Network faults do not reach the client.
    ('client', ['on-node'], {'workload': ['echo', 'probes'],
                             'behaviour': other_than('behaviour', *GARBLING),
                             'fault': ['none', 'pause', 'kill', 'stop-one', *ON_ONE_PROCESS]}),
    ('fault', ['partition'], {'cluster': THREE_NODES}),
    ('workload', [*TRANSACTIONAL, 'command'], {'client': ['program']}),
    # Each loss takes 30 s to confirm, and each outage several seconds.
    ('workload', ['unique-keys'],
     {'behaviour': ['healthy', 'slow-restart', 'lags', 'loses-all', 'errors', 'garbage',
                    'loses-all-on-one', 'forgets-while-cut', 'waits'],
      'expectation': ['lost', 'serves-again', *about('consensus', 'surplus')],
      'fault': ['pause', 'partition', 'kill', 'power-off', 'very-long-partition', 'read-back'],
      'way': ['run', 'test'], 'cluster': ['single', 'replicas', 'leader']}),
    ('expectation', about('consensus'),
     {'way': ['run'], 'cluster': ['replicas'], 'client': ['http']}),
    ('expectation', ['fresh-reads'], {'behaviour': ['healthy', 'lags'], 'fault': ['pause']}),
    ('expectation', ['agreement'],
     {'behaviour': ['healthy', 'lags', 'loses-all-on-one'], 'fault': ['kill']}),
    ('expectation', ['complete-leader'],
     {'behaviour': ['healthy', 'forgets-while-cut'], 'fault': ['read-back']}),
    ('expectation', ['majority-serves'],
     {'behaviour': ['healthy', 'waits'], 'fault': ['very-long-partition']}),
    ('expectation', about('swaps', 'settling', 'surplus'), {'way': ['run']}),
    ('expectation', ['write-order'],
     {'behaviour': ['healthy', 'lags', 'swaps-blindly'], 'fault': ['pause'],
      'cluster': ['replicas'], 'client': ['http']}),
    ('expectation', about('settling'),
     {'behaviour': ['healthy', 'lags', 'loses-all'], 'fault': ['kill'],
      'cluster': ['single', 'replicas'], 'client': ['http']}),
    # These need a calibrated client, whose requests are shell commands.
    ('expectation', about('surplus'),
     {'behaviour': ['healthy'], 'fault': ['kill'],
      'cluster': ['single'], 'client': ['shell']}),
    ('behaviour', ['swaps-blindly'], {'expectation': ['write-order']}),
    ('fault', ['read-back'], {'expectation': ['complete-leader']}),
    ('fault', ['very-long-partition'], {'expectation': ['majority-serves']}),
    ('behaviour', ['forgets-while-cut'], {'expectation': ['complete-leader']}),
    ('workload', ['probes'], {'client': ['http', 'shell', 'on-node']}),
    ('workload', ['probes', 'command'], {'cluster': ['single', 'replicas', 'witness']}),
    ('cluster', ['undeclared'], {'workload': ['set'],
                                 'expectation': ['lost', 'defaults', 'serves-again']}),
    ('way', ['mixed-search', 'mixed-test'], {'behaviour': BROKEN}),
    ('behaviour', ['exits-once'], {'fault': ['none', 'delay', 'pause', 'partition']}),
    ('behaviour', ['never-starts-again'],
     {'fault': ['startup-kill'], 'expectation': ['serves-again', 'recovers', 'linearizable']}),
    ('behaviour', REACTING, {'expectation': about('partition', 'consensus')}),
    ('behaviour', ['slow-restart', 'very-slow-restart', 'loads-on-demand', 'stays-down'],
     {'fault': RESTARTING}),
    ('behaviour', ['lags', *LOSING],
     {'workload': STATEFUL,
      'expectation': about('data', 'partition', 'consensus', 'swaps', 'settling')}),
    ('behaviour', ['lags', 'loses-all-on-one', 'loses-last-on-one'], {'cluster': THREE_NODES}),
    ('behaviour', ['two-masters'], {'cluster': ['leader']}),
    ('behaviour', GARBLING, {'workload': other_than('workload', 'unique-ids', 'lock', 'probes',
                                                    'command'),
                             'expectation': about('data')}),
    ('behaviour', ['stays-locked', 'grants-twice'],
     {'workload': ['lock'], 'expectation': [*about('data'), 'serves-again']}),
    ('behaviour', ['garbage-at-the-end'], {'workload': ['set']}),
    ('behaviour', ['reverses'], {'expectation': ['order', 'lost'], 'workload': ['set']}),
    ('behaviour', ['missing-program'], {'client': ['program', 'shell']}),
    ('behaviour', ['invalid-url'], {'client': ['http']}),
    ('behaviour', ['wrong-port'], {'workload': WITH_HISTORY}),
    ('behaviour', ['tests-exit-early'],
     {'workload': ['command'], 'fault': [name for name in SCRIPTED if FAULTS[name].steps[0][0]]}),
    ('behaviour', ['tests-go-idle'], {'workload': ['command'], 'fault': ['delay-then-kill']}),
    ('behaviour', ['data-outside'], {'fault': ['power-off', 'power-off-twice'],
                                     'workload': STATEFUL, 'expectation': about('data')}),
    ('behaviour', PARTLY_DEAD, {'cluster': THREE_NODES, 'fault': COMMON_FAULTS,
                                'expectation': ['serves-again', 'defaults'],
                                'workload': ['register', 'set', 'counter', 'queue', 'probes'],
                                'way': [*COMMON_WAYS, 'mixed-search', 'list-log']}),
    ('behaviour', ['leaderless'], {'cluster': ['leader']}),
    ('behaviour', ['errors-mostly', *LEADER_ONLY],
     {'expectation': ['recovers', 'serves-again'], 'workload': ['echo', 'unique-ids', 'probes'],
      'way': [*COMMON_WAYS, 'test'], 'client': ['http']}),
    ('behaviour', ['errors-mostly'], {'fault': ['kill', 'stop-one'],
                                      'cluster': ['single', 'replicas']}),
    ('behaviour', LEADER_ONLY, {'fault': ['pause', 'kill'], 'cluster': ['replicas', 'leader']}),
    ('fault', ['freeze'], {'behaviour': ['healthy'], 'way': COMMON_WAYS,
                           'expectation': ['write-availability', 'recovers']}),
    ('expectation', ['write-availability'],
     {'behaviour': ['healthy', 'errors', 'hangs'], 'fault': ['freeze', 'delay'],
      'way': COMMON_WAYS}),
    ('behaviour', ['slow-start'], {'expectation': ['defaults'], 'workload': ['probes', 'set'],
                                   'fault': ['random-kill'], 'cluster': ['single'],
                                   'way': ['run', 'virtual'], 'client': ['http']}),
    ('behaviour', ['forgets-locks'], {'expectation': ['exclusion'], 'cluster': ['single'],
                                      'fault': ['kill', 'power-off', 'random-kill'],
                                      'way': COMMON_WAYS}),
    ('behaviour', ['wrong-key'], {'expectation': ['linearizable', 'lost', 'adds-up', 'defaults'],
                                  'workload': ['register', 'kv', 'set', 'counter'],
                                  'fault': COMMON_FAULTS, 'way': COMMON_WAYS,
                                  'client': ['http', 'shell']}),
    ('behaviour', ['minority-without-client'],
     {'fault': ['partition'], 'cluster': ['replicas'], 'expectation': about('data')}),
    ('behaviour', ['sparse-load'], {'fault': ['clock'], 'cluster': ['single'],
                                    'workload': ['echo', 'unique-ids', 'set'],
                                    'expectation': ['echoes', 'unique', 'lost', 'no-crash']}),
    ('behaviour', ['lone-locker'], {'expectation': ['exclusion'], 'cluster': ['single'],
                                    'fault': ['pause', 'delay']}),
    ('behaviour', ['logs-nothing'], {'expectation': ['logs'], 'fault': ['pause', 'kill']}),
    ('behaviour', ['check-too-early'], {'expectation': ['checks'], 'fault': ['pause', 'kill']}),
    ('behaviour', ['check-always-fails'],
     {'expectation': ['checks'], 'fault': ['none', 'pause', 'kill', 'random-pause']}),
    ('behaviour', GAPS, {'way': COMMON_WAYS,
                         'client': ['http', 'program', 'redis']}),
    ('behaviour', ['logs-nothing', 'check-too-early', 'check-always-fails'],
     {'workload': ['echo', 'set']}),
    ('behaviour', ['tests-skip'], {'way': UNDER_WITH}),
    ('fault', ['kill-for-good'], {'behaviour': ['healthy'], 'way': COMMON_WAYS,
                                  'expectation': ['linearizable', 'lost', 'unique']}),
    ('fault', ['random-network'], {'way': UNDER_WITH}),
    ('way', UNDER_WITH, {'behaviour': ['healthy', 'errors', 'hangs', 'tests-skip'],
                         'expectation': ['command'], 'fault': ['delay', 'random-network'],
                         'cluster': ['single']}),
    # These need a file in which Sever adds no expectation of its own.
    ('way', ['named-fail', 'list-fail', *WITH_KNOWN_LOG],
     {'fault': ['none', *SCRIPTED], 'workload': WITH_HISTORY}),
    ('way', ['named-fail', 'list-fail', 'list-log', 'replay', 'virtual'],
     {'expectation': ['defaults', 'linearizable', 'lost', 'adds-up', 'serves-again', 'recovers',
                      'availability', 'no-crash', 'checks', 'command'],
      'workload': ['register', 'kv', 'set', 'counter', 'echo', 'probes', 'command'],
      'behaviour': ['healthy', 'slow-start', 'loses-all', 'loses-last', 'two-masters', 'errors',
                    'hangs', 'crashes', 'garbage-once', 'wrong-port', *PARTLY_DEAD],
      'fault': [*COMMON_FAULTS, 'random-kill', 'triggered-kill', 'clock']}),
    ('way', WITH_KNOWN_LOG, {'behaviour': HEALTHY + BROKEN}),
    ('way', ['virtual'], {'client': other_than('client', 'shell')}),  # Processes are slow there.
    ('client', BUILT_IN, {'behaviour': other_than('behaviour', *UNREACHABLE, 'garbage-at-the-end',
                                                  'reverses'),
                          'expectation': other_than('expectation', 'checks', 'order'),
                          'cluster': ['single', 'leader']}),
    ('client', ['redis'], {'workload': ['set', 'counter', 'kv']}),
    ('client', ['raftkv'], {'workload': ['register', 'counter', 'kv']}),
]
CONFLICTS = {frozenset([(dimension, value), (other, excluded)])
             for dimension, values, needs in NEEDS for value in values
             for other in needs for excluded in other_than(other, *needs[other])}

# `make test-all` runs these cells. Most need more than two values to show a wrong verdict.
SAMPLE = '''
    slow-start.probes.defaults.random-kill.run.single.http
    errors.set.lost.random-power-off.mixed-search.single.http
    two-masters.set.lost.random-pause.mixed-search.leader.http
    refuses.register.defaults.random-pause.run.single.http
    hangs.kv.linearizable.kill.mixed-test.single.http
    stays-down.counter.serves-again.kill.run.single.http
    loses-all.register.linearizable.power-off.run.single.http
    loses-all.register.linearizable.kill.mixed-search.single.http
    loses-last-on-one.set.lost.kill.run.replicas.http
    loses-all-on-one.set.lost.pause.run.undeclared.http
    loses-all.list-append.transactions.kill.expected-fail.single.program
    loses-all.unique-ids.unique.kill.shrink.single.http
    grants-twice.lock.exclusion.delay.run.single.http
    loses-all.lock.tokens.kill.run.single.shell
    stays-locked.lock.serves-again.pause.run.single.http
    healthy.lock.exclusion.pause.run.single.program
    garbage-at-the-end.set.lost.pause.run.single.http
    garbage-once.set.seen.delay.run.single.shell
    garbage-once.log.offsets.pause.test.single.http
    garbage.list-append.transactions.delay-then-kill.run.single.program
    invents-once.set.order.delay.run.replicas.http
    invents-once.queue.once.clock.test.single.http
    invents-once.kv.linearizable.pause.test.single.http
    loses-all.set.order.pause.run.replicas.http
    loses-last-on-one.set.lost.pause.mixed-search.undeclared.http
    loses-last-on-one.set.lost.pause.mixed-test.undeclared.http
    crashes.bank.serves-again.pause.run.single.http
    errors.probes.defaults.random-pause.run.single.http
    slow.probes.availability.delay.run.single.http
    lags.set.lost.partition.run.replicas.http
    lags.register.behind.pause-process.shrink.replicas.http
    slow.list-append.recovers.clock.shrink.replicas.program
    loads-on-demand.set.lost.power-off-twice.run.single.http
    very-slow-restart.queue.serves-again.kill.run.single.http
    healthy.bank.defaults.random-kill.search.single.http
    loses-all.set.lost.triggered-kill.run.single.http
    healthy.echo.echoes.none.expected-fail.single.http
    healthy.command.command.pause.test.single.program
    fails-over.register.new-leader.long-partition.run.leader.http
    two-masters.register.single-leader.long-partition.run.leader.http
    exits-once.echo.no-crash.pause.run.witness.on-node
    keeps-exiting.set.serves-again.pause-process.run.single.http
    loses-all.set.lost.startup-kill.run.single.http
    errors.echo.checks.kill.run.single.http
    wrong-port.probes.availability.pause.expected-fail.single.http
    missing-program.probes.availability.kill.expected-fail.single.shell
    invalid-url.probes.latency.pause.run.single.http
    tests-exit-early.command.command.kill.expected-fail.single.program
    tests-go-idle.command.command.delay-then-kill.run.single.program
    data-outside.register.behind.power-off.run.single.http
    hangs-on-some.set.serves-again.pause.run.undeclared.http
    errors-on-some.counter.serves-again.pause.run.leader.redis
    leaderless.register.defaults.random-pause.run.leader.raftkv
    healthy.register.steps-down.long-partition.run.leader.raftkv
    wrong-key.set.lost.kill.expected-fail.single.http
    check-always-fails.echo.checks.pause.expected-fail.single.http
    loses-all.set.lost.kill.named-log.single.redis
    errors.echo.serves-again.pause.list-log.single.http
    loses-all.counter.adds-up.kill.list-fail.single.raftkv
    loses-last.kv.linearizable.power-off.replay.single.redis
    loses-all.set.lost.kill.virtual.single.redis
    healthy.command.command.delay.with-lab.single.program
    tests-skip.command.command.random-network.with-routes.single.program
    forgets-locks.lock.exclusion.kill.run.single.http
    forgets-locks.lock.exclusion.random-kill.search.single.http
    minority-without-client.register.linearizable.partition.run.replicas.http
    minority-without-client.set.lost.partition.run.replicas.http
    sparse-load.echo.echoes.clock.run.single.http
    lone-locker.lock.exclusion.pause.run.single.http
    logs-nothing.echo.logs.pause.run.single.http
    check-too-early.echo.checks.pause.run.single.http
    healthy.unique-ids.unique.kill-for-good.run.single.http
    errors-mostly.probes.recovers.kill.run.single.http
    errors-mostly.echo.serves-again.kill.run.replicas.http
    leader-only.echo.recovers.pause.run.leader.http
    leader-only-errors.probes.recovers.kill.run.replicas.http
    healthy.unique-keys.lost.kill.run.replicas.http
    healthy.set.write-availability.freeze.run.single.http
'''.split()


def pairs_of(choices):
    return {frozenset(pair) for pair in itertools.combinations(choices, 2)}


def cell_named(name):
    values = name.split('.')
    choices = list(zip(DIMENSIONS, values))
    if (len(values) != len(DIMENSIONS) or pairs_of(choices) & CONFLICTS
            or any(value not in DIMENSIONS[dimension] for dimension, value in choices)):
        raise ValueError(f'the table has no cell {name}')
    return Cell(*values)


def complete(chosen, covered, chance):
    """Extends the choices to a cell with many new pairs. Returns None if no cell has them."""
    options = [{(dimension, value): pairs for value in values
                for pairs in [{frozenset([(dimension, value), choice]) for choice in chosen}]
                if not pairs & CONFLICTS}
               for dimension, values in DIMENSIONS.items() if dimension not in dict(chosen)]
    if not options:
        return Cell(**dict(chosen))
    if not all(options):
        return None
    choices = list(options[0])
    if choices[0][0] not in ('way', 'cluster', 'client'):
        choices.sort(key=lambda _: chance.random())
    for choice in sorted(choices, key=lambda choice: -len(options[0][choice] - covered)):
        if cell := complete([*chosen, choice], covered, chance):
            return cell


@functools.cache
def all_pairs():
    """Returns the sample, and further cells until every possible pair of values is in one."""
    cells = [cell_named(name) for name in SAMPLE]
    covered = set().union(*(pairs_of(zip(DIMENSIONS, cell)) for cell in cells))
    chance = random.Random(1)
    largest_first = sorted(DIMENSIONS, key=lambda dimension: -len(DIMENSIONS[dimension]))
    for dimensions in itertools.combinations(largest_first, 2):
        for values in itertools.product(*(DIMENSIONS[dimension] for dimension in dimensions)):
            pair = frozenset(zip(dimensions, values))
            if pair in covered or pair in CONFLICTS:
                continue
            if cell := complete(pair, covered, chance):
                cells.append(cell)
                covered |= pairs_of(zip(DIMENSIONS, cell))
    return cells
