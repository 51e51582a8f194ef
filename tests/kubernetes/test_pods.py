"""`sever run` follows sidecars and replaced pods, and its own pod fits into the namespace."""
import json
import subprocess
import time

import pytest

import registry
from cluster import BUILD, Namespace, run, until

PASS, FAIL, CANNOT_RUN = range(3)
SERVE = 'trap exit TERM; echo ok >/tmp/index.html; httpd -f -p 8080 -h /tmp & wait'
IS_SECOND_START = '! mkdir /dev/shm/1 && mkdir /dev/shm/2'
HEALTHY = ['no node crashes', 'all nodes come back', 'recovers within 5s']


def container(name, script, **more):
    return {'name': name, 'image': 'sever:latest', 'imagePullPolicy': 'Never',
            'command': ['sh', '-c', script], **more}


class Shop(Namespace):
    """Runs web servers in a namespace. Sever runs as its administrator."""

    def __init__(self, api, directory):
        super().__init__(api, f'shop-{time.time_ns()}')
        self.directory, self.workloads = directory, []
        self.environment = self.create_user(directory, 'sever-user', 'admin')

    def create(self, kind, name, replicas, main=container('main', SERVE), **spec):
        """Starts a workload, and returns the URL of its Service."""
        labels = {'app': name}
        self.api('POST', f'/apis/apps/v1/namespaces/{self.name}/{kind}s', {
            'metadata': {'name': name},
            'spec': {'replicas': replicas, 'selector': {'matchLabels': labels}, 'template': {
                'metadata': {'labels': labels},
                'spec': {'terminationGracePeriodSeconds': 5, 'containers': [main], **spec}}}})
        service = self.api('POST', f'{self.path}/services', {
            'metadata': {'name': name}, 'spec': {'selector': labels, 'ports': [{'port': 8080}]}})
        self.workloads.append(f'{kind}/{name}')
        self.kubectl('rollout', 'status', self.workloads[-1], '--timeout=90s')
        return f'http://{service["spec"]["clusterIP"]}:8080/'

    def uids(self):
        pods = self.api('GET', f'{self.path}/pods?labelSelector=app')['items']
        return {pod['metadata']['uid'] for pod in pods}

    def play(self, path, status):
        output = run(BUILD / 'bin/sever', 'run', path, status=status, env=self.environment,
                     cwd=self.directory).stdout
        print(output)
        return ' '.join(output.split())

    def run(self, status, timeline, expect=HEALTHY, duration='5s',
            url='http://{address}:8080/', **settings):
        (self.directory / 'e.yaml').write_text(f"""
name: test
duration: {duration}
cluster: {json.dumps({'kubernetes': {'pods': self.workloads, **settings}, 'ports': {'http': 8080}})}
probes: {{up: {{get: "{url}"}}}}
timeline: [{timeline}]
expect: {expect}
""")
        return self.play('e.yaml', status)


@pytest.fixture
def shop(api, tmp_path):
    with Shop(api, tmp_path) as shop:
        yield shop


def test_a_crash_of_a_native_sidecar_fails(shop):
    fetch = 'timeout 2 wget -qO /dev/null ' + shop.create('statefulset', 'db', 1)
    shop.create('statefulset', 'web', 1, initContainers=[container(
        'proxy', f'until {fetch}; do sleep 0.2; done; while {fetch}; do sleep 0.2; done; exit 3',
        restartPolicy='Always')])
    assert 'container proxy exited' in shop.run(
        FAIL, '{at: 2s, cut: web-0<->db-0, for: 4s}', ['no node crashes'], '11s')


@pytest.mark.parametrize('step', ['restart', 'delete'])
def test_a_step_does_not_hide_a_crash_that_the_kubelet_has_yet_to_report(shop, step):
    shop.create('statefulset', 'db', 1, initContainers=[
        container('proxy', 'nc -l -p 9000; exit 3', restartPolicy='Always')])
    crash = f'[nc, {shop.pod("db-0").address}, "9000", -e, "true"]'
    assert 'container proxy exited' in shop.run(
        FAIL, f'{{at: 1s, check: {crash}}}, {{at: 1400ms, {step}: db-0}}', ['no node crashes'])


def test_the_backoff_of_one_container_is_not_charged_to_the_server(shop):
    main = container('main', f'mkdir /dev/shm/started && exit 1; {SERVE}')
    shop.create('statefulset', 'db', 1, main, initContainers=[
        container('setup', 'true'), container('mesh', 'sleep 9999', restartPolicy='Always')])
    until(lambda: shop.get_pod('db-0')['status']['containerStatuses'][0]['restartCount'],
          'the server has been restarted')
    shop.run(PASS, '{at: 1s, kill: db-0, for: 1s}')


@pytest.mark.parametrize('status', [128, 137])
def test_a_crash_during_a_restart_fails_whatever_its_status(shop, status):
    """The sidecar's backoff keeps the restart waiting while the server crashes once."""
    main = container('main', f'{IS_SECOND_START} && exit {status}; {SERVE}')
    mesh = container('mesh', 'mkdir /dev/shm/mesh || sleep 9999')
    shop.create('statefulset', 'db', 1, containers=[main, mesh])
    until(lambda: shop.get_pod('db-0')['status']['containerStatuses'][1]['restartCount'],
          'the sidecar has been restarted')
    assert f'main exited with status {status}' in shop.run(
        FAIL, '{at: 1s, kill: db-0, for: 1s}', ['no node crashes'])


@pytest.mark.parametrize('step', ['restart: db-0', 'kill: db-0, for: 2s',
                                  'restart: db-0}, {at: 1100ms, restart: db-0'])
def test_a_sidecar_that_exits_at_once_after_a_kill_fails(shop, step):
    shop.create('statefulset', 'db', 1, initContainers=[
        container('mesh', f'{IS_SECOND_START} && exit 137; sleep 9999', restartPolicy='Always')])
    output = shop.run(FAIL, f'{{at: 1s, {step}}}', ['no node crashes'])
    assert 'container mesh exited' in output and 'not started in time' not in output


def test_a_hook_of_the_runtime_is_not_taken_for_the_server(shop):
    shop.api('POST', '/apis/node.k8s.io/v1/runtimeclasses',
             {'metadata': {'name': shop.name}, 'handler': 'hooked'})
    shop.create('statefulset', 'db', 2, runtimeClassName=shop.name)
    shop.run(PASS, '{at: 1s, restart: db-0}, {at: 2s, kill: db-1, for: 2s}, {at: 5s, delete: db-0}',
             duration='8s')


@pytest.mark.parametrize('kind, name', [('statefulset', 'main'), ('deployment', 'mesh')])
def test_a_segmentation_fault_during_a_shutdown_fails(shop, kind, name):
    scripts = {'main': SERVE, 'mesh': 'trap exit TERM; sleep 9999 & wait'}
    scripts[name] = scripts[name].replace('trap exit', "trap 'exit 139'")
    shop.create(kind, 'api', 1, container('main', scripts['main']),
                initContainers=[container('mesh', scripts['mesh'], restartPolicy='Always')])
    assert f'container {name} of its old pod' in shop.run(
        FAIL, f'{{at: 1s, rollout: {kind}/api}}', ['no node crashes'])


@pytest.mark.parametrize('kind', ['statefulset', 'deployment'])
def test_pods_are_replaced_in_a_run_and_in_its_replay(shop, kind):
    shop.create(kind, 'api', 2)
    first = shop.uids()
    shop.run(PASS, f'{{at: 1s, delete: +1}}, {{at: 3s, rollout: {kind}/api}}, '
             '{at: 5s, pause: api-1, for: 500ms}', duration='8s')
    second = shop.uids()
    [replay] = shop.directory.glob('sever-results/*/replay.yaml')
    shop.play(replay, PASS)
    assert not first & second and not second & shop.uids()


def test_a_rollout_fails_if_a_new_pod_crashes_or_never_starts(shop):
    shop.kubectl('create', 'configmap', 'settings', '--from-literal=CHECK=true')
    shop.create('deployment', 'api', 1, container(
        'main', f'$CHECK || exit 7; {SERVE}', envFrom=[{'configMapRef': {'name': 'settings'}}],
        readinessProbe={'tcpSocket': {'port': 8080}, 'periodSeconds': 1}))
    shop.api('PATCH', f'{shop.path}/configmaps/settings', {'data': {'CHECK': 'false'}})
    assert 'container main exited' in shop.run(FAIL, '{at: 1s, rollout: deployment/api}')
    shop.kubectl('rollout', 'undo', 'deployment/api')
    shop.api('DELETE', f'{shop.path}/configmaps/settings')
    until(lambda: len(shop.uids()) == 1, 'the crashed pod is gone')
    assert 'CreateContainerConfigError' in shop.run(
        CANNOT_RUN, '{at: 1s, rollout: {workload: deployment/api, within: 8s}}', duration='2s')


def test_a_link_fault_stays_active_during_a_rollout(shop):
    fetch = 'timeout 2 wget -qO /dev/null ' + shop.create('statefulset', 'db', 1)
    shop.create('deployment', 'api', 1,
                container('main', f'while sleep 0.2; do {fetch}; done & {SERVE}'))
    shop.run(PASS, '{at: 1s, delay: {link: "*<->*", by: 10ms}}, {at: 2s, rollout: deployment/api}',
             ['no node crashes'])


def test_a_rollout_drops_requests_unless_the_pods_have_a_readiness_probe(shop):
    """The report is https://github.com/kubernetes/kubernetes/issues/82173."""
    careful = {'readinessProbe': {'tcpSocket': {'port': 8080}, 'periodSeconds': 1},
               'lifecycle': {'preStop': {'sleep': {'seconds': 3}}}}
    for name, status, more in ('naive', FAIL, {}), ('careful', PASS, careful):
        shop.workloads.clear()
        url = shop.create('deployment', name, 1, container('main', f'sleep 4; {SERVE}', **more))
        shop.run(status, f'{{at: 1s, rollout: deployment/{name}}}',
                 ['availability during faults at least 100%'], '7s', url)


def test_the_pod_of_a_run_fits_a_quota_and_takes_a_template(shop):
    def run_with(status, template):
        (shop.directory / 'pod.yaml').write_text(template)
        return shop.run(status, '{at: 0s, check: [sh, -c, "test $LEVEL = 3"]}',
                        ['no node crashes'], '1s', template='pod.yaml')
    shop.create('statefulset', 'db', 1)
    shop.kubectl('create', 'quota', 'team', '--hard=requests.cpu=4,limits.memory=8Gi')
    shop.kubectl('label', 'namespace', shop.name, 'pod-security.kubernetes.io/enforce=restricted')
    run_with(PASS, 'spec: {containers: [{name: sever, env: [{name: LEVEL, value: "3"}],'
                   ' securityContext: {readOnlyRootFilesystem: true}}]}')
    assert 'token: remove' in run_with(CANNOT_RUN, 'spec: {automountServiceAccountToken: false}')
    assert 'violates PodSecurity' in run_with(CANNOT_RUN, 'spec: {hostPID: true}')
    assert 'unknown field' in run_with(CANNOT_RUN, 'spec: {nodeSelecter: {a: b}}')
    assert 'no field' in run_with(CANNOT_RUN, 'nodeSelector: {a: b}')
    assert 'own service account' in run_with(CANNOT_RUN, 'spec: {serviceAccountName: user}')


def test_the_pod_of_a_run_uses_the_pull_secrets_of_the_namespace(shop):
    def run_with(status, tag):
        return shop.run(status, '{at: 0s, check: ["true"]}', ['no node crashes'], '1s',
                        image=f'{registry.SERVER}/{shop.name}:{tag}')
    account, secrets = f'{shop.path}/serviceaccounts/default', [{'name': 'private'}]
    shop.create('statefulset', 'db', 1)
    shop.kubectl('create', 'secret', 'docker-registry', 'private',
                 '--docker-server', registry.SERVER, '--docker-username', registry.USER,
                 '--docker-password', registry.PASSWORD)
    with registry.serving():
        assert 'failed to pull' in run_with(CANNOT_RUN, 'without')
        shop.api('PATCH', account, {'imagePullSecrets': secrets})
        run_with(PASS, 'account')
        shop.api('PATCH', account, {'imagePullSecrets': None})
        shop.create('statefulset', 'web', 1, imagePullSecrets=secrets)
        run_with(PASS, 'pod')


def test_the_url_of_the_api_server_may_have_a_path(shop):
    shop.create('statefulset', 'db', 1)
    with subprocess.Popen(['kubectl', 'proxy', '--port=0', '--api-prefix=/k8s/c-1/'], text=True,
                          stdout=subprocess.PIPE) as proxy:
        try:
            server = f'http://{proxy.stdout.readline().split()[-1]}/k8s/c-1'
            config = shop.directory / 'indirect'
            config.write_text(json.dumps({
                'current-context': 'c', 'contexts': [{'name': 'c', 'context': {'cluster': 'c'}}],
                'clusters': [{'name': 'c', 'cluster': {'server': server}}]}))
            assert 'db-0' in shop.severctl('--kubeconfig', config, 'adopt', 'sts/db').stdout
        finally:
            proxy.kill()
