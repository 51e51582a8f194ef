"""Extends each bundled system of the release in every way, with one job for each system.

A way is a small experiment, and counts as an expectation of its job. It passes if it is valid. If
it brings a client of its own, Sever must also call that client. Many ways make no sense for a given
system. The release refuses those, so they are not compared."""
import itertools
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml
from commands import Job, UntimedCommands
from decision import Result

# The mark shows that Sever has called the user's own client.
MARK = 'touch "$HOME/called"'
OWN_CLIENTS = {
    'set': {'ready': MARK, 'add': 'true {value}', 'final': 'true'},
    'queue': {'ready': MARK, 'enqueue': 'true {value}', 'dequeue': 'true'},
    'unique-keys': {'ready': MARK, 'write': 'true {key} {value}', 'read': 'true {key}'},
}
OWN_PROGRAM = {'command': ['sh', '-c', f'{MARK}; sleep 99'], 'answers': ['ready']}
OWN_VALUES = {'name': 'Own', 'nodes': ['n1'], 'port': 7000, 'login': [{'user': 'own'}],
              'advice': 'Sync.', 'driver': 'redis', 'leader': 'is the leader',
              'vars': {'own': '1'}, 'bootstrap_options': ['--own'],
              'after_total_outage': 'Start it by hand.', 'workload': {'clients': 2},
              'client': {'environment': {'OWN': '1'}}, 'keys_client': {'environment': {'OWN': '1'}}}
SCRIPT = '''
calls_any_own_client() {
    grep -qs /called "$1" "own-$1" || return 0
    rm -f called
    timeout 10 sever run "$1" >&2 &
    while [ ! -e called ] && kill -0 $! 2>/dev/null; do sleep 0.02; done
    kill $! 2>/dev/null
    wait $!
    [ -e called ]
}
for file in way-*.yaml; do
    way=$(sed -n '1s/# //p' "$file")
    if sever validate "$file" >&2 && calls_any_own_client "$file"; then
        echo "pass $way"
    else
        echo "fail $way"
    fi
done
'''
Keys = dict[str, Any]
# A way has a name, keys for the system, keys for the cluster, and perhaps a workload.
Way = tuple[str, Keys, Keys, str | None]


def list_changes(system: Keys) -> Iterator[Way]:
    yield 'as it is', {}, {}, None
    yield 'with the port in the cluster', {'port': None}, {'ports': {'client': 7000}}, None
    for kind in 'set', 'queue', 'register', 'unique-keys':
        yield f'with the workload {kind}', {}, {}, kind
    for key, value in OWN_VALUES.items():
        yield f'with its own {key}', {key: value}, {}, None
    for key, value in system.items():
        yield f'without {key}', {key: None}, {}, None
        for inner in value if isinstance(value, dict) else []:
            yield f'without {key}.{inner}', {key: {inner: None}}, {}, None
            yield f'restating {key}.{inner}', {key: {inner: value[inner]}}, {}, None


def list_replaced_clients(system: Keys) -> Iterator[Way]:
    no_driver = dict.fromkeys(system.keys() & {'driver'})
    no_client = dict.fromkeys(system.keys() & {'driver', 'client'})
    no_inner_keys = dict.fromkeys(system.get('client', {}))
    usual = system.get('workload', {}).get('kind')
    kinds = dict.fromkeys([usual if usual in OWN_CLIENTS else 'set', 'unique-keys'])
    for kind, form in itertools.product(kinds, ('commands', 'program')):
        client = OWN_CLIENTS[kind] if form == 'commands' else OWN_PROGRAM
        own = f'own {form} for {kind}'
        yield f'{own} in the system', no_driver | {'client': client}, {}, kind
        yield f'{own} key by key', no_driver | {'client': no_inner_keys | client}, {}, kind
        yield f'{own} in the cluster', {}, {'client': client}, kind
        yield f'{own} after a removal', no_client, {'client': client}, kind


def read_system(path: Path) -> Keys:
    system = yaml.safe_load(path.read_text())
    base = system.pop('from', None)
    return (read_system(path.with_stem(base)) if base else {}) | system


def make_job(path: Path) -> Job:
    files, bundled = {}, read_system(path)
    ways = itertools.product([*list_changes(bundled), *list_replaced_clients(bundled)],
                             ('in the experiment', 'in a system file'))
    for number, ((name, keys, cluster, kind), place) in enumerate(ways):
        system, file = {'from': path.stem} | keys, f'way-{number:03}.yaml'
        if place == 'in a system file':
            files[f'own-{file}'] = json.dumps(system)
            system = f'./own-{file}'
        experiment = {'name': 'way', 'nemesis': {'faults': ['kill']},
                      'cluster': {'nodes': 1, 'command': 'sleep 99', 'system': system} | cluster}
        if kind:
            experiment['workload'] = {'kind': kind, 'clients': 2, 'rate': 10}
        files[file] = f'# {name}, {place}\n{json.dumps(experiment)}\n'
    return Job(SCRIPT, files)


class ExtendedSystems(UntimedCommands):
    def __init__(self, tree: Path, new_build: Path, concurrency: int) -> None:
        jobs = {f'extended/{path.stem}': make_job(path)
                for path in sorted(tree.glob('chaos/systems/*.yaml'))}
        super().__init__(jobs, tree / 'build', new_build, concurrency, is_isolated=True)

    def read_outputs(self, result: Result, printed: str, directory: Path) -> None:
        lines = [line.split(' ', 1) for line in printed.splitlines()]
        result.document = {'expectations': [{'expectation': way, 'verdict': verdict}
                                            for verdict, way in lines]}
