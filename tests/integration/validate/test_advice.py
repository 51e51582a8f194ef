"""Makes mistakes in an experiment, and validates the example that each error prints."""
import re
import subprocess
from pathlib import Path

KEYS = {
    'name': 'advice', 'duration': '90s', 'expect': '[no node crashes]',
    'cluster': '{network: lab, nodes: 3, command: sleep 60, ports: {client: 1}, leader: a:b}',
    'workload': '{kind: register, clients: 2}',
}


def validate(**keys: str) -> str:
    """Returns the error, or nothing if the file is valid."""
    Path('e.yaml').write_text(''.join(f'{key}: {text}\n' for key, text in (KEYS | keys).items()))
    done = subprocess.run(['sever', 'validate', 'e.yaml'], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False)
    return done.stdout if done.returncode else ''


def validate_step(step: str) -> str:
    timeline = f'[{step}]' if step.startswith('{at') else f'\n- at: 1s\n  {step}'
    error = validate(timeline=timeline)
    if 'it needs network: routes' in error:
        return validate(timeline=timeline, cluster=KEYS['cluster'].replace('lab', 'routes'))
    return error


def examples_in(error: str) -> list[str]:
    match = re.search(r'\(example: (.*)\)$|(?:as in|an example is) ([^;\n]*)', error, re.M)
    return (match[1] or match[2]).split(' or ') if match else []


def test_the_examples_for_every_step_are_valid() -> None:
    examples = set(examples_in(validate_step('for: 1s')))
    for key in subprocess.check_output(['sever', 'help', 'steps'], text=True).split():
        for value in '100ms', 'n1', 'n1 n2', '[n1]', '{zzzzzz: 1}':
            for example in examples_in(validate_step(f'{key}: {value}')):
                is_step = re.match(r'\{at|[a-z-]+: ', example)
                examples.add(example if is_step else f'{key}: {example}')
    assert len(examples) > 20
    for example in examples:
        assert not validate_step(example)


def test_a_guess_gets_the_example_that_it_meant() -> None:
    for guess, meant in (('clock: {node: n1, skew: 5s}', 'offset: +2s'),
                         ('{at: 1s, loss: 10%, from: n1}', 'loss: n1->n2 10%'),
                         ('delay: {from: n1, to: n2}', 'link: n1->n2')):
        [example] = examples_in(validate_step(guess))
        assert meant in example and not validate_step(example)


def test_the_examples_for_the_sections_are_valid() -> None:
    Path('server').symlink_to('/bin/sleep')
    mistakes = [(key, 'x') for key in ('faults', 'checks', 'load', 'nodes', 'time', 'zzzzzz')]
    mistakes += [('cluster', '{env: x}'), ('workload', '{type: x}'), ('workload', '{rps: x}')]
    for key, value in mistakes:
        [example] = examples_in(validate(**{key: value}))
        section, text = example.split(': ', 1)
        assert not validate(**{section: text})
