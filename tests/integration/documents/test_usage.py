"""Tests `sever help`, and the parts of the manual that are generated from the help."""
import json
import re
import subprocess

from usage import PROGRAMS, SOURCE, commands_of, generate, help_of, options_of


def ask(*topic: str, status: int = 0) -> str:
    result = subprocess.run(['sever', 'help', *topic], capture_output=True, text=True, check=False)
    assert result.returncode == status, result.stderr
    return result.stderr if status else result.stdout


def test_the_generated_manual_is_current_and_has_every_option() -> None:
    files = generate()
    stale = [path.name for path, text in files.items() if path.read_text() != text]
    assert not stale, 'run make reference'
    lines = set(''.join(files.values()).splitlines(keepends=True))
    for program in PROGRAMS:
        for command in [program, *commands_of(program)]:
            options = options_of(command)
            names = re.findall(r'^  (?:-., |    )?(--[\w-]+)', help_of(command), re.M)
            assert list(options) == names
            assert not set(options.values()) - lines, f'no table has these options of {command}'


def test_the_manual_names_every_command() -> None:
    manual = ''.join(path.read_text() for path in SOURCE.glob('*/doc/*.md'))
    assert not [command for program in PROGRAMS for command in commands_of(program)
                if command not in manual]


def test_every_command_has_help_with_an_example() -> None:
    assert commands_of('sever')[:4] == ['sever try', 'sever wrap', 'sever with', 'sever init']
    assert ask() == help_of('sever')
    for command in commands_of('sever'):
        text = ask(command.split()[1])
        assert text.startswith(help_of(command))
        assert re.search(rf'^Examples?:\s+{command}\b', text, re.M), command


def test_every_step_and_expectation_has_help_with_an_example() -> None:
    """The unit test of the reference checks that the schema has all that the parser knows."""
    schema = json.loads((SOURCE / 'chaos/experiment/experiment.schema.json').read_text())
    steps = {rule['required'][0] for rule in schema['definitions']['step']['oneOf']}
    assert steps == set(ask('steps').splitlines())
    texts = {f'{step}:': ask('step', step) for step in steps}
    expectations = ask('expectations').splitlines()
    assert len(expectations) == len(schema['properties']['expect']['items']['examples'])
    texts |= {name: ask('expectation', name) for name in expectations}
    for name, text in texts.items():
        example = text.split('\n\n')[1]
        assert example.startswith('    ') and (name in expectations or name in example), text
        assert not re.search(r'```|\]\(|^\||^#|^.{101}', text, re.M), text


def test_a_topic_is_found_by_a_sentence_or_suggested_after_a_typo() -> None:
    assert ask('recovers', 'within', '5s') == ask('recovers')
    assert 'sever help step run' in ask('run')
    for typo, topic in ('isolte', 'isolate'), ('shrnk', 'shrink'), ('worklod', 'workload'):
        assert f"did you mean '{topic}'?" in ask(typo, status=2)
    assert 'severctl help lab' in ask('lab')
    assert 'did you mean' not in ask('z' * 1000, status=2)


def test_the_manual_stays_short() -> None:
    """To make room, remove what no user acts on, or what is said twice. Compress no sentence."""
    pages = [path for path in SOURCE.glob('*/doc/*.md') if path.name != 'CHANGELOG.md']
    words = sum(len(path.read_text().split()) for path in pages)
    assert 0 < words < 92_000


def test_other_words_are_searched_in_the_manual() -> None:
    for query, place in {
        'workload': 'WORKLOADS.md', 'cluster': 'CLUSTER.md', 'nemesis': 'RANDOM-FAULTS.md',
        'expect': 'EXPECTATIONS.md', 'limit bandwidth': '#rate', 'kill the leader': '#kill',
        'slow network': '#delay', 'crashes': '#no-node-crashes', 'new-address': '#a-new-address',
        'exit code': '#exit-status', 'GitHub Actions': 'CI.md', 'Procfile': 'LOCALHOST.md',
    }.items():
        text = ask(*query.split())
        assert place in text.splitlines()[0] and text.count('\n') < 30, query
        assert text == ask(query)
        for location in re.findall(r'^  sever help (\S+)$', text, re.M):
            assert ask(location).splitlines()[0].endswith(f'(from {location})')
    assert '`fresh`' in ask('fresh')
    assert ask('limit', 'n1', 'n2', '1MiB') == ask('limit')
    assert 'STEPS.md#snapshot' in ask('STEPS.md') and '#heal' not in ask('STEPS.md#cut')
