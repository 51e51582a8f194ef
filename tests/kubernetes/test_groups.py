"""Workloads, selectors, hosts, zones, Services and CIDRs are ends of links."""
import contextlib
import json
import subprocess

import pytest

import traffic
from cluster import (BUILD, CHATTER_PORT, HOSTS, SERVER_PORT, SERVICE_PORT, Namespace, run, until,
                     untracked_translation)
from traffic import COUNT, arrivals, direct, is_connected, is_cut


class Shop(Namespace):
    """The Deployment web talks to the pod db, and to the Service far of another namespace."""

    def __init__(self, api, data):
        super().__init__(api, 'shop')
        self.create_pod('db', 'h1')
        self.create_pod('cache', 'h2')
        data.create_pod('far', 'h1', app='store')
        far = data.create_service('far', kind='NodePort')
        self.far_ip, self.far_port = far['clusterIP'], far['ports'][0]['nodePort']
        self.db_ip = self.create_service('db')['clusterIP']
        self.db, self.cache, self.far = self.pod('db'), self.pod('cache'), data.pod('far')
        self.data = data
        self.create_pod('near', 'h1', app='store')
        self.near = self.pod('near')
        for namespace in self, data:
            api('POST', f'{namespace.path}/services', {'metadata': {'name': 'store'}, 'spec': {
                'clusterIP': 'None', 'selector': {'app': 'store'}}})
            api('POST', f'{namespace.path}/services', {'metadata': {'name': 'pool'}, 'spec': {
                'ports': [{'port': SERVICE_PORT}], 'selector': {'app': 'store'}}})
        self.deployments = '/apis/apps/v1/namespaces/shop/deployments'
        # This is BusyBox. Each pod logs whether its connections to db succeed.
        script = (f'echo >/tmp/index.html; httpd -h /tmp -p {CHATTER_PORT}; while :; do '
                  f'nc -w 1 {self.far_ip} {SERVICE_PORT} & '
                  f'nc -w 1 {self.far.address} 1 & nc -w 1 {self.near.address} 1 & '
                  f'nc -w 1 {self.db.address} {CHATTER_PORT} -e true && echo open || echo cut; '
                  'sleep 0.3; done')
        api('POST', self.deployments, {'metadata': {'name': 'web'}, 'spec': {
            'selector': {'matchLabels': {'app': 'web'}},
            'template': {'metadata': {'labels': {'app': 'web'}}, 'spec': {
                'nodeName': 'h2', 'terminationGracePeriodSeconds': 1, 'containers': [{
                    'name': 'main', 'image': 'sever:latest', 'imagePullPolicy': 'Never',
                    'command': ['sh', '-c', script]}]}}}})
        self.scale(1)

    def webs(self):
        pods = self.api('GET', f'{self.path}/pods?labelSelector=app%3Dweb')['items']
        return {pod['metadata']['name'] for pod in pods}

    def scale(self, count):
        self.api('PATCH', f'{self.deployments}/web', {'spec': {'replicas': count}})
        until(lambda: len(self.webs()) == count, 'the Deployment has its pods')
        return {self.pod(name).name for name in self.webs()}

    def attempts(self, pod):
        return until(lambda: {'open', 'cut'} & set(self.kubectl('logs', pod).split('\n')),
                     'the pod has tried to connect')

    def ctl(self, line, **options):
        return self.severctl('--host-timeout', '60s', *line.split(), **options).stdout


@pytest.fixture(scope='module')
def shared_shop(api):
    with Namespace(api, 'data') as data, Shop(api, data) as shop:
        yield shop


@pytest.fixture
def shop(shared_shop):
    yield shared_shop
    shared_shop.delete_rules()
    shared_shop.scale(1)
    for namespace in shared_shop, shared_shop.data:
        namespace.delete_pod('late')


def test_a_split_covers_the_pod_that_replaces_a_member(shop):
    old, = shop.webs()
    until(lambda: 'open' in shop.attempts(old), 'the first pod has connected')
    shop.ctl('adopt deployment/web app=test')
    assert 'matches no adopted pod' in shop.ctl('split deployment/wep / db', status=None)
    shop.ctl('split deployment/web / app=test,pod!=cache')
    shop.delete_pod(old)
    for name in shop.scale(2):
        assert shop.attempts(name) == {'cut'}
        assert is_connected(direct(shop.pod(name), shop.cache))
    assert not any(report['lapses'] for report in shop.reports('severctl'))
    shop.ctl('release deployment/web')
    assert not json.loads(shop.ctl('partitions --json'))['partitions']


def test_a_user_of_one_namespace_can_name_zones_but_no_foreign_service(shop, tmp_path):
    user, web = shop.create_user(tmp_path, 'sever-user'), shop.pod(*shop.webs())
    shop.ctl('adopt deployment/web app=test', env=user)
    shop.ctl('isolate zone/west', env=user)
    assert is_cut(direct(web, shop.db)) and is_connected(direct(web, shop.cache))
    assert 'forbidden' in shop.ctl('cut host/h2 service/far.data', env=user, status=1)


def test_faults_act_once_on_a_foreign_service_and_on_nothing_else(shop):
    paths = [direct(shop.cache, shop.far),
             traffic.Path(shop.cache, shop.far, (shop.far_ip, SERVICE_PORT)),
             *(traffic.Path(shop.cache, shop.far, (ip, shop.far_port)) for ip in HOSTS.values())]
    shop.ctl('adopt app=test')
    shop.ctl('duplicate pod=cache service/far.data 100%')
    assert [arrivals(path, 4 * COUNT, seconds=5) for path in paths] == [(2 * COUNT, 4 * COUNT)] * 4
    shop.ctl(f'cut cache {shop.far_ip}/32')
    assert is_cut(paths[1]) and arrivals(paths[0], 4 * COUNT) == (2 * COUNT, 4 * COUNT)
    shop.ctl('cut host/h2 service/far.data')
    assert all(map(is_cut, paths))
    assert is_connected(direct(shop.db, shop.far)) and traffic.resolves_names(shop.cache)
    assert not any(report['lapses'] for report in shop.reports('severctl'))


def test_a_zone_covers_the_first_pod_on_a_host(shop):
    shop.scale(0)
    shop.write_rules(pods=[{'name': 'db'}, {'selector': 'app=web'}],
                     partitions=[{'name': 'apart', 'links': ['zone/east<->zone/west']}])
    until(lambda: 'app=web matches no' in shop.kubectl('get', 'rulesets'), 'h1 has reported')
    assert shop.attempts(*shop.scale(1)) == {'cut'} and shop.lapses() == 0


def add_endpoint(namespace):
    namespace.create_pod('late', 'h1', app='store')
    late = namespace.pod('late')
    until(lambda: late.uid in namespace.kubectl('get', 'endpointslices', '-o', 'json'),
          'the Service has the endpoint')
    return late


def test_the_status_warns_about_a_new_endpoint_of_a_headless_service(shop):
    shop.ctl('adopt app=test')
    shop.ctl('cut cache service/store.data')
    late = add_endpoint(shop.data)
    assert f'has gained the address {late.address}' in shop.ctl('status', status=None)
    shop.ctl('cut cache service/store.data')
    assert is_cut(direct(shop.cache, late)) and 'has gained' not in shop.ctl('status')


def test_the_status_warns_once_a_pod_uses_a_new_endpoint_directly(shop):
    shop.ctl('adopt app=test')
    shop.ctl('cut cache service/pool.data')
    path = direct(shop.cache, add_endpoint(shop.data))
    assert 'has gained' not in shop.ctl('status')
    assert is_connected(path)
    assert f'has gained the address {path.server.address}' in shop.ctl('status', status=None)
    shop.ctl('cut cache service/pool.data')
    assert is_cut(path) and 'has gained' not in shop.ctl('status')


def test_the_status_warns_about_an_untracked_service_that_leads_into_a_group(shop):
    shop.ctl('adopt app=test')
    with untracked_translation('h2', shop.far_ip, shop.far) as target:
        for group in shop.far.address, 'service/store.data':
            shop.ctl(f'cut cache {group}')
            assert is_connected(traffic.Path(shop.cache, shop.far, target))
            assert (f'service/far.data may have reached {shop.far.address} without the rules of '
                    f'{group}') in ' '.join(shop.ctl('status', status=None).split())
            shop.ctl('heal')


def test_the_status_warns_if_packets_have_an_endpoint_instead_of_a_named_cluster_ip(shop):
    """With Cilium's socket load balancing, no packet ever has the ClusterIP."""
    shop.ctl('adopt app=test')
    shop.ctl(f'cut cache {shop.far_ip}')
    assert is_connected(direct(shop.cache, shop.far))
    assert 'name service/far.data instead' in ' '.join(shop.ctl('status', status=None).split())
    assert is_cut(traffic.Path(shop.cache, shop.far, (shop.far_ip, SERVICE_PORT)))
    assert 'service/far.data' not in shop.ctl('status')


def write_experiment(directory, timeline, duration, others='pod/db'):
    path = directory / 'groups.yaml'
    path.write_text(f"""
name: groups
duration: {duration}
cluster:
  kubernetes: {{pods: [deployment/web, {others}], namespace: shop}}
  ports: {{http: {CHATTER_PORT}}}
probes: {{up: {{get: "http://{{address}}:{CHATTER_PORT}/", nodes: deployment/web}}}}
timeline: {timeline}
expect: [no node crashes, availability of deployment/web at least 50%]
""")
    return BUILD / 'bin/sever', 'run', path, '--out', directory / 'out'


@contextlib.contextmanager
def during_partition(shop, command, status, message=''):
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as sever:
        until(lambda: sever.poll() is not None or any(
            ruleset['spec'].get('partitions')
            for ruleset in shop.api('GET', shop.rulesets)['items']), 'the partition has begun')
        yield
        output = sever.communicate()[0]
    assert sever.returncode == status and message in ' '.join(output.split()), output


@pytest.mark.parametrize('namespace, others, status', [
    ('data', 'pod/db', 2), ('shop', 'pod/db', 2), ('shop', 'app=store', 0)])
def test_a_run_passes_only_if_it_covers_a_temporary_endpoint(shop, tmp_path, namespace, others,
                                                             status):
    timeline = f'[{{at: 1s, cut: "app=web<->service/store.{namespace}", for: 12s}}]'
    owner = shop.data if namespace == 'data' else shop
    with during_partition(shop, write_experiment(tmp_path, timeline, '14s', others), status,
                          'has gained' if status else ''):
        add_endpoint(owner)
        owner.delete_pod('late')
    assert ('has gained' in (tmp_path / 'out/junit.xml').read_text()) == bool(status)


@pytest.mark.parametrize('namespace, is_used', [('data', False), ('data', True), ('shop', True)])
def test_a_new_endpoint_behind_a_cluster_ip_prevents_a_pass_if_it_is_used(shop, tmp_path, namespace,
                                                                          is_used):
    timeline = f'[{{at: 1s, cut: "app=web<->service/pool.{namespace}", for: 12s}}]'
    owner = shop.data if namespace == 'data' else shop
    with during_partition(shop, write_experiment(tmp_path, timeline, '14s'), 2 * is_used,
                          'has gained' * is_used):
        late = add_endpoint(owner)
        if is_used:
            assert is_connected(direct(shop.pod(*shop.webs()), late))
        owner.delete_pod('late')


def test_a_run_does_not_pass_if_a_service_hides_both_pods(shop, tmp_path):
    """The host replaces both addresses and the stamps, as a transparent proxy does."""
    web = shop.pod(*shop.webs())
    alias = web.address.rpartition('.')[0] + '.250'
    rules = (f'udp dport {SERVER_PORT} ip saddr set {alias} ip ttl set 64; '
             f'ip daddr {alias} ip daddr set {web.address} ip ttl set 64')
    command = write_experiment(tmp_path, '[{at: 1s, cut: "app=web<->db", for: 5s}]', '7s')
    with untracked_translation('h2', shop.db_ip, shop.db, rules) as target, \
            during_partition(shop, command, 2, 'traffic through service/db.shop may have bypassed'):
        until(lambda: is_cut(direct(web, shop.db)), 'the cut is in force')
        assert is_connected(traffic.Path(web, shop.db, target))


def test_an_experiment_names_groups_and_survives_a_scale_up(shop, tmp_path):
    timeline = ('[{at: 1s, split: deployment/web / zone/east, for: 10s},'
                ' {at: 2s, cut: "app=web<->service/far.data", for: 4s},'
                ' {at: 7s, cut: "app=web<->service/store.data", for: 3s}]')
    old = shop.webs()
    with during_partition(shop, write_experiment(tmp_path, timeline, '12s'), 0):
        assert 'cut' in shop.attempts(*shop.scale(2) - old)


def test_an_experiment_refuses_a_group_without_pods(shop, tmp_path):
    command = write_experiment(tmp_path, '[{at: 1s, isolate: deployment/wep, for: 1s}]', '3s')
    assert 'deployment/wep matches none' in run(*command, status=2).stdout


def test_a_split_of_a_workload_lasts_through_its_rollout(shop, tmp_path):
    timeline = '[{at: 1s, split: deployment/web / db, for: 9s}, {at: 2s, rollout: deployment/web}]'
    old = shop.webs()
    run(*write_experiment(tmp_path, timeline, '11s'))
    new, = shop.webs() - old
    lines = shop.kubectl('logs', new).split('\n')
    assert next(line for line in lines if line in ('open', 'cut')) == 'cut'
