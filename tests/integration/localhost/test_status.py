"""Tests what `severctl status` and the page learn about a cluster on localhost."""
import json
import re
import subprocess

from localhost import ctl, prepare, wrap

REQUIRES = ['namespaces']


def test_the_status_has_the_ports_the_cut_links_and_the_refused_faults():
    prepare()
    with wrap(script='python3 member.py 7001 & python3 member.py 7002 & wait'):
        ctl('wait ready :7001 :7002')
        ctl('cut n2->n1')
        assert re.search(r'^n1 +- +ready\b', ctl('status'), re.M)
        assert 'cut-1: 1 link cut: n2->n1\n' in ctl('status')
        assert 'links' not in json.loads(ctl('status --json'))
        terminal = subprocess.check_output(['script', '-qec', 'severctl status', '/dev/null'],
                                           stdin=subprocess.DEVNULL, text=True)
        assert re.search(r'^n\d +:7001 +- +ready', terminal, re.M)
        ctl('pause n1')
        [node] = json.loads(ctl('status --json'))['active']['nodes']
        assert node['refused_faults'] == ['new-address', 'power-off', 'disk']
