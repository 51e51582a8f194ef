"""Tests how `sever report` merges the parts of a search."""
import json
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path
from urllib.parse import unquote
from xml.etree import ElementTree

from harness import CANNOT_RUN, FAIL, PASS, UNKNOWN, sever

REQUIRES = ['namespaces']
CLUSTER = {'nodes': 3, 'ports': {'client': 6379, 'peer': 16379}, 'ready': {'within': '30s'},
           'peers': '{name}={address}:{port.peer}',
           'command': 'raftkv --id {name} --bind {address} -p {port.client} '
                      '--peer-port {port.peer} --peers {peers} --data {dir}/db'}


def write(**sections):
    Path('test.yaml').write_text(json.dumps({
        'name': 'test', 'duration': '1s', 'expect': ['no node crashes'], 'cluster': CLUSTER,
        'workload': {'kind': 'register', 'clients': 3, 'rate': 30}} | sections))


def write_failing():
    write(vars={'action': ['refuse', 'exit'], 'unused': [1, 2]}, duration='4s',
          name='test {var.unused}', arguments=['--on-minority', '{var.action}'],
          timeline=[{'at': '500ms', 'isolate': 'n1'}], expect=['minority shuts down within 3s'])


def simulate(out, seed, count, *words):
    return sever(None, 'sim', 'test.yaml', '--seed', seed, '--search', count, '--keep-going',
                 '--no-shrink', '--jobs', 1, '--json', '--out', out, *words)


def merge(status, *parts, count=None):
    """Returns the JSON verdict, after checking that JUnit and the page agree with it."""
    shutil.rmtree('merged', ignore_errors=True)
    result = sever(status, 'report', *parts, '--parts', count or len(parts), '--json',
                   '--out', 'merged')
    junit = ElementTree.parse('merged/junit.xml').getroot()
    assert (junit.get('failures') != '0') == (status == FAIL)
    assert (junit.get('failures') == junit.get('errors') == '0') == (status == PASS)
    assert ('class="verdict pass"' in Path('merged/index.html').read_text()) == (status == PASS)
    return result


def assert_refused(message, *parts, **options):
    obstacle = merge(CANNOT_RUN, *parts, **options)['obstacle']
    assert message in obstacle, obstacle


def assert_same(merged, whole):
    for key in 'seed', 'verdict', 'expectations', 'again':
        assert merged[key] == whole[key], (merged[key], whole[key])
    for key in whole['searched'].keys() - {'page'}:
        assert merged['searched'][key] == whole['searched'][key], key


def linked_reports():
    links = re.findall(r'href="([^"#]*report.html)"', Path('merged/index.html').read_text())
    return {os.path.relpath(Path('merged', unquote(link)).resolve(strict=True)) for link in links}


def test_the_parts_add_up_to_the_undivided_search():
    write_failing()
    for part in ('a', 1, 1), ('b', 2, 12), ('c', 14, 3):
        simulate(*part)
    merged = merge(FAIL, 'c', 'a', 'b')
    assert_same(merged, simulate('whole', 1, 16))
    causes = merged['searched']['distinct_causes']
    assert causes[0]['shared_values'] == {'action': 'refuse'}
    assert merged['directory'] + '/report.html' in linked_reports()
    assert 'they all drew action=refuse' in sever(FAIL, 'report a b c --parts 3', stderr=None)
    assert 'absent' in merge(FAIL, 'b', 'absent')['obstacle']
    assert merge(FAIL, 'b', 'whole')['searched']['distinct_causes'] == causes
    assert sever(PASS, 'report b whole', stderr=None) == 'b/report.html\nwhole/report.html\n'


def test_one_part_provides_the_coverage_that_another_lacks():
    write(duration='4s', expect=['minority stops within 1s'],
          nemesis={'faults': ['partition'], 'interval': '1s', 'quiet': '1s'})
    whole = simulate('whole', 1, 30)
    seed = next(cause['seeds'][0] for cause in whole['searched']['distinct_causes']
                if cause['kind'] == 'drawn-faults')
    simulate('a', seed, 1)
    simulate('b', seed + 1, 20)
    merge(UNKNOWN, 'a')
    assert_same(merge(PASS, 'a', 'b'), simulate('both', seed, 21))


def test_an_omitted_or_repeated_part_prevents_a_pass():
    write()
    for number in 1, 2, 3:
        simulate(f'count-{number}', 2 * number, 2)
        sever(PASS, 'sim', 'test.yaml', '--time', '1ms', '--seed', 1000 * number,
              '--out', f'time-{number}')
    os.mkdir('empty')
    for kind in 'count', 'time':
        parts = {f'{kind}-{number}' for number in (1, 2, 3)}
        merge(PASS, *parts)
        for omitted in parts:
            assert_refused('but 2 directories', *parts - {omitted}, count=3)
            assert '--parts' in sever(UNKNOWN, 'report', *parts - {omitted}, '--verbose',
                                      stderr=None)
    assert_refused('but 3 directories', *parts, count=2)
    assert_refused('No such file', 'part-*')
    assert_refused('no seeds.jsonl', 'count-1', 'empty')
    assert_refused('repeats seeds', 'count-1', './count-1')
    assert_refused('missing or stale', 'count-1', 'count-2', 'time-3')
    simulate('overlap', 3, 2)
    assert merge(CANNOT_RUN, 'count-1', 'overlap')['searched']['seeds'] == 3


def test_a_part_of_another_search_is_not_counted():
    write(vars={'name': 'a'}, name='{var.name}')
    simulate('a', 1, 1)
    for words in ['--set', 'name=b'], ['--duration', '2s'], ['--', '--heartbeat', '40ms']:
        simulate('b' + words[0], 2, 1, *words)
        assert_refused(words[0], 'a', 'b' + words[0])
    write()
    simulate('c', 2, 1)
    assert_refused('differs from a in the experiment file', 'a', 'c')


def test_a_damaged_log_prevents_a_pass():
    write()
    simulate('a', 1, 3)
    log = Path('a/seeds.jsonl')
    text = log.read_text()
    lines = text.splitlines(keepends=True)
    for damaged in ['', '[]\n', '\0\n', text[:-9], text * 2, text.replace('"seed":3', '"seed":4'),
                    text.replace('"draws":{}', '"draws":{"a":[]}'),
                    *(text.replace(line, '') for line in lines)]:
        log.write_text(damaged)
        merge(CANNOT_RUN, 'a')


def stop_a_search(out, number, awaited):
    log = Path(out, 'seeds.jsonl')
    with subprocess.Popen(['sever', 'sim', 'test.yaml', '--time', '1m', '--keep-going', '--jobs',
                           '1', '--out', out], stdout=subprocess.DEVNULL) as search:
        while not (log.exists() and re.search(f'"verdict":"{awaited}".*\n', log.read_text())):
            assert search.poll() is None
            time.sleep(0.01)
        search.send_signal(number)
    return out


def test_an_unfinished_part_can_fail_but_not_pass():
    write()
    assert_refused('interrupted', stop_a_search('a', signal.SIGTERM, 'pass'))
    assert_refused('unfinished', stop_a_search('b', signal.SIGKILL, 'pass'))
    write_failing()
    merge(FAIL, stop_a_search('c', signal.SIGKILL, 'fail'))


def test_real_parts_can_move_but_must_test_the_same_program():
    def search(out, seed, script='exec raftkv "$@"', settings=''):
        """Runs in a checkout of its own, and keeps only what an artifact would."""
        checkout = Path(f'checkout-{seed}')
        checkout.mkdir()
        (checkout / 'node.sh').write_text(script)
        (checkout / 'node.conf').write_text(settings)
        sever(FAIL, 'run', shutil.copy('test.yaml', checkout), '--search', 1, '--seed', seed,
              '--out', checkout / 'out')
        shutil.copytree(checkout / 'out', out, ignore=shutil.ignore_patterns('.*', '*.sock'))
        shutil.rmtree(checkout)
    command = CLUSTER['command'].replace('raftkv', 'sh {experiment_dir}/node.sh')
    write(cluster=CLUSTER | {'nodes': 1, 'command': command, 'files': ['node.conf']},
          expect=['logs never match "."'])
    search('a #1', 1)
    search('b', 2)
    search('c', 3, 'exec raftkv "$@" # This is another build.')
    result = merge(FAIL, 'a #1', 'b', 'c')
    assert result['directory'] == 'a #1/seed-1'
    assert linked_reports() == {'a #1/seed-1/report.html', 'b/seed-2/report.html'}
    assert re.fullmatch('c: .* in the program .*/node.sh', result['obstacle']), result['obstacle']
    sever(FAIL, 'report', 'a #1', 'b')
    search('d', 3, settings='fsync no')
    assert 'in the file node.conf' in merge(FAIL, 'b', 'd')['obstacle']


def test_programs_that_only_later_seeds_draw_are_compared():
    def search(out, seed):
        return sever(FAIL, 'run', 'test.yaml', '--search', 2, '--seed', seed, '--keep-going',
                     '--jobs', 2, '--json', '--out', out)['searched']['values']['v']
    command = CLUSTER['command'].replace('raftkv', 'sh {experiment_dir}/{var.v}.sh')
    write(vars={'v': ['old', 'new']}, cluster=CLUSTER | {'nodes': 1, 'command': command},
          expect=['logs never match "."'])
    for name in 'old.sh', 'new.sh':
        Path(name).write_text('exec raftkv "$@"')
    assert search('a', 1)['old']['fail'] == 2
    Path('old.sh').write_text('exec raftkv "$@" # This is another build.')
    assert search('b', 3)['old']['fail'] == 1
    assert merge(FAIL, 'a', 'b')['obstacle'].endswith('/old.sh')
