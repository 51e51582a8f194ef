"""Tests the shutdown of a node that reaches the majority only through other nodes."""
import os
from pathlib import Path

import yaml
from harness import PASS, sever

REQUIRES = ['namespaces']
EXAMPLE = Path(os.environ['SEVER_SOURCE_DIR'], 'examples/split-brain/shutdown.yaml')


# Each cut includes n4, whose requests for votes give it an effect. Followers do not talk.
# The kill keeps n5 from leading, because n4 would then stay its follower.
def test_a_split_that_misses_a_link_causes_no_crash():
    experiment = yaml.safe_load(EXAMPLE.read_text()) | {
        'duration': '12s', 'workload': {}, 'expect': ['no node crashes'],
        'timeline': [{'at': '0s', 'kill': 'n5', 'for': '3s'},
                     {'at': '4s', 'cut': 'n3<->n4', 'for': '7s'},
                     {'at': '4s', 'cut': 'n1,n2<->n4,n5', 'for': '7s'}]}
    Path('e.yaml').write_text(yaml.safe_dump(experiment))
    assert 'n4 ended by itself' in sever(PASS, 'run e.yaml')
