"""Faults act on paths that connection tracking does not explain, and no bypass is invented."""
import json
import socket

import pytest

import traffic
from cluster import (BUILD, CHATTER_PORT, HOSTS, SERVER_PORT, Namespace, cluster_sh, in_network_of,
                     install_sever, run, until, untracked_translation)

DELAY_S = 0.15
SERVICE = '10.96.250.1'


@pytest.mark.parametrize('server', 'bc')
def test_a_delay_acts_once_through_an_untracked_service(each_trio, server):
    each_trio.set_rules(faults=[{'name': 'slow', 'type': 'latency', 'link': '*<->*',
                                 'delay_ns': round(DELAY_S * 1e9)}])
    server = getattr(each_trio, server)
    with untracked_translation('h1', SERVICE, server) as target:
        path = traffic.Path(each_trio.a, server, target)
        for exchange in traffic.exchange_datagrams, traffic.exchange_segments:
            assert [int(min(seconds) / DELAY_S) for seconds in exchange(path)] == [1, 1]
        with path.client.socket() as client, path.server.socket(port=SERVER_PORT) as listener:
            client.settimeout(20)
            listener.settimeout(20)
            client.sendto(b'?', path.target)
            sender = listener.recvfrom(1)[1]
            listener.sendto(traffic.stamp().ljust(9000), sender)  # This reply is fragmented.
            assert traffic.age(client.recv(9000)) >= DELAY_S
    assert not any(pod['bypass'] for report in each_trio.reports() for pod in report['pods'])


def assert_faults_act(namespace, paths):
    namespace.set_rules(faults=[{'name': 'slow', 'type': 'latency', 'link': '*<->*',
                                 'delay_ns': round(DELAY_S * 1e9)}])
    for path in paths:
        assert [int(min(times) / DELAY_S) for times in traffic.exchange_datagrams(path)] == [1, 1]
    namespace.set_rules(partitions=[{'name': 'alone', 'isolate': 'a'}])
    assert all(map(traffic.is_cut, paths))


def test_faults_act_if_all_devices_share_an_ethernet_address(api):
    """Cilium's netkit devices have one address and no ARP."""
    settings = 'address', '02:00:00:00:00:01', 'arp', 'off'
    with Namespace(api, 'netkit-routed') as namespace:
        for name, host in ('a', 'h1'), ('b', 'h2'), ('c', 'h1'):
            namespace.create_pod(name, host)
        a, b, c = map(namespace.pod, 'abc')
        for pod in a, b, c:
            route = cluster_sh('on', pod.host, 'ip', '-json', 'route', 'get', pod.address).stdout
            cluster_sh('on', pod.host, 'ip', 'link', 'set', json.loads(route)[0]['dev'], *settings)
            with in_network_of(pod.sandbox):
                run('ip', 'link', 'set', 'eth0', *settings)
        paths = [traffic.direct(a, b), traffic.direct(a, c)]
        until(lambda: all(map(traffic.is_connected, paths)), 'the pods are connected')
        assert_faults_act(namespace, paths)


def test_faults_act_with_the_fallback_for_older_kernels(api, trio):
    api('PATCH', '/apis/apps/v1/namespaces/sever-system/daemonsets/severd', [{
        'op': 'add', 'path': '/spec/template/spec/containers/0/command/-',
        'value': '--adopt-by=nftables'}])
    try:
        run('kubectl', '-n', 'sever-system', 'rollout', 'status', 'daemonset/severd')
        assert_faults_act(trio, trio.paths.values())
    finally:
        install_sever()


def test_the_port_of_an_unselected_pod_is_not_a_node_port(each_trio):
    each_trio.set_rules(pods=[{'name': 'a'}, {'name': 'b'}],
                        partitions=[{'name': 'alone', 'isolate': 'b'}])
    with each_trio.c.socket(socket.SOCK_STREAM, 30303) as listener, \
            each_trio.b.socket(socket.SOCK_STREAM) as client:
        listener.listen()
        client.settimeout(20)
        client.connect((each_trio.c.address, 30303))
    assert not any(pod['bypass'] for report in each_trio.reports() for pod in report['pods'])


def test_a_bypass_just_before_a_host_loses_its_last_pod_is_reported(trio):
    def last_report():
        report = trio.api('GET', f'{trio.rulesets}/test')['status']['hosts']['h2']
        return not report['pods'] and report

    trio.set_rules(partitions=[{'name': 'alone', 'isolate': 'b'}])
    assert trio.lapses() == 0  # The next sample is now a second away.
    with trio.b.socket() as client:
        client.sendto(b'?', (HOSTS['h2'], 4318))
    trio.write_rules(pods=[{'name': 'a'}, {'name': 'c'}])
    assert until(last_report, 'h2 has released its pod')['lapses'] == 1


def test_a_run_passes_only_if_it_names_the_port_of_the_host(api, tmp_path):
    with Namespace(api, 'host-ports') as namespace:
        namespace.create_pod('a', 'h1', [HOSTS['h1'] + ':4318'])
        namespace.create_pod('b', 'h2', [f'{namespace.pod("a").address}:{CHATTER_PORT}'])
        namespace.pod('b')
        for setting, status in ('', 2), (', host_ports: [4318]', 0):
            (tmp_path / 'cut.yaml').write_text(f"""
name: cut
duration: 4s
cluster:
  kubernetes: {{pods: app=test, namespace: host-ports{setting}}}
  ports: {{client: {CHATTER_PORT}}}
timeline: [{{at: 1s, cut: a<->b, for: 2s}}]
expect: [no node crashes]
""")
            output = run(BUILD / 'bin/sever', 'run', 'cut.yaml', status=status, cwd=tmp_path).stdout
            assert ('add the port to host_ports' in output) == bool(status), output
