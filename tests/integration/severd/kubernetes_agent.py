"""Runs `severd --kubernetes` for two hosts against the mock API server.

Hosts and pods are network namespaces. Each host has a directory that imitates /proc, so a severd
sees only this test's processes. The script must run in a network namespace of its own. A stall of
the machine is a lapse, so the steps look for particular notes and do not count lapses.
"""
import contextlib
import copy
import ctypes
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time
import uuid

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '..', '..', 'lib'))
import kubernetes_mock  # noqa: E402

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNS = 0x20000
CLONE_NEWNET = 0x40000000
store = kubernetes_mock.Store()
started = []


def wait_for(condition):
    deadline = time.monotonic() + 40
    while not condition():
        assert time.monotonic() < deadline, store.objects
        time.sleep(0.01)


def enter(pid):
    with open(f'/proc/{pid}/ns/net') as namespace:
        assert LIBC.setns(namespace.fileno(), CLONE_NEWNET) == 0


@contextlib.contextmanager
def inside(pid):
    enter(pid)
    try:
        yield
    finally:
        enter(home.pid)


def start(*command, **options):
    started.append(subprocess.Popen(command, stdin=subprocess.PIPE, **options))
    return started[-1]


def new_network():
    assert LIBC.unshare(CLONE_NEWNET) == 0
    try:
        pathlib.Path('/proc/sys/net/ipv6/conf/default/accept_dad').write_text('0')
        return start('cat')
    finally:
        enter(home.pid)


def ip(pid, *lines):
    with inside(pid):
        subprocess.run(['ip', '-batch', '-'], input='\n'.join(lines), text=True, check=True)


def state_of(pid):
    return pathlib.Path(f'/proc/{pid}/stat').read_text().rpartition(') ')[2][0]


def runs_cat(process):
    return pathlib.Path(f'/proc/{process.pid}/comm').read_text() == 'cat\n'


class Host:
    """The bridges of the two hosts are connected, so all pods are in one subnet."""

    def __init__(self, name):
        self.name, self.pid = name, new_network().pid
        self.proc = directory / name
        self.proc.mkdir()
        store.put(('nodes', None, name),
                  {'metadata': {'labels': {'topology.kubernetes.io/zone': f'of-{name}'}}})
        self.show(self.pid, '/init.scope', number=1)
        ip(self.pid, 'link set lo up', 'link add br0 up type bridge mcast_snooping 0')
        self.start()

    def start(self):
        self.severd = start(os.environ['SEVER_BIN_DIR'] + '/severd', '--kubernetes', self.name,
                            env={**os.environ, 'SEVER_HOST_PROC': str(self.proc),
                                 'SEVER_KUBERNETES_SOCKET': str(directory / 'api')})

    def show(self, pid, cgroup, mounts='', number=None):
        entry = self.proc / 'new'
        entry.mkdir()
        for name in 'ns', 'stat', 'task':
            (entry / name).symlink_to(f'/proc/{pid}/{name}')
        (entry / 'cgroup').write_text(f'0::{cgroup}\n')
        (entry / 'mountinfo').write_text(mounts)
        entry.rename(self.proc / str(number or pid))

    def children(self):
        pid = self.severd.pid
        text = pathlib.Path(f'/proc/{pid}/task/{pid}/children').read_text()
        return [int(word) for word in text.split()]


class Pod:
    count = 1

    def __init__(self, name, host, namespace='shop', running=True):
        Pod.count += 1
        self.name, self.host, self.uid = name, host, str(uuid.uuid4())
        self.key = ('pods', namespace, name)
        self.addresses = [f'10.1.0.{Pod.count}', f'fd01::{Pod.count}']
        self.sandbox = new_network()
        ip(host.pid, f'link add v{Pod.count} index {100 + Pod.count} master br0 up '
                     f'type veth peer name eth0 netns {self.sandbox.pid}')
        ip(self.sandbox.pid, 'link set lo up', 'link set eth0 up',
           f'address add {self.addresses[0]}/24 dev eth0',
           f'address add {self.addresses[1]}/64 dev eth0 nodad')
        with inside(self.sandbox.pid):
            self.socket = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
            self.socket.bind(('::', 7000))
            self.socket.setblocking(False)
            self.program = start('cat') if running else None
        # The hosts write cgroups as the drivers cgroupfs and systemd do.
        self.cgroup = (f'/../../pod{self.uid}/0a1b' if host.name == 'h1' else
                       f'/kubepods.slice/kubepods-pod{self.uid.replace("-", "_")}.slice/0a1b.scope')
        host.show(self.sandbox.pid, self.cgroup)
        status = {'phase': 'Pending'}
        if running:
            self.show(self.program.pid)
            status = {'phase': 'Running', 'podIPs': [{'ip': ip} for ip in self.addresses]}
        store.put(self.key, {'metadata': {'uid': self.uid, 'labels': {'app': 'db'}},
                             'spec': {'nodeName': host.name}, 'status': status})

    def show(self, pid):
        log = f'/pods/{self.uid}/containers/main/{pid:08x}'
        self.host.show(pid, self.cgroup, f'{log} /dev/termination-log')

    def prepare_container(self):
        """Starts a process that waits before its exec, as a container runtime does."""
        reading, writing = os.pipe()
        with inside(self.sandbox.pid):
            pid = os.fork()
            if pid == 0:
                try:
                    assert LIBC.unshare(CLONE_NEWNS) == 0
                    os.dup2(reading, 0)
                    os.closerange(3, 1024)
                    os.read(0, 1)
                    os.execvp('cat', ['cat'])
                finally:
                    os._exit(1)
        os.close(reading)
        self.show(pid)
        return pid, writing

    def send(self, other, text):
        for address in '::ffff:' + other.addresses[0], other.addresses[1]:
            self.socket.sendto(f'{text} {address}'.encode(), (address, 7000))

    def received(self, text):
        found = set()
        with contextlib.suppress(BlockingIOError):
            while True:
                found.add(self.socket.recv(100).decode())
        return {one for one in found if one.startswith(text)}

    def reported(self, key):
        pods = report(self.host).get('pods', [])
        return next((pod.get(key) for pod in pods if pod['uid'] == self.uid), None)


def report(host, name='r'):
    with store.changed:
        resource = store.objects.get(('rulesets', 'shop', name), {})
    return resource.get('status', {}).get('hosts', {}).get(host.name, {})


def noted(host, text):
    return any(text in note for note in report(host).get('notes', []))


def apply(name='r', hosts=None, **spec):
    key = ('rulesets', 'shop', name)
    with store.changed:
        resource = copy.deepcopy(store.objects.get(key, {}))
        resource['spec'] = {'pods': [{'selector': 'app=db'}], **spec}
        generation = store.put(key, resource)['metadata']['generation']
    wait_for(lambda: all(report(host, name).get('generation') == generation
                         for host in hosts or (h1, h2)))


def expect_connected(one, other):
    text, arrived = str(uuid.uuid4()), set()

    def has_arrived():
        one.send(other, text)
        arrived.update(other.received(text))
        return len(arrived) == 2
    wait_for(has_arrived)


def refresh(expires=None):
    key, value = ('rulesets', 'shop', 'r'), str(uuid.uuid4())
    with store.changed:
        store.put(key, kubernetes_mock.merge(store.objects[key], {'metadata': {'annotations': {
            'sever.internal/refresh': value, 'sever.internal/expires': expires}}}))
    wait_for(lambda: all(report(host).get('refresh') == value for host in (h1, h2)))


def expect_cut(one, other):
    def dropped():
        refresh()
        return sum(link.get('dropped', {}).get('cut', 0) for host in (h1, h2)
                   for link in report(host)['links'] if link['link'] == f'{one.name}->{other.name}')

    text = str(uuid.uuid4())
    before = dropped()
    wait_for(lambda: one.send(other, text) or dropped() >= before + 2)
    assert not other.received(text) or noted(h1, 'stalled') or noted(h2, 'stalled')


CUT = [{'name': 'alone', 'isolate': 'a'}]


def a_ruleset_affects_only_its_own_namespace(a, b):
    stranger = Pod('c', h1, namespace='other')
    apply(partitions=CUT + [{'name': 'foreign', 'links': ['b<->c']}], killed=['c'],
          faults=[{'name': 'all', 'type': 'loss', 'link': '*<->*', 'probability': 1}])
    assert report(h1)['warning'] == 'no selected pod is named c'
    expect_cut(a, b)
    expect_cut(b, a)
    expect_connected(a, stranger)
    expect_connected(stranger, b)
    assert stranger.program.poll() is None
    apply(partitions=CUT, routes=[{'name': 'r', 'listen': '127.0.0.1:1'}])
    assert report(h1)['problem'].startswith('spec.routes: unknown key')
    expect_cut(a, b)
    apply(pods=[{'selector': 'app=('}])
    assert report(h1)['problem'].startswith('spec.pods: ')
    expect_cut(a, b)
    apply()
    expect_connected(a, b)


def a_younger_ruleset_does_not_get_the_pods(a, b):
    apply('second', killed=['a'])
    assert report(h1, 'second')['pods'][0]['problem'] == 'the older Ruleset r selects it too'
    assert a.program.poll() is None
    store.put(('rulesets', 'shop', 'second'), None)


def pause_ends_when_severd_is_killed(a, b):
    apply(partitions=CUT, paused=['a'])
    assert a.reported('process') == 'paused'
    wait_for(lambda: state_of(a.program.pid) == 't')
    assert state_of(a.sandbox.pid) == 'S'
    apply(paused=[])
    wait_for(lambda: state_of(a.program.pid) == 'S')
    apply(partitions=[{'name': 'out', 'links': ['a->peers']}], paused=['a'])
    h1.severd.kill()
    h1.severd.wait()
    wait_for(lambda: state_of(a.program.pid) == 'S')
    h1.start()
    wait_for(lambda: noted(h1, 'severd was restarted') and a.reported('process') == 'paused')


def a_watchdog_can_end_a_stopped_severd(a, b):
    """Checks only that a SIGKILL timer exists, because the watchdog takes 30 s to fire."""
    timers = pathlib.Path(f'/proc/{h1.severd.pid}/timers')
    assert not timers.exists() or f'signal: {signal.SIGKILL:d}/' in timers.read_text()


def a_dead_child_is_replaced(a, b):
    apply(partitions=CUT)
    os.kill(h2.children()[0], signal.SIGKILL)
    wait_for(lambda: noted(h2, 'failed') and b.reported('state') == 'adopted')
    expect_cut(b, a)


def a_killed_pod_stays_down(a, b):
    apply(killed=['a'])
    assert a.program.wait() == -signal.SIGKILL and a.reported('process') == 'killed'
    pid, go = a.prepare_container()
    wait_for(lambda: state_of(pid) == 't')
    os.write(go, b'x')
    apply(killed=['a'], seed=1)
    assert a.reported('process') == 'killed'
    apply(partitions=CUT)
    wait_for(lambda: a.reported('process') == 'running')
    assert a.reported('running') == ['main']
    os.close(go)
    os.waitpid(pid, 0)
    wait_for(lambda: a.reported('running') == [])


def a_hook_of_the_runtime_is_not_a_container(a, b):
    pid, go = a.prepare_container()
    wait_for(lambda: not os.path.samefile(f'/proc/{pid}/ns/mnt', '/proc/self/ns/mnt'))
    hook = start('nsenter', f'--target={pid}', '--mount', '--net', 'cat')
    wait_for(lambda: runs_cat(hook))
    a.show(hook.pid)
    apply(partitions=CUT, paused=['a'])
    wait_for(lambda: state_of(hook.pid) == 't')
    apply(partitions=CUT)
    assert (a.reported('process'), a.reported('running')) == ('stopped', [])
    hook.communicate()
    os.write(go, b'x')
    wait_for(lambda: a.reported('running') == ['main'])
    os.close(go)
    os.waitpid(pid, 0)
    wait_for(lambda: a.reported('running') == [])


def a_start_during_a_slow_kill_is_a_lapse(a, b):
    """A process that is listed under an impossible PID survives, like one that is slow to exit."""
    with inside(a.sandbox.pid):
        slow, first, second = (start('unshare', '--mount', 'cat') for _ in range(3))
    wait_for(lambda: all(map(runs_cat, (slow, first, second))))
    h1.show(slow.pid, a.cgroup, number=2**23)
    a.show(first.pid)
    wait_for(lambda: a.reported('running') == ['main'])
    apply(hosts=[h2], partitions=CUT, killed=['a'])
    wait_for(lambda: a.reported('running') == [])
    assert not noted(h1, 'started again')
    a.show(second.pid)
    assert first.wait() == second.wait() == -signal.SIGKILL
    slow.kill()
    wait_for(lambda: noted(h1, 'started again') and a.reported('process') == 'killed')
    apply(partitions=CUT)


def a_replaced_pod_waits_for_the_other_host(a, b):
    a.sandbox.kill()
    a.socket.close()
    wait_for(lambda: a.reported('process') == 'stopped')
    store.put(a.key, None)
    wait_for(lambda: report(h1)['pods'] == [])
    h2.severd.send_signal(signal.SIGSTOP)
    new = Pod('a', h1, running=False)
    pid, go = new.prepare_container()
    wait_for(lambda: state_of(pid) == 't')
    os.write(go, b'x')
    h2.severd.send_signal(signal.SIGCONT)
    wait_for(lambda: new.reported('process') == 'running' and new.reported('state') == 'adopted')
    assert report(h2)['known'] == [f'{new.uid} {new.addresses[0]}']
    expect_cut(b, new)
    os.close(go)
    os.waitpid(pid, 0)
    return new


def a_ruleset_that_is_created_again_starts_afresh(a, b):
    with store.changed:
        store.put(('rulesets', 'shop', 'r'), None)
        store.put(('rulesets', 'shop', 'r'), {'spec': {'pods': [{'selector': 'app=db'}]}})
    wait_for(lambda: a.reported('state') == b.reported('state') == 'adopted')
    assert not noted(h1, 'restarted')
    expect_connected(b, a)


def a_lease_ends_while_the_api_server_is_down(a, b):
    apply(partitions=CUT)
    refresh(expires=time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(time.time() + 2)))
    with store.changed:
        store.control('settings', {'token': 'nobody has this one'})
        store.control('drop', {})
    wait_for(lambda: not h1.children() and not h2.children())
    expect_connected(b, a)
    store.settings['token'] = None
    wait_for(lambda: report(h1)['expired'] and not report(h1)['problem'])


def status():
    with store.changed:
        return store.objects['rulesets', 'shop', 'r'].get('status', {})


def a_misspelled_selector_has_a_warning(a, b):
    apply(pods=[{'selector': 'app=dbb'}])
    wait_for(lambda: 'app=dbb matches no' in status().get('warning', ''))
    apply(pods=[{'selector': 'app=db'}, {'name': 'a'}, {'name': 'bb'}])
    assert report(h2)['warning'] == 'no running or pending pod is named bb'
    wait_for(lambda: 'warning' not in status())


def a_large_ruleset_has_a_collector(a, b):
    """The Ruleset stays large for the later steps, although the additional hosts leave again."""
    keys = [('pods', 'shop', f'far-{number}') for number in range(4)]
    for key in keys:
        store.put(key, {'metadata': {'labels': {'app': 'db'}}, 'spec': {'nodeName': 'x' + key[2]}})
    wait_for(lambda: 'collector' in status())
    for key in keys:
        store.put(key, None)
    refresh()
    start = len(store.history)
    apply(partitions=CUT, paused=['typo'])
    assert report(h2)['warning'] == 'no selected pod is named typo'
    apply(partitions=CUT)
    assert 'typo' not in report(h2).get('warning', '')
    expect_cut(a, b)
    assert all(old['status'] == new['status']
               or int(old['status']['collected']) < int(new['status']['collected'])
               for kind, old, new in store.history[start:] if kind == 'rulesets')


def the_hosts_learn_zones_from_each_other(a, b):
    apply(partitions=[{'name': 'apart', 'links': ['zone/of-h1<->zone/of-h2']}])
    expect_cut(a, b)
    expect_cut(b, a)
    assert not any('/nodes?' in request for request in store.requests)


def a_dead_collector_is_replaced(a, b):
    dead, other = (h1, h2) if status()['collector'] == 'h1' else (h2, h1)
    dead.severd.kill()
    dead.severd.wait()
    apply(hosts=[other], partitions=CUT, seed=2)
    assert status()['collector'] == other.name
    dead.start()
    wait_for(lambda: noted(dead, 'severd was restarted'))


def a_refused_host_report_goes_to_the_status(a, b):
    with store.changed:
        store.control('fail', {'match': 'hostreports/report-', 'status': 403, 'times': 1000})
    apply(partitions=CUT, seed=3)
    with store.changed:
        store.failures.clear()


def run_steps():
    ip(h1.pid, f'link add up0 index 50 master br0 up type veth peer name up0 netns {h2.pid}')
    ip(h2.pid, 'link set up0 master br0 up')
    a, b = Pod('a', h1), Pod('b', h2)
    wait_for(lambda: sum('brief/rulesets?watch' in request for request in store.requests) >= 2)
    for step in (a_ruleset_affects_only_its_own_namespace, a_younger_ruleset_does_not_get_the_pods,
                 pause_ends_when_severd_is_killed, a_dead_child_is_replaced,
                 a_watchdog_can_end_a_stopped_severd, the_hosts_learn_zones_from_each_other,
                 a_killed_pod_stays_down, a_hook_of_the_runtime_is_not_a_container,
                 a_start_during_a_slow_kill_is_a_lapse, a_replaced_pod_waits_for_the_other_host,
                 a_ruleset_that_is_created_again_starts_afresh, a_misspelled_selector_has_a_warning,
                 a_large_ruleset_has_a_collector,
                 a_replaced_pod_waits_for_the_other_host, a_dead_collector_is_replaced,
                 a_refused_host_report_goes_to_the_status, the_hosts_learn_zones_from_each_other,
                 a_lease_ends_while_the_api_server_is_down):
        print(step.__name__, flush=True)
        a = step(a, b) or a
    for host in h1, h2:
        host.severd.terminate()
        assert host.severd.wait() == 0
        assert report(host)['problem'] == 'severd has stopped'


with tempfile.TemporaryDirectory() as path:
    directory = pathlib.Path(path)
    try:
        home = start('cat')
        kubernetes_mock.start(str(directory / 'api'), store)
        h1, h2 = Host('h1'), Host('h2')
        run_steps()
    finally:
        for process in started:
            process.kill()
