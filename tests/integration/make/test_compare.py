"""Tests `make compare-release`, in a repository whose sever is a shell script."""
import json
import os
import runpy
import shutil
import subprocess
from pathlib import Path

REQUIRES = ['git', 'make']
TESTS = Path(__file__).resolve().parents[2]
DECISION = runpy.run_path(f'{TESTS}/compare/decision.py')
Result, find_differences = DECISION['Result'], DECISION['find_differences']
list_promises = runpy.run_path(f'{TESTS}/compare/openapi_promises.py')['list_promises']
parse_changes = runpy.run_path(f'{TESTS}/compare/changelog.py')['parse_changes']
ONE_JOB = ['simulated', '-k', 'simulated/001']
MAKEFILE = '''all build-tests: build/bin/sever
build/bin/sever: sever; install -D sever $@; echo $(CURDIR) >>$(TMPDIR)/builds
'''
RELEASE_TESTS = '''import os
def run(word): assert os.system(f'$SEVER_BIN_DIR/sever {word}') == 0
def test_kept(): run('kept')
def test_lost(): run('lost')
def test_never(): run('never')
'''


def git(*words: str) -> str:
    return subprocess.check_output(['git', '-c', 'user.name=test', '-c', 'user.email=t@localhost',
                                    '-c', 'gc.auto=0', *words], text=True).strip()


def commit(script: str) -> str:
    Path('sever').write_text(f'#!/bin/sh\n{script}\n')
    subprocess.check_call(['install', '-D', 'sever', 'build/bin/sever'])
    git('add', '.')
    git('commit', '-m', 'Change')
    return git('rev-parse', 'HEAD')


def write_changelog(entries: str, heading: str = 'Next release') -> None:
    os.makedirs('chaos/doc', exist_ok=True)
    Path('chaos/doc/CHANGELOG.md').write_text(f'## {heading}\n\n### Verdicts\n\n{entries}\n')


def create_repository(old_script: str, new_script: str) -> str:
    """Returns the commit of the release."""
    for name in 'compare', 'runner', 'lib':
        shutil.copytree(TESTS / name, f'tests/{name}')
    shutil.copy(TESTS / 'run.sh', 'tests')
    os.makedirs('tests/integration/run')
    Path('tests/integration/run/test_old.py').write_text(RELEASE_TESTS)
    Path('Makefile').write_text(MAKEFILE)
    Path('.gitignore').write_text('build\n')
    git('init', '--initial-branch=main')
    release = commit(old_script)
    Path('tests/compare/last-release.txt').write_text(release)
    write_changelog('')
    shutil.rmtree('tests/integration')
    commit(new_script)
    return release


def compare(status: int, *words: str) -> str:
    done = subprocess.run(['tests/compare/main.py', *words], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT,
                          env=os.environ | {'XDG_CACHE_HOME': os.environ['TMPDIR']})
    assert done.returncode == status, done.stdout
    return done.stdout


def with_expectations(**verdicts: str):
    entries = [{'expectation': name, 'verdict': verdict, f'only_if_{verdict}': 1}
               for name, verdict in verdicts.items()]
    return Result('fail', document={'expectations': entries})


def test_only_a_lost_pass_is_a_difference() -> None:
    for verdict in 'fail', 'unknown', 'cannot run', 'skip':
        assert [*find_differences(Result('pass'), Result(verdict))] == ['verdict']
        assert not find_differences(Result(verdict), Result('pass'))
        assert not find_differences(Result('fail'), Result(verdict))
    assert [*find_differences(Result('fail'), Result('fail'), must_pass=True)] == ['verdict']
    old = with_expectations(kept='pass', lost='pass', gone='pass', mended='fail')
    new = with_expectations(mended='pass', lost='unknown', kept='pass')
    assert [*find_differences(old, new)] == ['lost', 'gone']


def test_a_member_may_appear_or_change_but_not_disappear() -> None:
    entry = {'expectation': 'e', 'verdict': 'pass'}
    for old, new, paths in [
            ({'a': 1}, {'a': 2, 'b': 3}, []),
            ({'a': None}, {}, ['.a']),
            ({'a': {'b': 1}}, {'a': None}, ['.a.b']),
            ({'a': [{'b': 1}, {'c': 1}]}, {'a': [{'c': 1}, {'b': 1}]}, []),
            ({'a': [{'b': 1, 'c': 1}]}, {'a': [{'c': 1}]}, ['.a[].b']),
            ({'a': [{'b': 1}]}, {'a': []}, []),
            ({'a': [1]}, {'a': 1}, ['.a[]']),
            ({'details': {'a': 1}, 'warnings': ['a']}, {'details': {}}, []),
            ({'expectations': [entry | {'a': 1}]}, {'expectations': [entry]},
             ['.expectations[].a'])]:
        found = find_differences(Result('pass', document=old), Result('pass', document=new))
        assert [*found] == [f'member {path}' for path in paths]


def test_a_job_may_take_half_as_long_again_plus_ten_seconds() -> None:
    assert not find_differences(Result('pass', 20), Result('pass', 40))
    assert [*find_differences(Result('pass', 20), Result('pass', 41))] == ['time']
    assert not find_differences(Result('cannot run', 0), Result('pass', 41))


def with_rows(**rows: tuple[str, float]):
    entries = [{'fault': name, 'result': result, 'effect': {'length_ns': length_s * 1e9}}
               for name, (result, length_s) in rows.items()]
    return Result('pass', document={'rows': entries})


def test_a_table_may_grow_but_must_keep_its_rows_and_their_pace() -> None:
    old = with_rows(kill=('pass', 4), cut=('pass', 5), clock=('skipped', 0))
    for new, subjects in [
            (with_rows(added=('pass', 800), cut=('pass', 5), kill=('pass', 16)), []),
            (with_rows(kill=('pass', 17)), ['time of row kill', 'row cut']),
            (with_rows(kill=('skipped', 0), cut=('pass', 5)), ['row kill'])]:
        assert [*find_differences(old, new)] == subjects


def test_a_try_must_keep_its_options_and_the_faults_that_it_saves() -> None:
    script = """mkdir saved
echo 'timeline: [{at: 1s, kill: all}, {at: 2s, delay: a b 1s, for: 1s}]' >saved/some.yaml
echo 'nemesis: {faults: [kill, pause]}' >saved/random.yaml
printf '  --for TIME  a text\\n  --json\\n'"""
    create_repository(script, script.replace('delay', 'loss').replace(', pause', '')
                      .replace('--for', '--during').replace(', for: 1s', ''))
    lines = compare(1, 'try', '-k', 'try/options').splitlines()
    assert [line.split(': ')[1] for line in lines if 'FAIL' in line] == [
        'option --for', 'saved fault delay', 'saved random fault pause']


def test_a_break_is_found_and_each_commit_is_built_once() -> None:
    create_repository('exit 0', 'exit 3')
    assert "simulated/001: verdict: it was 'pass', and is 'unknown'" in compare(1, *ONE_JOB)
    commit('true')
    compare(0, *ONE_JOB)
    compare(1, '--new', 'HEAD~', *ONE_JOB)
    assert len(Path('../builds').read_text().split()) == 2


def test_a_difference_that_does_not_repeat_is_only_reported() -> None:
    create_repository('exit 0', f'! mkdir {Path.cwd()}/once')
    assert 'unstable  simulated/001' in compare(0, *ONE_JOB)


def test_the_changelog_accepts_only_the_jobs_and_the_subject_of_an_entry() -> None:
    create_repository('exit 0', 'exit 1')
    entry = '**A lost write fails.** Sync\nit.\n<!-- accepts "verdict" in "x" "sim*/00*" -->'
    write_changelog(entry)
    assert 'announced  simulated/001: verdict: A lost write fails.' in compare(0, *ONE_JOB)
    for old, new in ('verdict', 'time'), ('00*', '002'):
        write_changelog(entry.replace(old, new))
        assert 'describe it in chaos/doc/CHANGELOG.md' in compare(1, *ONE_JOB)
    write_changelog(entry, heading='0.1.0')
    compare(1, *ONE_JOB)
    for old, new in [('**', ''), (' Sync\nit.', ''), ('\n<', '\n\n<'), (' in ', ' '),
                     ('"x"', '"x'), (' -->', '\n-->')]:
        write_changelog(entry.replace(old, new))
        assert 'this comment is invalid' in compare(2, *ONE_JOB)


def test_an_entry_must_name_the_option_or_the_member() -> None:
    [change] = parse_changes('## Next release\n\n**`try --for` and `causes` are gone.** Use none.\n'
                             '<!-- accepts "*" in "*" -->')
    for subject in 'option --for', 'member .searched.causes', 'member .causes[].count', 'verdict':
        assert change.accepts('job', subject), subject
    for subject in 'option --format', 'member .searched.distinct_causes', 'member .none':
        assert not change.accepts('job', subject), subject


def test_the_changelog_of_this_tree_is_valid() -> None:
    text = (TESTS.parent / 'chaos/doc/CHANGELOG.md').read_text()
    assert '\n## Next release\n' in text
    assert all(change.headline().endswith('.') for change in parse_changes(text))


def test_the_old_programs_run_only_the_old_tests_that_fail() -> None:
    create_repository('echo $1 >>$TMPDIR/old; [ $1 != never ]', '[ $1 = kept ]')
    output = compare(1, 'integration')
    assert 'FAIL  integration/run/test_old::test_lost' in output and 'breaks 1 of 3' in output
    assert 'not compared  integration/run/test_old::test_never' in output
    assert sorted(Path('../old').read_text().split()) == ['lost', 'lost', 'never']
    assert 'breaks 0 of 1' in compare(0, 'integration', '-k', 'test_old::test_kept')


def test_a_comparison_that_would_prove_nothing_is_refused() -> None:
    create_repository('exit 2', 'exit 0')
    assert 'cannot differ' in compare(2, '--release', 'HEAD')
    assert 'cannot differ' in compare(2, '--release', 'HEAD~', '--new', 'HEAD~')
    assert 'has no commit' in compare(2, '--release', 'v9')
    assert 'selects no job' in compare(2, 'simulated', '-k', 'nothing')
    assert 'passes nothing' in compare(2, 'simulated')
    git('clone', '--depth=1', Path.cwd().as_uri(), '../shallow')
    os.chdir('../shallow')
    assert 'history is missing' in compare(2)


def test_a_break_still_counts_after_it_has_landed() -> None:
    release = create_repository('exit 0', 'exit 1')
    git('update-ref', 'refs/remotes/origin/main', 'HEAD')
    commit('false')
    assert f'breaks 1 of 1 jobs of {release[:8]}' in compare(1, *ONE_JOB)


def test_an_api_may_grow_but_must_keep_what_it_has_described() -> None:
    reference = {'$ref': '#/components/schemas/Node'}
    body = {'content': {'application/json': {'schema': reference}}}
    node = {'required': ['name'], 'properties': {
        'name': {'type': 'string'}, 'state': {'enum': ['up']}, 'peers': {'items': reference}}}
    operation = {'summary': 'Add', 'parameters': [{'name': 'only', 'in': 'query'}],
                 'requestBody': body, 'responses': {'200': body}}
    text = json.dumps({'paths': {'/nodes': {'post': operation}},
                       'components': {'schemas': {'Node': node}}})

    def breaks(old: str, new: str) -> bool:
        edited = text.replace(old, new)
        return bool(list_promises(json.loads(text)) - list_promises(json.loads(edited)))

    for edit in ('Add', 'Create'), ('Node', 'Member'), ('"up"', '"down", "up"'), \
            ('"state"', '"age": {}, "state"'):
        assert not breaks(*edit), edit
    for edit in [('post', 'put'), ('only', 'just'), ('200', '201'), ('peers', 'others'),
                 ('string', 'integer'), ('"up"', '"on"'), ('["name"]', '[]'),
                 ('["name"]', '["name", "age"]'), ('"query"', '"query", "required": true')]:
        assert breaks(*edit), edit
