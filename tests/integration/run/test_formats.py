"""Release ce0ddc52 wrote the files in formats/, in which only the replays' `paths` were changed.

tests/integration/shrink/replays has replays from before the key `format`."""
import json
import shutil
from pathlib import Path

from harness import PASS, sever

REQUIRES = ['namespaces', 'fuse', 'redis-server']
STORED = Path(__file__).resolve().parent / 'formats'


def test_a_replay_of_each_format_plays_all_of_its_steps():
    for version in range(2, 12):
        replay = STORED / f'replay-{version}.yaml'
        sever(PASS, 'sim', replay, '--out', f'out-{version}')
        journal = json.loads(Path(f'out-{version}/journal.json').read_text())
        assert len(journal['timeline']) >= replay.read_text().count('- {at: ') > 0


def test_the_saved_tests_of_a_correct_store_pass_unchanged():
    shutil.copytree(STORED / 'project', '.', dirs_exist_ok=True)
    Path('data').mkdir()
    sever(PASS, 'test chaos-tests --no-skips')
