"""Runs `sever run` against the mock API server, a fake kubectl and a simulated host.


The fake kubectl records what it is asked, and its `attach` runs the pod's program on this machine.
That program talks to the mock API server, where a thread reports for the only host."""
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import threading

import kubernetes_mock
from harness import wait_until

KUBECTL = '''#!/bin/sh
cd "$(dirname "$0")"
printf '%s\\n' "$@" >>arguments
while [ "${1#--}" != "$1" ]; do shift; done
case $1 in
create)
    cat >>manifests && echo >>manifests
    name=$(grep -o 'sever-run-[0-9a-f]*' manifests | tail -1)
    echo '{"metadata": {"name": "'$name'", "namespace": "shop", "uid": "u1"}}' ;;
get)
    echo "{\\"items\\": [$(cat "${2%%,*}.json" 2>/dev/null)]}" ;;
attach)
    while [ ! -e stored ]; do sleep 0.02; done
    echo $$ >inner
    unset TOKEN
    cd "$(mktemp -d -p .)" && SEVER_KUBERNETES_SOCKET=${PWD%/*}/api exec sever --in-pod ;;
delete)
    echo $2 >>deleted ;;
esac
'''
EXPERIMENT = '''name: pods
duration: %s
cluster:
  kubernetes: {pods: app=db, namespace: '$(a) -b', image: '"i", {x}', files: client}
  system: client
  client: {echo: 'client/echo {address} {value}'}
workload: {kind: echo, clients: 2, rate: 10, timeout: 20s}
timeline: [%s]
expect: [echoes match]
'''
DELETED = {'deletionTimestamp': '2030-01-01T00:00:00Z'}
CUT = '{at: 0s, isolate: db-0}'


class Cluster:
    """`tamper(cluster, spec, report)` may change each report before the host sends it."""

    def __init__(self, timeline=CUT, duration='300ms', tamper=lambda *_: None):
        self.temporary = tempfile.TemporaryDirectory()
        self.path = path = pathlib.Path(self.temporary.name)
        self.store, self.tamper, self.dropped = kubernetes_mock.Store(), tamper, 0
        self.other_hosts = {}
        (path / 'client').mkdir()
        (path / 'e.yaml').write_text(EXPERIMENT % (duration, timeline))
        for name, text in [('kubectl', KUBECTL),
                           ('client/echo', f'#!/bin/sh\necho $1 >>{path}/addresses; echo $2\n')]:
            (path / name).write_text(text)
            (path / name).chmod(0o755)
        self.set_runner({'running': {}})
        self.put_pod('db-0', '127.0.0.10')
        self.put_pod('db-1', '127.0.0.11')
        kubernetes_mock.start(str(path / 'api'), self.store)
        threading.Thread(target=self.serve, daemon=True).start()

    def set_runner(self, state):
        (self.path / 'pods.json').write_text(json.dumps({
            'metadata': {'name': 'runner'},
            'status': {'phase': 'Pending',
                       'containerStatuses': [{'name': 'sever', 'state': state}]}}))

    def put_pod(self, name, address, restarts=0, **patch):
        self.store.put(('pods', 'shop', name), kubernetes_mock.merge({
            'metadata': {'labels': {'app': 'db'}, 'uid': address}, 'spec': {'nodeName': 'h1'},
            'status': {'phase': 'Running', 'podIPs': [{'ip': address}], 'containerStatuses': [
                {'restartCount': restarts, 'containerID': f'{address}/{restarts}',
                 'state': {'running': {}}}]}}, patch))

    def edit(self, old, new):
        path = self.path / 'e.yaml'
        path.write_text(path.read_text().replace(old, new))

    def write_permissions(self):
        rules = json.loads(self.lines('manifests')[1])['items'][1]['rules']
        return [(*rule['verbs'], *rule['resources'], *rule.get('resourceNames', []))
                for rule in rules[1:] if set(rule['verbs']) - {'get', 'list', 'watch'}]

    def lines(self, name):
        path = self.path / name
        return path.read_text().split('\n')[:-1] if path.exists() else []

    def serve(self):
        # A run that is refused never gets this far.
        wait_until(lambda: len(self.lines('manifests')) == 2, timeout_s=float('inf'))
        ruleset = json.loads(self.lines('manifests')[1])['items'][-1]
        self.key = ('rulesets', 'shop', ruleset['metadata']['name'])
        self.store.put(self.key, ruleset)
        (self.path / 'stored').touch()
        with self.store.changed:
            while self.key in self.store.objects:
                changes = len(self.store.history)
                self.report(self.store.objects[self.key])
                if changes == len(self.store.history):
                    self.store.changed.wait()

    def report(self, ruleset):
        """The counters grow only when they are requested, like those of a host that lags."""
        spec, meta = ruleset['spec'], ruleset['metadata']
        refresh = meta.get('annotations', {}).get('sever.internal/refresh', '')
        self.dropped += bool(refresh and spec.get('partitions') and not self.dropped)
        report = {'generation': meta['generation'], 'refresh': refresh, 'lapses': 0, 'notes': [],
                  'contacts': {},
                  'links': [{'link': 'db-0->db-1', 'dropped': {'cut': self.dropped}}]}
        report['pods'] = [
            {'name': key[2], 'uid': pod['metadata']['uid'], 'state': 'adopted', 'process': next(
                (word for word in ('killed', 'paused') if key[2] in spec.get(word, [])), 'running')}
            for key, pod in self.store.objects.items() if key[0] == 'pods']
        self.tamper(self, spec, report)
        status = {'hosts': {'h1': report, **self.other_hosts}}
        if self.key in self.store.objects and ruleset.get('status') != status:
            self.store.put(self.key, {**ruleset, 'status': status})

    def start(self, *words):
        return subprocess.Popen(
            ['sever', *words], cwd=self.path, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={**os.environ, 'PATH': f'{self.path}:{os.environ["PATH"]}'},
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))

    def expect(self, status, text, words=('run', 'e.yaml'), process=None):
        process = process or self.start(*words)
        output = process.communicate()[0]
        assert process.returncode == status and text in output, (process.returncode, text, output)
        return output


def await_answers(cluster, spec, _):
    """Delays a partition until the clients have had answers, without which no run passes."""
    if spec.get('partitions'):
        wait_until(lambda: len(cluster.lines('addresses')) > 4)


def test_a_run_passes_and_follows_a_replaced_pod():
    def replace(cluster, spec, report):
        """The host confirms the first and the last step only when the clients have caught up."""
        await_answers(cluster, spec, report)
        if spec.get('paused'):
            wait_until(lambda: '127.0.0.12' in cluster.lines('addresses'))
        if spec.get('killed') and report['pods'][1]['uid'] == '127.0.0.11':
            cluster.put_pod('db-1', '127.0.0.12')

    cluster = Cluster(CUT + ', {at: 100ms, restart: db-1}, {at: 200ms, pause: db-0, for: 100ms}',
                      '2s', replace)
    verdict = json.loads(cluster.expect(0, '', ('run', 'e.yaml', '--json', '--out', 'my out')))
    assert (verdict['verdict'], verdict['directory']) == ('pass', 'my out'), verdict
    assert verdict['again'].startswith('sever run e.yaml --seed'), verdict
    assert 'pod db-0 is paused' in (cluster.path / 'my out/report.txt').read_text()
    assert 'paths: {files: ., ' in (cluster.path / 'my out/replay.yaml').read_text()
    assert '127.0.0.12' in cluster.lines('addresses')
    assert cluster.lines('arguments').count('--namespace=$(a) -b') == 6
    job, dependents = map(json.loads, cluster.lines('manifests'))
    assert job['spec']['template']['spec']['containers'][0]['image'] == '"i", {x}'
    assert [item['metadata']['ownerReferences'][0]['uid'] for item in dependents['items']] == [
        'u1'] * 4
    assert dependents['items'][1]['rules'][0]['resourceNames'] == [job['metadata']['name']]
    assert cluster.write_permissions() == []
    assert 'job' in cluster.lines('deleted') and cluster.key not in cluster.store.objects


def test_the_pod_gets_secrets_and_the_directory_of_its_files():
    os.environ['TOKEN'] = 'a-canary'
    cluster = Cluster(tamper=await_answers)
    cluster.edit("'client/echo", "'echo token $TOKEN >&2; cd /; {experiment_dir}/client/echo")
    cluster.edit('{echo:', "{read: {get: 'http://{address}/{env.TOKEN}'}, ready: 'true', echo:")
    cluster.expect(0, 'verdict: pass', ('run', 'e.yaml', '--out', 'out'))
    assert 'token ********' in cluster.lines('out/db-0/clients.log')
    assert not [path for path in cluster.path.rglob('*')
                if path.is_file() and b'canary' in path.read_bytes()]


def test_clients_can_use_services():
    def await_clients(cluster, spec, report):
        await_answers(cluster, spec, report)
        if spec.get('partitions'):
            wait_until(lambda: len(set(cluster.lines('addresses'))) > 1)

    for number, status, text in (0, 2, 'there is no Service db-1'), (1, 0, 'verdict: pass'):
        os.environ[f'DB_{number}_SERVICE_HOST'] = f'127.0.0.2{number}'
        cluster = Cluster(tamper=await_clients)
        cluster.edit('files: client', 'files: client, services: true')
        cluster.expect(status, text)
    assert set(cluster.lines('addresses')) == {'127.0.0.20', '127.0.0.21'}


def test_doubtful_reports_never_allow_a_pass():
    def once(action):
        def tamper(cluster, spec, _):
            if spec.get('partitions') and not hasattr(cluster, 'done'):
                cluster.done = action(cluster)
        return tamper

    def late(change):
        return lambda cluster, spec, report: (
            cluster.dropped and not spec.get('partitions') and change(report))

    for status, text, tamper in [
        (2, '(h1: a restart)', late(lambda r: r.update(lapses=1, notes=['a restart']))),
        (2, 'bypass the faults: NodePort', late(lambda r: r['pods'][0].update(bypass='NodePort'))),
        (2, 'severd has stopped', late(lambda r: r.update(problem='severd has stopped'))),
        (2, 'expired', late(lambda r: r.update(expired=True))),
        (2, 'db-1 was deleted or replaced', once(lambda c: c.put_pod(
            'db-1', '127.0.0.11', metadata=DELETED))),
        # The wording depends on whether the watch or the host reports the new pod first.
        (2, 'CANNOT RUN', once(lambda c: c.put_pod('db-1', '127.0.0.12'))),
        (2, 'db-2 has appeared', once(lambda c: c.put_pod('db-2', '127.0.0.12'))),
        (2, 'containers has exited', once(lambda c: c.put_pod('db-2', '127.0.0.12', restarts=1))),
        (1, 'db-1', once(lambda c: c.put_pod('db-1', '127.0.0.11', restarts=1))),
        (2, 'has deleted the Ruleset', lambda cluster, spec, _: (
            cluster.dropped and cluster.store.put(cluster.key, None))),
        (2, 'NO EFFECT', lambda cluster, spec, report: report.update(links=[])),
    ]:
        Cluster(duration='100ms', tamper=tamper).expect(status, text)


def test_the_job_is_deleted_however_the_run_ends():
    def is_gone(pid):
        try:
            return pathlib.Path(f'/proc/{pid}/stat').read_text().split()[2] == 'Z'
        except OSError:
            return True

    for victim, number, status, text in [
        (0, signal.SIGINT, -signal.SIGINT, 'interrupted'),
        (0, signal.SIGKILL, -signal.SIGKILL, ''),
        (1, signal.SIGKILL, 2, 'the connection to pod runner ended'),
        (2, signal.SIGKILL, 2, 'without a verdict, killed by signal 9'),
    ]:
        cluster = Cluster(duration='10m')
        outer = cluster.start('run', 'e.yaml', '--out', 'out')
        wait_until(lambda cluster=cluster: cluster.lines('addresses'))
        inner = cluster.lines('inner')[0]
        run = subprocess.check_output(['pgrep', '-P', inner], text=True).split()[0]
        os.kill(int([outer.pid, inner, run][victim]), number)
        cluster.expect(status, text, process=outer)
        wait_until(lambda cluster=cluster, run=run:
                   'job' in cluster.lines('deleted') and is_gone(run))
        assert (cluster.path / 'out/history.jsonl').exists() == (number == signal.SIGINT)


def test_a_run_with_a_misspelled_node_leaves_no_ruleset_in_the_way_of_the_next():
    cluster = Cluster('{at: 0s, isolate: bd-0}')
    cluster.expect(2, 'unknown node')
    assert cluster.lines('deleted') == ['rulesets.sever.internal', 'job']


def test_a_refused_run_creates_no_resources():
    for timeline, words, text in [
        ('{at: 0s, clock: {node: db-0, offset: +1s}}', ['run'], "can't be shifted"),
        ('{at: 0s, power-off: db-0}', ['run'], "can't have disk faults"),
        ('{at: 0s, rollout: db-0}', ['run'], 'is not a workload'),
        (CUT, ['run', '--hold'], 'severctl --kube'),
        (CUT, ['wrap'], 'severctl --kube'),
        (CUT, ['sim'], "can't simulate pods"),
        (CUT, ['test'], 'add --kubernetes'),
    ]:
        cluster = Cluster(timeline)
        cluster.expect(2, text, [*words, 'e.yaml'])
        assert not cluster.lines('arguments')
    (cluster.path / 'local.yaml').write_text(
        'name: a\nduration: 1s\ncluster: {nodes: 3, command: raftkv, ports: {client: 6379}}\n'
        'workload: {kind: register, clients: 3}\nexpect: [linearizable]\n'
        'timeline: [{at: 0s, delete: n1}]\n')
    for command in 'run', 'sim':
        cluster.expect(2, "needs the key 'kubernetes'", [command, 'local.yaml'])
    (cluster.path / 'client').rename(cluster.path / 'elsewhere')
    cluster.expect(2, 'client: No such file')
    assert not cluster.lines('arguments')
    cluster = Cluster()
    cluster.set_runner({'waiting': {'reason': 'ErrImagePull', 'message': 'not found'}})
    cluster.expect(2, 'ErrImagePull not found', ['test', '--kubernetes', 'e.yaml'])
    assert 'job' in cluster.lines('deleted')


def test_only_a_native_sidecar_among_the_init_containers_can_crash():
    def put(cluster, state):
        cluster.put_pod('db-1', '127.0.0.11', spec={'initContainers': [
            {'name': 'setup'}, {'name': 'mesh', 'restartPolicy': 'Always'}]}, status={
            'initContainerStatuses': [{'name': 'setup', 'state': {'terminated': {}}},
                                      {'name': 'mesh', **state}]})

    def crash(cluster, spec, _):
        if spec.get('partitions') and not hasattr(cluster, 'done'):
            cluster.done = put(cluster, {'state': {'waiting': {}},
                                         'lastState': {'terminated': {'exitCode': 3}}})

    cluster = Cluster(duration='1s', tamper=crash)
    put(cluster, {'state': {'running': {}}})
    cluster.edit('echoes match', 'no node crashes')
    cluster.expect(1, 'container mesh exited with status 3')

    def outrun_kubelet(cluster, spec, report):
        report['pods'][1]['running'] = [] if spec.get('partitions') else ['mesh']

    cluster = Cluster(duration='1s', tamper=outrun_kubelet)
    put(cluster, {'state': {'running': {}}})
    cluster.edit('echoes match', 'no node crashes')
    cluster.expect(1, 'container mesh exited;')


class Deployment(Cluster):
    """Adds a Deployment with one pod, and a controller that replaces it once."""
    OWNED = {'labels': {'pod-template-hash': 'f0'},
             'ownerReferences': [{'kind': 'ReplicaSet', 'name': 'api-f0', 'controller': True}]}
    KEY, OLD = ('deployments', 'shop', 'api'), ('pods', 'shop', 'api-f0-old')

    def __init__(self, timeline, spec=(), **successor):
        super().__init__(timeline, '600ms', Deployment.control)
        self.successor, self.links = successor, set()
        self.put_pod('api-f0-old', '127.0.0.20', metadata=self.OWNED)
        self.store.put(self.KEY, {'spec': {'replicas': 1, **dict(spec)}})
        self.edit('echoes match', 'no node crashes')
        self.edit('clients: 2', 'clients: 3')

    def control(self, spec, report):
        objects = self.store.objects
        is_due = self.OLD not in objects or 'template' in objects[self.KEY]['spec']
        if is_due and ('pods', 'shop', 'api-f0-new') not in objects:
            self.put_pod('api-f0-new', '127.0.0.21', metadata=self.OWNED, **self.successor)
            self.store.put(self.OLD, None)
        for partition in spec.get('partitions', []):
            self.links.update(partition['links'])
            wait_until(lambda: self.OLD in objects or '127.0.0.21' in self.lines('addresses'))


def test_a_node_follows_its_pod_to_a_new_name():
    for step, permission in [('delete: api-0', ('delete', 'pods')),
                             ('rollout: deploy/api', ('patch', 'deployments', 'api'))]:
        cluster = Deployment(f'{{at: 0s, {step}}}, {{at: 200ms, isolate: db-0}}')
        cluster.expect(0, 'pod api-f0-old was replaced by api-f0-new')
        assert 'api-f0-new' in str(cluster.links) and 'api-0' not in str(cluster.links)
        assert cluster.write_permissions() == [permission]


def test_probes_in_flight_survive_the_move_to_a_new_pod():
    def await_probe(cluster, spec, report):
        objects, count = cluster.store.objects, len(cluster.lines('probes'))
        if cluster.OLD in objects and 'template' in objects[cluster.KEY]['spec']:
            wait_until(lambda: len(cluster.lines('probes')) > count + 1)
        cluster.control(spec, report)

    cluster = Deployment('{at: 300ms, rollout: deployment/api}')
    cluster.tamper = await_probe
    cluster.edit('expect: [no node crashes]', """expect: [availability of probes at least 100%]
probes: {slow: {shell: sleep 0.3, nodes: [api-0], timeout: 20s}}""")
    cluster.edit('sleep 0.3', f'echo >>{cluster.path}/probes; sleep 0.3')
    cluster.expect(0, 'verdict: pass', ('run', 'e.yaml', '--duration', '3s'))


def test_a_doubtful_replacement_never_allows_a_pass():
    rollout = '{at: 0s, rollout: deployment/api}'
    pending = {'containerStatuses': [{'state': {'waiting': {}}}]}
    for status, text, timeline, options in [
        (1, 'api-0 ended by itself', rollout, {'restarts': 1}),
        (2, 'not complete within 50ms', '{at: 0s, delete: {node: api-0, within: 50ms}}',
         {'status': pending}),
        (2, 'it is paused', rollout, {'spec': {'paused': True}}),
        (2, 'not all of its pods', rollout, {'spec': {'replicas': 2}}),
        (2, 'has no controller', '{at: 0s, delete: db-0}', {}),
        (2, 'would miss its new pod', '{at: 0s, cut: api-0->db-0}, ' + rollout, {}),
        (2, 'would miss its new pod', rollout + ', {at: 0s, cut: api-0->db-0}', {}),
        (2, 'still being replaced', rollout + ', {at: 0s, kill: api-0}', {}),
    ]:
        Deployment(timeline, **options).expect(status, text)


def test_the_pod_adapts_to_the_namespace_and_a_refusal_is_reported():
    cluster = Cluster()
    (cluster.path / 'pods.json').unlink()
    (cluster.path / 'serviceaccounts.json').write_text(json.dumps([
        {'metadata': {'name': 'default'}, 'imagePullSecrets': [{'name': 'a'}]},
        {'metadata': {'name': 'other'}, 'imagePullSecrets': [{'name': 'x'}]},
        {'spec': {'imagePullSecrets': [{'name': 'a'}, {'name': 'b'}]}},
        {'spec': {'hard': {'limits.cpu': '4', 'limits.memory': '8Gi'}}},
        {'spec': {'limits': [{'default': {'cpu': '50m'}, 'defaultRequest': {'cpu': '50m'}}]}},
    ])[1:-1])
    process = cluster.start('run', 'e.yaml')
    wait_until(lambda: cluster.lines('manifests'))
    job = json.loads(cluster.lines('manifests')[0])
    (cluster.path / 'events.json').write_text(json.dumps([
        {'involvedObject': job['metadata'], 'reason': 'FailedCreate', 'message': message}
        for message in ('it is forbidden: exceeded quota', 'a webhook denied it',
                        'it is forbidden: error looking up service account')])[1:-1])
    assert 'exceeded quota' in cluster.expect(2, 'a webhook denied it', process=process)
    pod = job['spec']['template']['spec']
    assert pod['imagePullSecrets'] == [{'name': 'a'}, {'name': 'b'}]
    assert pod['containers'][0]['resources'] == {'requests': {'memory': '128Mi'},
                                                 'limits': {'memory': '1024Mi'}}


def test_the_limits_of_the_pod_fit_the_namespace():
    cluster = Cluster()
    cluster.set_runner({'waiting': {'reason': 'ErrImagePull'}})
    (cluster.path / 'serviceaccounts.json').write_text(json.dumps([
        {'spec': {'hard': {'limits.cpu': '2'}}, 'status': {'used': {'limits.cpu': '1400m'}}},
        {'spec': {'limits': [{'max': {'memory': '500M'}, 'maxLimitRequestRatio': {'cpu': '2'}}]}},
    ])[1:-1])
    cluster.expect(2, 'ErrImagePull')
    pod = json.loads(cluster.lines('manifests')[0])['spec']['template']['spec']
    assert pod['containers'][0]['resources'] == {'requests': {'cpu': '150m', 'memory': '128Mi'},
                                                 'limits': {'cpu': '300m', 'memory': '476Mi'}}


def test_neither_a_terminating_pod_nor_the_pod_of_the_run_becomes_a_node():
    cluster = Cluster('{at: 0s, run: [sh]}', '3s')
    cluster.edit('echoes match', 'no node crashes')
    cluster.put_pod('old', '127.0.0.9', metadata=DELETED)
    process = cluster.start('run', 'e.yaml')
    assert any('to terminate old' in line for line in process.stdout)
    with cluster.store.changed:
        cluster.put_pod('runner', '127.0.0.8',
                        metadata={'ownerReferences': [{'kind': 'Job', 'name': cluster.key[2]}]})
        cluster.store.put(('pods', 'shop', 'old'), None)
    cluster.expect(0, '2 nodes on', process=process)


def test_the_backoff_after_a_restart_is_part_of_the_fault():
    def start():
        with cluster.store.changed:
            down.unlink()
            cluster.put_pod('db-1', '127.0.0.11', restarts=1)

    def back_off(cluster, spec, report):
        if spec.get('killed') and not down.exists():
            down.touch()
        elif down.exists() and not spec.get('killed'):
            report['pods'][0]['process'] = 'stopped'
            if not backoff.is_alive():
                backoff.start()

    cluster = Cluster(tamper=back_off)
    cluster.store.put(('pods', 'shop', 'db-0'), None)
    server = socket.create_server(('127.0.0.11', 0), backlog=1024)
    down, backoff = cluster.path / 'down', threading.Timer(3.5, start)
    (cluster.path / 'e.yaml').write_text(f"""
name: backoff
duration: 4s
cluster: {{kubernetes: app=db, ports: {{http: {server.getsockname()[1]}}}}}
probes: {{up: {{shell: test ! -e {down}, nodes: [db-1], every: 50ms, timeout: 20s}}}}
timeline: [{{at: 1500ms, restart: db-1}}]
expect: [availability before faults at least 80%, recovers within 1900ms]
""")
    cluster.expect(0, 'verdict: pass')


def test_a_crash_next_to_a_step_or_at_the_very_end_fails():
    def crash_on_start(cluster, spec, report):
        if spec.get('killed') == []:
            report['pods'][1]['process'] = 'stopped'
            if not hasattr(cluster, 'done'):
                cluster.done = cluster.put_pod('db-1', '127.0.0.11', status={'containerStatuses': [
                    {'restartCount': 1, 'state': ended('new', 3)}]})

    def report_only_on_request(cluster, spec, report):
        if report['refresh']:
            report['pods'][1]['process'] = 'stopped'

    for step, tamper in [('restart: db-1', crash_on_start), ('kill: db-1', report_only_on_request),
                         ('run: [sh]', report_only_on_request)]:
        cluster = Cluster(f'{{at: 0s, {step}}}', tamper=tamper)
        cluster.edit('echoes match', 'no node crashes')
        cluster.expect(1, 'db-1 crashed')


def test_a_long_selector_gets_a_name():
    selector = 'app.kubernetes.io/component in (primary, leader),app.kubernetes.io/name!=redis'
    Cluster(f'{{at: 0s, isolate: "{selector}"}}').expect(2, 'write group/NAME')
    cluster = Cluster('{at: 0s, isolate: group/primary}')
    cluster.expect(2, 'group/primary is not defined')
    cluster.edit('files: client', f'files: client, groups: {{primary: "{selector}"}}')
    cluster.put_pod('db-0', '127.0.0.10',
                    metadata={'labels': {'app.kubernetes.io/component': 'leader'}})
    assert 'group/primary: took effect' in cluster.start('run', 'e.yaml').communicate()[0]


def test_the_host_reports_the_crash_of_an_added_pod_before_the_kubelet_does():
    def scale_up(cluster, spec, report):
        if len(report['pods']) == 3:
            report['pods'][2]['running'] = [] if report['refresh'] else ['main']
        elif spec.get('partitions'):
            cluster.put_pod('db-2', '127.0.0.12', status={
                'containerStatuses': [{'name': 'main', 'state': {'running': {}}}]})

    Cluster('{at: 0s, cut: app=db->world}', '3s', scale_up).expect(2, 'containers has exited')


def test_a_run_needs_the_last_report_of_a_host_that_has_lost_its_pods():
    for pods, status, text in [([], 0, 'verdict: pass'),
                               ([{'name': 'gone'}], 2, 'h2 has not reported')]:
        cluster = Cluster(duration='1s', tamper=await_answers)
        cluster.other_hosts['h2'] = {'generation': 1, 'pods': pods, 'contacts': {}}
        cluster.expect(status, text)


def ended(container_id, status=137, started='2026-01-01T00:00:00Z', reason='Error'):
    return {'terminated': {'containerID': container_id, 'exitCode': status, 'startedAt': started,
                           'reason': reason}}


def restarted(count, last, name='main', **more):
    return {'name': name, 'restartCount': count, 'containerID': f'{name}-{count}',
            'state': {'running': {}}, 'lastState': last, **more}


KILLED, CRASHED = ended('main-0'), ended('new')
NOT_STARTED = ended('held', 128, '1970-01-01T00:00:00Z', 'StartError')


def expect_restart(status, text, *containers, address='127.0.0.11', is_late=False):
    """The kubelet reports these containers once db-1 may restart, or only at the end of the run."""
    def put(address, statuses):
        cluster.put_pod('db-1', address, status={'containerStatuses': statuses})

    def restart(cluster, spec, report):
        await_answers(cluster, spec, report)
        if spec.get('killed') == [] and not hasattr(cluster, 'done'):
            cluster.done = put(address, list(containers))
            report['pods'][1]['process'] = 'stopped'

    cluster = Cluster(CUT + ', {at: 100ms, restart: db-1}', '1s', restart)
    put('127.0.0.11', [restarted(0, {}, one['name']) for one in containers])
    cluster.store.stalled_kinds = {'pods'} if is_late else set()
    cluster.edit('echoes match', 'no node crashes')
    cluster.expect(status, text)


def test_a_crash_during_a_restart_is_not_mistaken_for_the_kill():
    for is_late in False, True:
        expect_restart(1, 'main exited with status 137', restarted(2, CRASHED), is_late=is_late)
    expect_restart(1, 'status 128', restarted(2, ended('new', 128)))
    expect_restart(1, 'main exited', restarted(1, CRASHED))  # The count had returned to zero.
    expect_restart(1, 'main exited', restarted(2, CRASHED), restarted(2, NOT_STARTED, 'mesh'))
    expect_restart(1, 'main exited', restarted(1, CRASHED), address='127.0.0.12')


def test_the_kill_and_a_failed_start_are_not_crashes():
    """The counts in the last case are those of a real kubelet after a kill of five minutes."""
    for last in KILLED, ended('held', 0, None, ''), ended('held', 128, reason='ContainerCannotRun'):
        expect_restart(0, 'verdict: pass', restarted(2, last))
    expect_restart(0, 'verdict: pass', restarted(2, NOT_STARTED), is_late=True)
    expect_restart(0, 'verdict: pass', restarted(0, {}, containerID='new'),
                   restarted(3, NOT_STARTED, 'mesh'))


def test_a_kill_waits_for_the_id_of_a_restarted_container():
    cluster = Cluster(CUT + ', {at: 100ms, restart: db-1}, {at: 600ms, restart: db-1}', '2s',
                      await_answers)
    cluster.edit('echoes match', 'no node crashes')
    process = cluster.start('run', 'e.yaml')
    assert any('to start db-1' in line for line in process.stdout)
    cluster.put_pod('db-1', '127.0.0.11', restarts=1)
    cluster.expect(0, 'verdict: pass', process=process)


def test_a_restart_waits_for_a_sidecar_that_only_the_kubelet_sees_running():
    def put(**mesh):
        cluster.put_pod('db-1', '127.0.0.11', status={'containerStatuses': [
            restarted(restarts, {}), restarted(restarts, {}, 'mesh', **mesh)]})

    def lose_sidecar(cluster, spec, report):
        nonlocal restarts
        if spec.get('killed') == [] and not restarts:
            restarts = 1
            put()
        report['pods'][1]['running'] = ['main'] if restarts else ['main', 'mesh']

    cluster, restarts = Cluster('{at: 0s, restart: db-1}', tamper=lose_sidecar), 0
    put()
    cluster.edit('echoes match', 'no node crashes')
    process = cluster.start('run', 'e.yaml')
    assert any('to start db-1' in line for line in process.stdout)
    put(state=ended('mesh-1'))
    cluster.expect(1, 'mesh exited with status 137', process=process)


def test_a_pod_that_stays_killed_hides_no_earlier_crash():
    def report_late(cluster, spec, _):
        if spec.get('killed') and not hasattr(cluster, 'done'):
            cluster.done = cluster.put_pod('db-1', '127.0.0.11', status={
                'containerStatuses': [{'restartCount': 1, 'state': CRASHED}]})

    Cluster('{at: 0s, kill: db-1}', tamper=report_late).expect(2, 'more often than')


def test_an_exit_during_a_rollout_is_a_crash_unless_the_pod_was_deleted():
    def stop(cluster, _, report):
        if 'template' in cluster.store.objects[cluster.KEY]['spec']:
            next(pod for pod in report['pods'] if 'old' in pod['name'])['process'] = 'stopped'
            if not hasattr(cluster, 'done'):
                cluster.done = cluster.put_pod('api-f0-old', '127.0.0.20',
                                               metadata={**cluster.OWNED, **metadata})

    for metadata, status, text in [({}, 1, 'api-0 crashed'), (DELETED, 2, 'not complete within')]:
        cluster = Deployment('{at: 0s, rollout: {workload: deployment/api, within: 3s}}')
        cluster.tamper, cluster.store.stalled_kinds = stop, {'pods'}
        cluster.expect(status, text)


def test_only_a_fatal_end_of_an_old_pod_is_a_crash():
    def shut_down(cluster, spec, report):
        objects = cluster.store.objects
        if cluster.OLD in objects and 'template' in objects[cluster.KEY]['spec']:
            cluster.put_pod(
                'api-f0-old', '127.0.0.20', metadata={**cluster.OWNED, **DELETED},
                status={'phase': 'Failed', 'containerStatuses': [
                    {'state': {'terminated': {'exitCode': code, 'reason': reason}}}]})
        cluster.control(spec, report)

    for code, reason, status in (139, 'Error', 1), (137, 'OOMKilled', 1), (137, 'Error', 0):
        cluster = Deployment('{at: 0s, rollout: deploy/api}, {at: 200ms, isolate: db-0}')
        cluster.tamper = shut_down
        cluster.expect(status, f'exited with status {code}' if status else 'verdict: pass')


def test_a_shutdown_that_the_watch_has_missed_never_allows_a_pass():
    def expire_watches(cluster, spec, report):
        cluster.control(spec, report)
        if cluster.OLD not in cluster.store.objects and not cluster.store.drops:
            cluster.store.oldest, cluster.store.drops = len(cluster.store.history) - 1, 1

    cluster = Deployment('{at: 0s, rollout: deploy/api}')
    cluster.tamper = expire_watches
    cluster.expect(2, 'has not reported how pod api-f0-old ended')


def test_a_stalled_watch_of_the_pods_hides_no_crash():
    def crash(cluster, spec, _):
        if spec.get('paused') and not hasattr(cluster, 'done'):
            cluster.done = cluster.put_pod('db-1', '127.0.0.11', restarts=1)
            cluster.store.failures += [{'match': '/pods?', 'status': 500}] * failures

    for failures, status, text in [(0, 1, 'db-1 crashed'), (1, 1, 'db-1 crashed'),
                                   (1000, 2, 'the pods cannot be listed')]:
        cluster = Cluster('{at: 0s, pause: db-0, for: 100ms}', tamper=crash)
        cluster.store.stalled_kinds = {'pods'}
        cluster.edit('echoes match', 'no node crashes')
        cluster.expect(status, text)
