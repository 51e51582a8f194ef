"""Tests which version of the format a file gets."""
import json
import re
from pathlib import Path

from harness import CANNOT_RUN, PASS, sever


def test_init_states_the_newest_format_and_the_schema_allows_it() -> None:
    for out, words in ('example', 'raftkv'), ('command', '--port 8000 -- sleep 1'):
        sever(PASS, f'init --out {out} {words}')
        schema = json.loads(Path(out, 'experiment.schema.json').read_text())
        newest = schema['properties']['format']['maximum']
        [file] = Path(out).glob('*.yaml')
        assert f'\nformat: {newest}\n' in file.read_text()
        file.write_text(file.read_text().replace(f'format: {newest}', f'format: {newest + 1}'))
        assert 'upgrade Sever' in sever(CANNOT_RUN, 'validate', file)


def test_a_replay_states_the_newest_format() -> None:
    sever(PASS, 'init raftkv')
    [file] = Path('raftkv').glob('*.yaml')
    file.write_text(re.sub(r'\nformat: \d+', '', file.read_text()))
    sever(PASS, 'sim', file, '--out', 'out')
    assert '\nformat: 11\n' in Path('out/replay.yaml').read_text()
