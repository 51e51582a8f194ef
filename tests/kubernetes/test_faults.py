"""Partitions and packet faults act exactly once on every path, and on nothing else."""
import pytest

import traffic
from cluster import HOSTS, SERVICE_PORT, is_ready, masquerading, until
from traffic import COUNT, arrivals, is_connected, is_cut

DELAY_S = 0.15


def cut(*links):
    return [{'name': 'cut', 'links': list(links)}]


def faults(kind, links, **parameters):
    return [{'name': f'fault-{number}', 'type': kind, 'link': link, **parameters}
            for number, link in enumerate(links)]


def on_all_paths(trio, measure):
    return {name: measure(path) for name, path in trio.paths.items()}


@pytest.mark.parametrize('links, expected', [
    (['a->b', 'a->c'], (1, 0)), (['b->a', 'c->a'], (0, 1)), (['*<->*'], (1, 1))],
    ids=['requests', 'responses', 'wildcard'])
def test_a_delay_acts_once(each_trio, links, expected):
    each_trio.set_rules(faults=faults('latency', links, delay_ns=round(DELAY_S * 1e9)))
    for exchange in traffic.exchange_datagrams, traffic.exchange_segments:
        # The machine's load can only add time, so the fastest packet shows the fault's share.
        delays = on_all_paths(each_trio, lambda path: tuple(
            int(min(seconds) / DELAY_S) for seconds in exchange(path)))
        assert delays == dict.fromkeys(each_trio.paths, expected), exchange.__name__


def test_each_packet_meets_a_fault_once_and_is_counted_once(each_trio):
    each_trio.set_rules(faults=faults('duplicate', ['*<->*'], probability=1.0))
    counts = on_all_paths(each_trio, lambda path: arrivals(path, 4 * COUNT, seconds=5))
    assert counts == dict.fromkeys(each_trio.paths, (2 * COUNT, 4 * COUNT))
    touched = sum(fault['touched'] for report in each_trio.reports() for fault in report['faults'])
    assert touched == len(each_trio.paths) * 3 * COUNT


@pytest.mark.parametrize('direction, expected', [
    ('a->{}', (0, 0)), ('{}->a', (COUNT, 0)), ('a<->{}', (0, 0))],
    ids=['requests', 'responses', 'both'])
def test_a_cut_drops_only_the_given_link_and_direction(each_trio, direction, expected):
    for server in 'bc':
        link = direction.format(server)
        each_trio.set_rules(partitions=cut(link))
        for name, path in each_trio.paths.items():
            if path.server.name == server:
                assert arrivals(path, seconds=1) == expected, name
            else:
                assert arrivals(path) == (COUNT, COUNT), name
        dropped = sum(counters.get('dropped', {}).get('cut', 0)
                      for report in each_trio.reports() for counters in report['links']
                      if counters['link'] == link.replace('<', ''))
        assert dropped == 2 * COUNT, link


def test_a_cut_stalls_an_open_connection_until_it_heals(each_trio):
    for name, path in each_trio.paths.items():
        with traffic.connection(path) as (client, server):
            each_trio.set_rules(partitions=[{'name': 'alone', 'isolate': 'a'}])
            client.send(b'request')
            server.send(b'response')
            for end in client, server:
                end.settimeout(0.3)
                with pytest.raises(TimeoutError):
                    end.recv(100)
                end.settimeout(30)
            each_trio.delete_rules()
            assert (server.recv(100), client.recv(100)) == (b'request', b'response'), name


def test_dns_probes_and_the_world_stay_connected_unless_they_are_named(each_trio):
    a, b = each_trio.a, each_trio.b
    each_trio.set_rules(partitions=[{'name': 'alone', 'groups': [['a'], ['b'], ['c']]}],
                        faults=faults('loss', ['*<->*'], probability=1.0))
    assert is_cut(traffic.direct(a, b))
    for pod in a, b:  # The name server is on a's host.
        assert traffic.resolves_names(pod)
        probes = pod.query(10).connections
        until(lambda: pod.query(10).connections >= probes + 2, 'more probes have arrived')
        assert is_ready(each_trio.get_pod(pod.name))

    each_trio.set_rules(partitions=cut('b<->world', 'c<->host'))
    assert not traffic.resolves_names(b, 0.5) and not b.query()
    assert arrivals(each_trio.paths['other-host-service']) == (COUNT, COUNT)
    until(lambda: not is_ready(each_trio.get_pod('c')), 'the probes of c fail')
    assert is_ready(each_trio.get_pod('b'))


def assert_cut_or_reported(trio, path):
    trio.delete_rules()
    until(lambda: is_connected(path), 'the path works without faults')
    reports = trio.set_rules(partitions=cut(f'a<->{path.server.name}'))
    assert not any(pod['bypass'] for report in reports for pod in report['pods'])
    if not is_cut(path):
        until(lambda: any(pod['bypass'] for report in trio.reports() for pod in report['pods']),
              f'a host reports that {path.target} bypasses the cut', 10)


@pytest.mark.parametrize('server', 'bc')
def test_a_node_port_is_cut_or_reported(each_trio, server):
    service = each_trio.create_service(server, kind='NodePort', name=f'node-port-{server}')
    for address in HOSTS.values():
        assert_cut_or_reported(each_trio, traffic.Path(
            each_trio.a, getattr(each_trio, server), (address, service['ports'][0]['nodePort'])))


@pytest.mark.parametrize('server', 'bc')
def test_masquerading_is_cut_or_reported(each_trio, server):
    address = each_trio.services[server]
    with masquerading(address):
        assert_cut_or_reported(each_trio, traffic.Path(
            each_trio.a, getattr(each_trio, server), (address, SERVICE_PORT)))


def test_a_pod_in_the_network_of_its_host_is_refused(trio):
    trio.create_pod('on-host', 'h1', app='on-host', hostNetwork=True)
    try:
        trio.pod('on-host')
        refusal = trio.severctl('adopt', 'app=on-host', status=None)
        assert refusal.returncode != 0 and 'hostNetwork' in refusal.stdout, refusal.stdout
    finally:
        trio.delete_pod('on-host')
