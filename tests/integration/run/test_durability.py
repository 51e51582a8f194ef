"""Checks that power losses expose each mistake of durability_stores.py, and blame no twin.

`test_durability.py DIRECTORY` tries ten seeds of random faults instead, for make bench-power."""
import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import durability_stores

REQUIRES = ['root', 'namespaces', 'fuse']
STORES = durability_stores.STORES
PROGRAM = Path(durability_stores.__file__).resolve()
SEEDS = range(1, 11)
PASS, FAIL, UNKNOWN = 0, 1, 3

EXPERIMENT = '''
name: %(store)s
cluster:
  network: lab
  nodes: 1
  system: client
  command: [%(python)s, -S, "%(program)s", %(store)s]
  ports: {client: 8080}
  disk: {names: %(names)s}
  ready: {within: 30s}
  client:
    ready: {get: "http://{address}:8080/"}
    add: {put: "http://{address}:8080/{value}"}
    final: {get: "http://{address}:8080/"}
workload: {kind: set, clients: 2, rate: 50, timeout: 200ms}
expect: [no acknowledged write lost]
'''
# Unlike a scripted run, a replay waits for a node that is still restarting when the load ends.
AWAIT_RESTARTS = 'replay: true\n'


def write_experiment(store, faults):
    values = {'store': store, 'names': STORES[store][1], 'python': sys.executable,
              'program': PROGRAM}
    Path(f'{store}.yaml').write_text(EXPERIMENT % values + faults)
    return f'{store}.yaml'


def run(path, out, variant, *options):
    return subprocess.run(['sever', 'run', path, '--out', out, *options, '--', variant],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def find_mistake(store, path):
    """Returns the first seed with which the store loses an acknowledged write."""
    for seed in SEEDS:
        done = run(path, f'{store}-{seed}', 'mistake', '--seed', str(seed))
        if done.returncode == FAIL:
            return seed
        if done.returncode != PASS:
            print(done.stdout, file=sys.stderr)
    return None


def check_store(store):
    """Some operations complete before each power loss, however slow the machine is."""
    steps = ''.join(
        f'  - {{at: {100 * i + 100}ms, for: 10ms, power-off: '
        f'{{node: all, torn: true, during: {STORES[store][2]}, skip: {8 + i}}}}}\n'
        for i in range(3))
    path = write_experiment(store, f'{AWAIT_RESTARTS}duration: 600ms\ntimeline:\n{steps}')
    seed = find_mistake(store, path)
    assert seed, f'No seed exposed the mistake of {store}.'
    print(f'Seed {seed} exposed the mistake of {store}.', flush=True)
    done = run(f'{store}-{seed}/replay.yaml', f'{store}-twin', 'twin', '--variations=0')
    assert done.returncode == PASS, done.stdout
    assert done.stdout.count(f'the power failed during a {STORES[store][2]}') >= 3, done.stdout


def test_mistakes_fail_and_twins_pass():
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(check_store, STORES))


def test_a_replay_keeps_the_drawn_aims():
    def steps(out):
        return re.findall(r'power-off: \{.*?\}', Path(out, 'replay.yaml').read_text())

    faults = 'duration: 2s\nnemesis: {faults: [power-off], interval: 50ms, quiet: 1s}\n'
    store = 'response_before_sync'
    seed = find_mistake(store, write_experiment(store, faults))
    assert seed and 'during: ' in str(steps(f'{store}-{seed}'))
    run(f'{store}-{seed}/replay.yaml', 'again', 'twin', '--variations=0')
    assert steps('again') == steps(f'{store}-{seed}')


def test_a_missed_aim_has_no_effect():
    faults = '''duration: 600ms
timeline:
  - {at: 0s, power-off: {node: all, during: sync, skip: 5}}
  - {at: 50ms, power-off: {node: all, during: rename}, for: 10ms}
'''
    done = run(write_experiment('preallocation', faults), 'out', 'twin')
    assert done.returncode not in (PASS, FAIL), done.stdout
    assert 'the rename that the step waited for never came' in done.stdout, done.stdout


def test_a_missed_class_lists_those_that_occurred():
    faults = """duration: 600ms
timeline:
  - {at: 0s, power-off: {node: all, during: sync, class: "*.wal"}, for: 10ms}
"""
    done = run(write_experiment('durability_of_rename', faults), 'out', 'twin')
    assert re.search(r"never came; the syncs during the wait had the classes .*'new > \.'",
                     done.stdout), done.stdout


def test_kills_and_errors_wait_for_a_class_of_sync():
    """The killed sync has no effect, so the power loss after it undoes the rename."""
    faults = AWAIT_RESTARTS + '''duration: 500ms
timeline:
  - {at: 0s, kill: {node: n1, during: sync, class: "new > .", skip: 2}}
  - {at: 50ms, power-off: n1, for: 10ms}
  - {at: 100ms, disk: {node: n1, fault: fsync-error, during: sync, class: "n*"}, for: 1ms}
'''
    done = run(write_experiment('atomicity_across_calls', faults), 'out', 'twin')
    assert "the fault came during a sync of the class 'new > .'" in done.stdout, done.stdout
    assert 'the power loss undid the changes to 2 names' in done.stdout, done.stdout
    assert "failed; the fault came during a sync of the class 'n*'" in \
        Path('out/journal.json').read_text()
    assert "sync('new')" in Path('out/n1/log').read_text()
    assert re.findall('class: "(.*?)"', Path('out/replay.yaml').read_text()) == ['new > .', 'n*']


def test_a_failure_names_the_undone_rename():
    faults = AWAIT_RESTARTS + '''duration: 500ms
timeline: [{at: 0s, power-off: {node: n1, during: write, skip: 8}, for: 10ms}]
'''
    done = run(write_experiment('durability_of_rename', faults), 'out', 'mistake')
    assert done.returncode == FAIL and '    lost: rename new to set\n' in done.stdout, done.stdout
    assert re.search(r'(?s)<details class="loss"[^>]* open>.*<b>lost</b></td><td>rename new to set',
                     Path('out/report.html').read_text())


def test_a_torn_write_is_recorded_with_its_offset():
    faults = AWAIT_RESTARTS + '''duration: 500ms
timeline:
  - {at: 0s, run: {node: n1, command: [sh, -c, "yes a | head -c 20480 >db; sync db;
      yes b | dd of=db bs=8k seek=1 count=1 iflag=fullblock conv=notrunc"]}}
  - {at: 200ms, power-off: {node: n1, torn: true, seed: 1, during: sync, skip: 40}, for: 10ms}
'''
    run(write_experiment('response_before_sync', faults), 'out', 'twin')
    loss, = map(json.loads, Path('out/power-losses.jsonl').read_text().splitlines())
    torn, = (operation for operation in loss['operations'] if operation['fate'] == 'torn')
    assert (torn['path'], torn['offset'], torn['length']) == ('db', 8192, 8192)
    assert torn['lost_sectors'] == Path('out/n1/data/db').read_bytes()[8192:16384].count(b'a') / 256
    assert loss['operations'][-1]['fate'] == 'interrupted'
    assert torn['time_ns'] < loss['time_ns'] < loss['before_ns'] < loss['after_ns']


def test_most_seeds_and_their_replays_keep_the_files_of_the_first_start():
    faults = 'duration: 1s\nnemesis: {faults: [power-off], interval: 100ms, quiet: 300ms}\n'
    path = Path(write_experiment('response_before_sync', faults))
    wrapper = """sh, -c, 'test -e id || seq 9999 >id; sync .; exec "$@"', sh, """
    path.write_text(path.read_text().replace('command: [', 'command: [' + wrapper))

    def keeps_id(file, out, *options):
        run(file, out, 'twin', '--variations=0', *options)
        assert Path(out, 'power-losses.jsonl').exists()
        return Path(out, 'n1/data/id').read_text().split() == list(map(str, range(1, 10000)))

    assert keeps_id(path, 'synced', '--seed=1')
    assert keeps_id('synced/replay.yaml', 'replayed', '--seed=3')
    assert not keeps_id(path, 'unsynced', '--seed=3')


def test_the_page_shows_an_aimed_fault_after_its_wait():
    faults = AWAIT_RESTARTS + '''duration: 500ms
timeline: [{at: 0s, kill: {node: n1, during: rename, skip: 50, within: 300ms}, for: 10ms}]
'''
    done = run(write_experiment('preallocation', faults), 'out', 'twin')
    page = Path('out/report.html').read_text()
    bar, = re.findall(r'data-begin="([\d.]+)"[^>]*><title>kill', page)
    event, = re.findall(r'data-at="([\d.]+)".*<td>kill', page)
    assert min(float(bar), float(event)) >= 0.3, (bar, event, done.stdout)


def test_a_power_loss_does_not_wait_for_the_stopped_disk():
    """The sync keeps the directory locked, so looking up the removed file would block forever."""
    Path('locked.yaml').write_text('''
name: locked directory
duration: 500ms
cluster:
  network: lab
  nodes: 1
  command: [raftkv, --id, n1, --bind, "{address}", --peers, "n1={address}:1", --data, "{dir}/kv"]
  also:
    remover:
      - python3
      - -c
      - |
        import os, tempfile
        directory = os.open("{dir}", os.O_RDONLY)
        while True:
            file, path = tempfile.mkstemp(dir="{dir}")
            os.unlink(path)
            os.fsync(directory)
            os.close(file)
  ports: {client: 6379}
  ready: {within: 30s}
timeline: [{at: 100ms, power-off: {node: all, during: rename, skip: 20}, for: 10ms}]
expect: [no node crashes]
''')
    done = subprocess.run(['sever', 'run', 'locked.yaml', '--out', 'out'], timeout=60,
                          capture_output=True, text=True)
    assert 'the power failed during a rename' in done.stdout, done.stdout + done.stderr


def search_store(store):
    faults = 'duration: 10s\nnemesis: {faults: [power-off], interval: 200ms, quiet: 3s}\n'
    path = write_experiment(store, faults)
    twins = [run(path, f'{store}-twin-{seed}', 'twin', '--seed', str(seed)) for seed in SEEDS]
    return find_mistake(store, path), [done.returncode for done in twins]


def search():
    print('| mistake | names | first failing seed | passes of the twin |\n|---|---|---|---|')
    with ThreadPoolExecutor(len(STORES)) as pool:
        results = list(pool.map(search_store, STORES))
    for store, (seed, twins) in zip(STORES, results):
        print(f'| {store.replace("_", " ")} | {STORES[store][1]} | {seed or "none"} '
              f'| {twins.count(PASS)} of {len(twins)} |')
    sys.exit(not all(seed and set(twins) - {UNKNOWN} == {PASS} for seed, twins in results))


if __name__ == '__main__':
    os.chdir(sys.argv[1])
    search()
