"""A wrap reports what happens in a data directory. tests/integration/sever-disk has the details."""
import os
import shutil
from pathlib import Path

from harness import wait_until
from localhost import ask, ctl, prepare, screen, wrap

REQUIRES = ['namespaces', 'fuse']


def setup_function():
    prepare()


def test_conflicts_and_recoveries_are_reported():
    os.mkdir('data')
    Path('data/server.conf').write_text('old')
    with wrap('--data', 'n1=data', script='python3 member.py 7001'):
        Path('data/server.conf').write_text('edited')
        assert '{dir}' not in ctl('power-off n1 --for 100ms --wait') + screen()
        wait_until(lambda: ask(7001))
        assert 'conflict: server.conf was changed outside' in screen()
        assert ask(7001, 'open("data/server.conf").read()') == 'edited'
        ask(7001, 'store("data/orders", True)')
        shutil.copytree('data', 'interrupted')
        Path('data/orders').write_text('mine')
    kept, = Path('data').glob('.sever-conflicts/*/orders')
    assert str(kept.relative_to('data')) in screen()
    assert (Path('data/orders').read_text(), kept.stat().st_size) == ('mine', 100000)
    shutil.rmtree('../out')
    with wrap(script='python3 member.py 7001'):
        assert 'start with --data NODE=interrupted' in screen()
    shutil.rmtree('../out')
    with wrap('--data', 'n1=interrupted', script='python3 member.py 7001'):
        assert 'has recovered' in screen()
        assert ask(7001, 'os.path.getsize("interrupted/orders")') == '100000'
