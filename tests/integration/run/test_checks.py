"""Tests `check` steps and leaders on real nodes."""
import json
from pathlib import Path

from harness import CANNOT_RUN, FAIL, PASS, sever

REQUIRES = ['namespaces']
CLUSTER = {'nodes': 2, 'command': 'sleep 600',
           'ports': {'client': 7000}, 'system': 'client', 'client': {'role': 'echo leader'}}


def run(status, *timeline, out='out', **keys):
    experiment = {'name': 'checks', 'duration': '200ms', 'cluster': CLUSTER,
                  'timeline': timeline, 'expect': ['no node crashes']}
    Path('checks.yaml').write_text(json.dumps(experiment | keys))
    return sever(status, 'run', 'checks.yaml', '--out', out)


def check(script, at='end', **keys):
    return {'at': at, 'check': {'command': ['sh', '-c', script]} | keys}


def test_a_failure_is_quoted_and_replayed():
    assert 'first line' in run(FAIL, check('echo first" "line; echo last; false', node='all'))
    assert 'first line' in Path('out/report.html').read_text()
    assert '{at: end, check: {node: "all"' in Path('out/replay.yaml').read_text()
    assert 'fails even without faults' in sever(CANNOT_RUN, 'shrink', 'out')


def test_each_failed_check_is_named():
    checks = [f'  - {{at: end, check: {{command: [sh, -c, "echo {word}; exit 3"], '
              'needs_fault: true}}' for word in ('duplicated', 'lost')]
    Path('two.yaml').write_text('\n'.join([
        'name: two', 'duration: 200ms', f'cluster: {json.dumps(CLUSTER)}', 'timeline:', *checks,
        'expect: [no node crashes]']))
    output = sever(FAIL, 'run two.yaml')
    assert 'duplicated; the check on line 6 failed too' in output and 'lost' in output


def test_a_known_failure_of_one_check_does_not_cover_another():
    known, other = check('false', needs_fault=True, node='all'), check('exit 3', needs_fault=True)
    for status, checks, entries in ((PASS, [known], 1), (FAIL, [known, other], 1),
                                    (PASS, [known, other], 2)):
        Path('known.yaml').write_text(json.dumps({
            'name': 'known', 'duration': '200ms', 'cluster': CLUSTER, 'timeline': checks,
            'expect': ['no node crashes'], 'expected': ['fail checks pass'] * entries}))
        assert ('more checks failed' in sever(status, 'test known.yaml')) == (status == FAIL)


def test_one_known_failure_covers_only_one_check():
    Path('known.yaml').write_text(json.dumps({
        'name': 'known', 'duration': '200ms', 'cluster': CLUSTER,
        'timeline': [check('false', needs_fault=True), check('exit 3', needs_fault=True)],
        'expect': ['no node crashes'], 'expected': ['fail checks pass']}))
    sever(FAIL, 'test known.yaml')


def test_a_final_check_gets_the_node_that_a_random_fault_has_killed():
    server = ['python3', '-m', 'http.server', '--bind', '{address}', '{port.http}']
    ask = 'curl -fs --noproxy "*" -o /dev/null {address.n1}:{port.http}'
    run(None, check(ask), duration='60s', cluster={'nodes': 1, 'ports': {'http': 8000},
                                                   'command': server},
        workload={'command': ['sh', '-c', f'while {ask}; do sleep 0.02; done']},
        nemesis={'faults': ['kill'], 'interval': '2s'}, expect=['checks pass'])
    assert 'PASS     checks pass' in Path('out/report.txt').read_text()


def test_the_run_waits_for_retries():
    script = 'echo >>attempts; test $(wc -l <attempts) = 5'
    assert 'in attempt 5' in run(PASS, check(script, at='100ms', retry='60s'))


def test_a_check_that_hangs_fails():
    assert 'was killed' in run(FAIL, check('sleep 600', within='100ms', retry='200ms'))


def test_only_a_final_check_gets_the_history():
    script = 'test -f {history}'
    run(PASS, check(script), check(script, node='n2'), out='with space')
    assert "'at: end'" in run(CANNOT_RUN, check(script, at='0s'))


def test_a_missing_program_is_a_broken_test():
    run(CANNOT_RUN, {'at': 'end', 'check': 'no-such-program'}, out='plain')
    scripts = 'no-such-program', 'no-such-program | grep 7', '! no-such-program'
    output = run(CANNOT_RUN, *(check(script, retry='10m') for script in scripts))
    assert output.count('FAILED  line') == len(scripts), output


def test_a_check_after_a_failed_preparation_is_no_finding():
    run(CANNOT_RUN, {'at': '0s', 'run': 'false'}, check('false'))


def test_a_missing_key_is_not_a_missing_program():
    run(FAIL, check('echo hash: k1: not found; false'))


def test_a_check_whose_line_never_comes_is_untested():
    step = check('true', at='0s') | {'when': {'logs': 'never', 'within': '100ms'}}
    assert 'was skipped' in run(CANNOT_RUN, step)


def test_a_witness_comes_back_in_a_run_with_triggers():
    cluster = CLUSTER | {'command': ['sh', '-c', 'while echo tick; do sleep .1; done'],
                         'without_clients': {'n2': 'voting'}}
    run(PASS, {'when': 'tick', 'kill': 'n2', 'for': '100ms'}, cluster=cluster, duration='1s')


def restarting_cluster(**policy):
    """A node exits with 12 while it has the file `broken`, and counts its starts in `starts`."""
    script = 'echo >>starts; until test -e broken; do sleep .05; done; exit 12'
    return CLUSTER | {'command': ['sh', '-c', script], 'restart': {'when': 12} | policy}


def test_the_restart_policy_applies_during_a_final_check():
    script = 'touch broken; until test $(wc -l <starts) -gt 1; do sleep .05; done; rm broken'
    run(PASS, check(script, node='n1'), cluster=restarting_cluster())


def test_a_node_that_is_left_without_a_majority_may_keep_exiting():
    run(PASS, {'at': '0s', 'kill': 'n2'},
        {'at': '100ms', 'run': {'node': 'n1', 'command': 'touch broken'}},
        check('until test $(wc -l <starts) -gt 2; do sleep .05; done', at='100ms', node='n1'),
        cluster=restarting_cluster(within='1s'))


def test_two_leaders_fail_and_are_drawn():
    output = run(FAIL, duration='3s', expect=['at most one leader'])
    assert 'n1 and n2 led at the same time' in output
    assert 'class="bad overlap"' in Path('out/report.html').read_text()
