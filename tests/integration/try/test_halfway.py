"""Tests the key `series`, and the random faults that interrupt work halfway. The tutorial's test
plays such a row of `sever try`."""
import json
import os
import shutil
from pathlib import Path

import yaml
from harness import CANNOT_RUN, PASS, sever

REQUIRES = ['namespaces', 'curl']
EXAMPLE = Path(os.environ['SEVER_SOURCE_DIR'], 'examples/payment')
SHOP = """
name: shop
cluster: {network: localhost, procfile: Procfile, nodes: {bank: 8400, shop: 8300}}
probes:
  order: {post: "http://localhost:8300/orders/1", nodes: [shop], every: 50ms, timeout: 2s}
expect: [no node crashes, serves again]
"""


def write_shop(faults):
    shutil.copytree(EXAMPLE, '.', dirs_exist_ok=True)
    Path('e.yaml').write_text(SHOP + faults)


def test_a_series_is_one_episode_and_needs_an_effect_only_as_a_whole():
    write_shop("""
duration: 3s
audit: {each_fault: true}
timeline:
  - {at: 1s, delay: {link: shop->bank, by: 10ms, match: udp}, for: 200ms, series: 1}
  - {at: 1.5s, kill: bank, for: 200ms, series: 1}
""")
    sever(PASS, 'run e.yaml --out out')
    episode, = json.loads(Path('out/faults.json').read_text())
    assert len(episode['steps']) == 2 and 'no_effect' not in episode
    Path('e.yaml').write_text(Path('e.yaml').read_text().replace('series: 1', 'series: 2', 1))
    assert 'NO EFFECT' in sever(CANNOT_RUN, 'run e.yaml')


def test_the_random_nemesis_plays_a_series_that_its_replay_keeps():
    write_shop('duration: 12s\nnemesis: {faults: [pause, halfway], interval: 200ms, quiet: 2s}\n')
    sever(PASS, 'run e.yaml --seed 1 --out out')
    steps = yaml.safe_load(Path('out/replay.yaml').read_text())['timeline']
    hold, pause = [step for step in steps if 'series' in step][:2]
    assert hold['series'] == pause['series']
    assert hold['fault']['link'].endswith('->' + pause['pause'])
    sever(PASS, 'validate out/replay.yaml')
    write_shop('nemesis: {faults: [halfway]}\n')
    assert 'add kill' in sever(CANNOT_RUN, 'validate e.yaml')
