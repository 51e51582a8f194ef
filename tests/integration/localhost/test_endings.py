"""Tests how shutdowns and lasting outages end a run on localhost."""
import json
from pathlib import Path

from harness import FAIL, sever, wait_until
from localhost import THREE, ask, ctl, prepare, screen, wrap

REQUIRES = ['namespaces']


def setup_function():
    prepare()


def test_an_undeclared_shutdown_leads_to_its_declaration():
    with wrap('--nodes', '3', script=THREE):
        ctl('isolate n1')
        ask(7001, 'os._exit(7)')
        wait_until(lambda: 'exit status 7' in screen())
    assert "add 'minority_exit: [7]'" in ' '.join(screen().split())
    assert 'has violated' not in screen()
    assert "'minority shuts down within" in Path('../out/replay.yaml').read_text()
    assert json.loads(Path('../out/journal.json').read_text())['exits'][0]['without_quorum']


def test_a_missed_deadline_ends_the_wait_for_a_port():
    Path('server.py').write_text('''if 1:
        import http.server, os, signal
        if os.path.exists('lock'):
            signal.pause()
        os.mkdir('lock')
        http.server.HTTPServer(('', 8000), http.server.SimpleHTTPRequestHandler).serve_forever()''')
    Path('test.yaml').write_text(json.dumps({
        'name': 'test', 'duration': '4s', 'expect': ['recovers within 1s'],
        'cluster': {'network': 'localhost', 'launcher': 'python3 server.py', 'nodes': {'a': 8000},
                    'ready': {'within': '30m'}},  # Waiting this long would exceed the test's time.
        'probes': {'page': {'get': 'http://localhost:{port}/', 'every': '100ms'}},
        'timeline': [{'at': '1s', 'kill': 'a', 'for': '500ms'}]}))
    sever(FAIL, 'run', 'test.yaml', '--out', '../out')
