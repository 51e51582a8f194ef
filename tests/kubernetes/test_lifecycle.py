"""Pods and severds come and go, and nothing is left behind."""
import contextlib
import os
import signal
import threading
import time
from ipaddress import ip_address

import pytest

import cluster
from cluster import CHATTER_PORT, SERVER_PORT, SERVICE_PORT, run, severds, until
from traffic import is_cut

REPLACEMENTS = int(os.environ.get('SEVER_REPLACEMENTS', 10))
ISOLATE_A = [{'name': 'alone', 'isolate': 'a'}]


def assert_a_is_isolated(trio):
    assert [name for name, path in trio.paths.items() if not is_cut(path)] == []


def inject(trio, **spec):
    trio.set_rules(partitions=ISOLATE_A, paused=['b', 'c'], **spec)
    assert_a_is_isolated(trio)
    assert trio.b.is_paused() and trio.c.is_paused()


def await_no_faults(trio, seconds=15):
    trio.await_connectivity(seconds)
    until(lambda: trio.a.query() and trio.b.query() and trio.c.query(), 'all programs run', seconds)


def drain(receiver):
    count = 0
    receiver.setblocking(False)
    with contextlib.suppress(BlockingIOError):
        while receiver.recv(100):
            count += 1
    return count


def next_address(trio, host):
    """Predicts the address of the host's next pod, so that packets can await it."""
    network = 'ptp' if trio.name.endswith('-routed') else 'bridge'
    last = cluster.STATE / host / 'var/lib/cni/networks' / network / 'last_reserved_ip.0'
    return str(ip_address(last.read_text()) + 1)


@contextlib.contextmanager
def sending(senders, addresses):
    def send():
        while not done.wait(0.01):
            for sender in senders:
                for address in addresses:
                    sender.sendto(b'leak', address)
    done, thread = threading.Event(), threading.Thread(target=send)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def test_a_replaced_pod_stays_cut(each_trio):
    trio = each_trio
    targets = [f'{path.target[0]}:{path.target[1]}' for path in trio.paths.values()]
    service = trio.create_service('new', CHATTER_PORT)['clusterIP'], SERVICE_PORT
    trio.set_rules(partitions=[{'name': 'alone', 'links': ['new<->b', 'new<->c']}])
    leaked, sent = [], 0
    with trio.b.socket(port=SERVER_PORT) as b, trio.c.socket(port=SERVER_PORT) as c:
        try:
            for number in range(REPLACEMENTS):
                trio.delete_pod('new')
                host = ('h1', 'h2')[number % 2]
                with sending([b, c], [service, (next_address(trio, host), CHATTER_PORT)]):
                    trio.create_pod('new', host, targets)
                    new = trio.pod('new')
                    counters = until(lambda: (now := new.query()) and now.rounds > 100 and now,
                                     'the new pod has sent for a while')
                leaked.append((drain(b) + drain(c), counters.datagrams))
                sent += counters.rounds * len(targets)
            print(f'{REPLACEMENTS} pods sent {sent} datagrams. Leaked out and in: {leaked}')
            assert leaked == [(0, 0)] * REPLACEMENTS
            assert trio.lapses() == 0

            trio.set_rules()  # Without the cut, the same method does see traffic.
            with sending([b, c], [(new.address, CHATTER_PORT)]):
                until(lambda: drain(b) and drain(c) and new.query(10).datagrams, 'traffic flows')
        finally:
            trio.delete_pod('new')


def test_pause_stops_the_program_and_resumes_it(trio):
    before = trio.b.query(10)
    trio.set_rules(paused=['b'])
    assert not trio.b.query() and trio.c.query(10)
    trio.set_rules()
    assert trio.b.query(10).started == before.started


def test_a_killed_pod_stays_down_and_keeps_its_cut(trio):
    def restarts():
        return trio.get_pod('c')['status']['containerStatuses'][0]['restartCount']
    before, count = trio.c.query(10), restarts()
    trio.set_rules(partitions=ISOLATE_A, killed=['c'])
    assert not trio.c.query()
    deadline = time.monotonic() + 5  # kubelet restarts a container at once the first time.
    while time.monotonic() < deadline:
        assert not trio.c.query()
    trio.set_rules(partitions=ISOLATE_A)
    assert until(trio.c.query, 'c runs again').started > before.started
    until(lambda: restarts() > count, 'kubelet reports the restart')
    assert_a_is_isolated(trio)
    assert trio.lapses() == 0


def test_deleting_the_resource_ends_its_faults(trio):
    inject(trio)
    assert 'finalizers' not in trio.api('GET', f'{trio.rulesets}/test')['metadata']
    trio.delete_rules()
    await_no_faults(trio)
    until(lambda: not severds(supervisors=False), 'the child severds have exited')


@contextlib.contextmanager
def api_server_unreachable():
    run('nft', 'table ip outage { chain input { type filter hook input priority 0; '
        'iifname br0 tcp dport 6443 drop; }; }')
    try:
        yield
    finally:
        run('nft', 'delete table ip outage')


def test_faults_expire_while_the_api_server_is_unreachable(trio):
    trio.set_rules(partitions=ISOLATE_A, paused=['b'], duration='10s')
    with api_server_unreachable():
        assert_a_is_isolated(trio)
        assert trio.b.is_paused()
        await_no_faults(trio, 20)
    assert all(report['expired'] for report in trio.reports())


def test_an_unreachable_api_server_is_survived_and_reported(trio):
    trio.severctl('adopt', 'app=test')
    trio.severctl('isolate', 'a')
    with api_server_unreachable():
        failure = trio.severctl('cut', 'b', 'c', status=None)
        assert failure.returncode != 0
        assert 'h1' in failure.stdout and 'h2' in failure.stdout, failure.stdout
        assert_a_is_isolated(trio)
    until(lambda: trio.severctl('heal', status=None).returncode == 0, 'the hosts answer again')
    trio.await_connectivity(15)


@contextlib.contextmanager
def kubelets_stopped():
    kubelets = [pid for pid, words in cluster.processes().items() if words[0] == 'kubelet']
    for pid in kubelets:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in kubelets:
            os.kill(pid, signal.SIGCONT)


def kill_severds(supervisors):
    pids = severds(supervisors)
    assert len(pids) == len(cluster.HOSTS)
    for pid in pids:
        os.kill(pid, signal.SIGKILL)


def test_killing_the_severds_ends_all_faults_until_they_restart(trio):
    inject(trio)
    with kubelets_stopped():  # They would restart the severds before the test could look.
        kill_severds(supervisors=True)
        await_no_faults(trio, 5)
        assert not severds(supervisors=False)
    assert all(report['lapses'] > 0 for report in trio.await_rules())
    assert_a_is_isolated(trio)
    assert trio.b.is_paused()


def test_killing_the_child_severds_is_reported_as_a_fail_open_interval(trio):
    until(lambda: not severds(supervisors=False), 'the children of earlier tests have exited')
    trio.set_rules(partitions=ISOLATE_A)
    kill_severds(supervisors=False)
    until(lambda: all(report['lapses'] and not report['problem'] for report in trio.reports()),
          'both hosts have recovered and report a lapse')
    trio.await_rules()
    assert_a_is_isolated(trio)


@pytest.fixture
def reinstall():
    yield
    cluster.install_sever()


def test_deleting_the_daemonset_ends_all_faults(trio, reinstall):
    inject(trio)
    run('kubectl', '-n', 'sever-system', 'delete', 'daemonset', 'severd', '--cascade=foreground')
    await_no_faults(trio, 5)
    assert not severds(supervisors=True) and not severds(supervisors=False)
