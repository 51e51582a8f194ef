"""Gives the tests access to the cluster of cluster.sh, and to no other.

The tests run on the machine that contains the cluster. So they can open sockets inside a pod's
network namespace, time both directions with one clock, and signal the cluster's processes.
"""
import collections
import contextlib
import ctypes
import http.client
import json
import os
import socket
import ssl
import subprocess
import time
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
EXAMPLES = SOURCE / 'examples/kubernetes'
BUILD = Path(os.environ.get('SEVER_BUILD_DIR', SOURCE / 'build'))
STATE = Path(os.environ.get('SEVER_CLUSTER_DIR', SOURCE / 'build/kubernetes/cluster')).resolve()
HOSTS = {'h1': '198.51.100.11', 'h2': '198.51.100.12'}
GROUP = '/apis/sever.internal/v1alpha1'
ZONE = 'topology.kubernetes.io/zone'
SERVER_PORT, SERVICE_PORT, CHATTER_PORT = 7000, 80, 7001
TIMEOUT_S = 90
LIBC = ctypes.CDLL(None, use_errno=True)

Chatter = collections.namedtuple('Chatter', 'started rounds datagrams connections')


def is_in_test_cluster():
    try:
        first = (STATE / 'pid').read_text().strip()
        return (os.environ.get('KUBECONFIG') == str(STATE / 'admin.conf')
                and os.path.samefile('/proc/self/ns/net', f'/proc/{first}/ns/net'))
    except OSError:
        return False


def until(condition, what, seconds=TIMEOUT_S, interval=0.1):
    """Returns the first true result of a function."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f'waited {seconds} s until {what}'
        time.sleep(interval)
    return result


def run(*command, status=0, **options):
    """Returns all output of a command, and checks its exit status unless that is None."""
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True,
                          stderr=subprocess.STDOUT, timeout=600, **options)
    assert status in (None, done.returncode), \
        f'{command} exited with {done.returncode}:\n{done.stdout}'
    return done


def cluster_sh(*arguments, **options):
    return run(SOURCE / 'tests/kubernetes/cluster.sh', *arguments, **options)


class Api:
    """Sends requests as the administrator, which costs far less than starting kubectl."""

    def __init__(self):
        self.token = (STATE / 'tokens.csv').read_text().split(',')[0]
        self.connection = self.connect()

    @staticmethod
    def connect():
        context = ssl.create_default_context(cafile=STATE / 'ca.crt')
        return http.client.HTTPSConnection('198.51.100.1', 6443, timeout=60, context=context)

    def send(self, method, path, body=None):
        kind = 'json'
        if method == 'PATCH':
            kind = 'json-patch+json' if isinstance(body, list) else 'merge-patch+json'
        self.connection.request(method, path, body and json.dumps(body).encode(), {
            'Authorization': f'Bearer {self.token}', 'Content-Type': f'application/{kind}'})
        return self.connection.getresponse()

    def __call__(self, method, path, body=None):
        """Returns the object in the response, or None for 404."""
        try:
            response = self.send(method, path, body)
        except ConnectionError:  # The server closes idle connections.
            self.connection = self.connect()
            response = self.send(method, path, body)
        text = response.read()
        assert response.status < 300 or response.status == 404, f'{method} {path}: {text}'
        return json.loads(text) if response.status < 300 else None


def processes(cgroup_part=''):
    """Maps the PID of each of the cluster's processes to its arguments."""
    top = Path((STATE / 'cgroups').read_text().split()[1]).name + '/'
    found = {}
    for entry in Path('/proc').glob('[0-9]*'):
        with contextlib.suppress(OSError):
            groups = (entry / 'cgroup').read_text()
            if top in groups and cgroup_part in groups:
                if words := (entry / 'cmdline').read_text().split('\0')[:-1]:
                    found[int(entry.name)] = words
    return found


def severds(supervisors):
    """Returns the PIDs of the DaemonSet's supervisors, or of their children."""
    return [pid for pid, words in processes().items() if Path(words[0]).name == 'severd'
            and any(word.startswith('--kubernetes') for word in words) == supervisors]


def install_sever():
    run('kubectl', 'apply', '-f', EXAMPLES / 'sever.yaml')
    run('kubectl', '-n', 'sever-system', 'rollout', 'status', 'daemonset/severd', '--timeout=120s')


def enter_network(file):
    if LIBC.setns(file.fileno(), 0) != 0:
        raise OSError(ctypes.get_errno(), 'setns')


@contextlib.contextmanager
def in_network_of(pid):
    with open('/proc/thread-self/ns/net') as home, open(f'/proc/{pid}/ns/net') as other:
        enter_network(other)
        try:
            yield
        finally:
            enter_network(home)


def is_ready(pod):
    return bool(pod) and 'deletionTimestamp' not in pod['metadata'] and any(
        (condition['type'], condition['status']) == ('Ready', 'True')
        for condition in pod['status'].get('conditions', []))


class Pod:
    def __init__(self, pod):
        self.name, self.uid = pod['metadata']['name'], pod['metadata']['uid']
        self.host, self.address = pod['spec']['nodeName'], pod['status']['podIP']
        self.sandbox = next(pid for pid, words in processes(self.uid).items()
                            if words == ['sleep', 'infinity'])

    def socket(self, kind=socket.SOCK_DGRAM, port=0):
        with in_network_of(self.sandbox):
            result = socket.socket(type=kind)
        result.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        result.bind(('', port))
        return result

    def query(self, seconds=0.5):
        """Returns the counters of the pod's chatter, or None if it does not answer."""
        with socket.socket(type=socket.SOCK_DGRAM) as client, contextlib.suppress(TimeoutError):
            client.settimeout(seconds)
            client.sendto(b'?', (self.address, CHATTER_PORT))
            return Chatter(*map(int, client.recv(200).split()))

    def is_paused(self):
        """Returns whether any of the pod's programs is stopped by a signal or by ptrace."""
        with contextlib.suppress(OSError):
            return any(Path(f'/proc/{pid}/stat').read_text().rpartition(') ')[2][0] in 'tT'
                       for pid in processes(self.uid))


class Namespace:
    def __init__(self, api, name):
        self.api, self.name = api, name
        self.path = f'/api/v1/namespaces/{name}'
        self.rulesets = f'{GROUP}/namespaces/{name}/rulesets'
        until(lambda: not api('GET', self.path), 'an earlier namespace of this name is gone')
        api('POST', '/api/v1/namespaces', {'metadata': {'name': name}})
        until(lambda: api('GET', f'{self.path}/serviceaccounts/default'), 'the account exists')

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.api('DELETE', self.path)

    def kubectl(self, *arguments, **options):
        return run('kubectl', '-n', self.name, *arguments, **options).stdout

    def create_user(self, directory, *roles):
        """Returns the environment of a new user, who has these roles in this namespace only."""
        self.kubectl('create', 'serviceaccount', 'user')
        for role in roles:
            self.kubectl('create', 'rolebinding', role, '--clusterrole', role,
                         '--serviceaccount', f'{self.name}:user')
        token = self.kubectl('create', 'token', 'user').strip()
        text = (STATE / 'admin.conf').read_text().replace(self.api.token, token)
        path = directory / 'kubeconfig'
        path.write_text(text.replace('user: admin}', f'user: admin, namespace: {self.name}}}'))
        return {**os.environ, 'KUBECONFIG': str(path)}

    def severctl(self, *arguments, **options):
        return run(BUILD / 'bin/severctl', '--kube', '-n', self.name, *arguments, **options)

    def create_pod(self, name, host, arguments=(), app='test', **spec):
        self.api('POST', f'{self.path}/pods', {
            'metadata': {'name': name, 'labels': {'app': app, 'pod': name}},
            'spec': {'nodeSelector': {'kubernetes.io/hostname': host},
                     'terminationGracePeriodSeconds': 1, **spec, 'containers': [{
                         'name': 'main', 'image': 'chatter:latest', 'imagePullPolicy': 'Never',
                         'command': ['chatter', *arguments], 'readinessProbe': {
                             'tcpSocket': {'port': CHATTER_PORT}, 'periodSeconds': 1}}]}})

    def delete_pod(self, name):
        self.api('DELETE', f'{self.path}/pods/{name}')
        until(lambda: not self.get_pod(name), f'{name} is gone')

    def get_pod(self, name):
        return self.api('GET', f'{self.path}/pods/{name}')

    def pod(self, name):
        return Pod(until(lambda: is_ready(pod := self.get_pod(name)) and pod, f'{name} is ready'))

    def create_service(self, pod, target=SERVER_PORT, kind='ClusterIP', name=None):
        """Returns the spec of a new Service for one pod."""
        return self.api('POST', f'{self.path}/services', {
            'metadata': {'name': name or pod},
            'spec': {'type': kind, 'selector': {'pod': pod}, 'publishNotReadyAddresses': True,
                     'ports': [{'name': protocol.lower(), 'protocol': protocol,
                                'port': SERVICE_PORT, 'targetPort': target}
                               for protocol in ('UDP', 'TCP')]}})['spec']

    def write_rules(self, **spec):
        """Creates or replaces the Ruleset `test`, and returns it."""
        spec = {'pods': [{'selector': 'app=test'}], **spec}
        change = [{'op': 'replace', 'path': '/spec', 'value': spec}]
        return self.api('PATCH', f'{self.rulesets}/test', change) or self.api(
            'POST', self.rulesets, {'apiVersion': 'sever.internal/v1alpha1', 'kind': 'Ruleset',
                                    'metadata': {'name': 'test'}, 'spec': spec})

    def set_rules(self, **spec):
        """Writes the Ruleset, and waits until its rules are active on both hosts."""
        self.write_rules(**spec)
        return self.await_rules()

    def await_rules(self, name='test'):
        def all_adopted():
            reports = self.reports(name)
            assert not any(report['problem'] for report in reports), reports
            return all(pod['state'] == 'adopted' for report in reports
                       for pod in report['pods']) and reports
        return until(all_adopted, 'all pods are adopted')

    def reports(self, name='test'):
        """Asks both hosts for new reports of the current generation, and returns them."""
        path, value = f'{self.rulesets}/{name}', str(time.time_ns())
        generation = self.api('PATCH', path, {'metadata': {'annotations': {
            'sever.internal/refresh': value}}})['metadata']['generation']

        def fresh():
            hosts = self.api('GET', path).get('status', {}).get('hosts', {})
            reports = [report for report in hosts.values()
                       if report['refresh'] == value and report['generation'] >= generation]
            return len(reports) == len(HOSTS) and reports
        return until(fresh, 'both hosts have reported', interval=0.03)

    def lapses(self):
        return sum(report['lapses'] for report in self.reports())

    def delete_rules(self):
        self.api('DELETE', self.rulesets)


@contextlib.contextmanager
def masquerading(*addresses):
    """Masquerades the traffic to these ClusterIPs, as kube-proxy's masqueradeAll does."""
    def change(action):
        for host in HOSTS:
            for address in addresses:
                cluster_sh('on', host, 'iptables', '-w', '-t', 'nat', action, 'POSTROUTING',
                           '-m', 'conntrack', '--ctorigdst', address, '-j', 'MASQUERADE')
    change('-I')
    try:
        yield
    finally:
        change('-D')


@contextlib.contextmanager
def untracked_translation(host, address, server, more_rules=''):
    """Translates an address on a host as an eBPF load balancer does, and yields it with a port."""
    cluster_sh('on', host, 'nft', '-f', '-', input=f"""
table ip balancer {{ chain translate {{ type filter hook prerouting priority raw
  ip daddr {address} notrack ip daddr set {server.address}
  ip saddr {server.address} th sport {SERVER_PORT} notrack ip saddr set {address}
  {more_rules}
}}; }}
""")
    try:
        yield address, SERVER_PORT
    finally:
        cluster_sh('on', host, 'nft', 'delete table ip balancer')
