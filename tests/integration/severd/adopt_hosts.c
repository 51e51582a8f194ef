#include "tests/integration/severd/adopt_hosts.h"

#include "tests/integration/severd/adopt_fixture.h"

int net_of(enum place place)
{
    return place == A || place == B || place == HOST ? 1 : 2;
}

const char *pod_address(enum place place, int version)
{
    return address_of(place, net_of(place), version);
}

static void add_pod(enum place host, enum place pod, bool routed)
{
    int net = net_of(pod);
    const char *end = names[pod];
    make_place(pod);
    ip(host, words("%s\nlink set dev to-%s %s up", veth(words("to-%s", end), pod, net), end,
                   routed ? "" : "master pods"));
    if (routed)
        ip(host, words("address add 10.%d.0.1/32 dev to-%s\naddress add fd0%d::1 dev to-%s nodad\n"
                       "route add %s dev to-%s\nroute add %s dev to-%s",
                       net, end, net, end, pod_address(pod, 4), end, pod_address(pod, 6), end));
    ip(pod, words("link set eth%d up\naddress add %s/%d dev eth%d\naddress add %s/%d dev eth%d "
                  "nodad\nroute add default via 10.%d.0.1 dev eth%d onlink\n"
                  "route add default via fd0%d::1 dev eth%d onlink",
                  net, pod_address(pod, 4), routed ? 32 : 24, net, pod_address(pod, 6),
                  routed ? 128 : 64, net, net, net, net, net));
    if (!routed)
        ip(host, words("link set dev to-%s type bridge_slave hairpin on", end));
}

/* Like most plugins, a host masquerades what its pods send to the other host's own address. Its
 * NodePort and its hostPort lead to c. 10.96.0.99 leads to b and c in turn. */
static void add_rules(enum place host)
{
    visit(host);
    must(words("nft -f - <<END\n"
               "table inet proxy {\n"
               "  chain stateless { type filter hook prerouting priority -300; }\n"
               "  chain before {\n"
               "    type nat hook prerouting priority -100\n"
               "    ip daddr 10.97.0.0/24 meta mark set 1\n"
               "    ip daddr . ip saddr { 10.96.0.2 . 10.1.0.2 } meta mark set 1\n"
               "    fib daddr type local th dport %d-%d meta mark set 1 dnat ip to 10.2.0.4\n"
               "    fib daddr type local th dport %d-%d dnat ip to 10.2.0.4\n"
               "    ip daddr 10.96.0.99 dnat ip to numgen inc mod 2 map "
               "{ 0 : 10.1.0.3, 1 : 10.2.0.4 }\n"
               "    ip daddr 10.96.0.1 dnat ip to 10.9.0.6\n"
               "    dnat ip to ip daddr map { 10.96.0.2 : 10.1.0.2, 10.96.0.3 : 10.1.0.3,\n"
               "      10.96.0.4 : 10.2.0.4, 10.96.0.7 : 10.2.0.7, 10.97.0.3 : 10.1.0.3,\n"
               "      10.97.0.4 : 10.2.0.4 }\n"
               "    ip6 daddr fd96::4 dnat ip6 to fd02::4\n"
               "  }\n"
               "  chain after {\n"
               "    type nat hook postrouting priority 100\n"
               "    meta mark 1 masquerade\n"
               "    ip daddr 10.9.0.0/24 masquerade\n"
               "  }\n"
               "}\nEND",
               NODE_PORT, NODE_PORT + 99, HOST_PORT, HOST_PORT + 99));
    write_file("/proc/sys/net/ipv4/ip_forward", "1");
    write_file("/proc/sys/net/ipv6/conf/all/forwarding", "1");
    visit(HOME);
}

static void add_host(enum place host, enum place other, bool routed)
{
    int net = net_of(host), far = net_of(other);
    bring_up(host, 9,
             words("route add 10.%d.0.0/24 via %s\nroute add fd0%d::/64 via %s", far,
                   address_of(other, 9, 4), far, address_of(other, 9, 6)));
    if (!routed)
        ip(host, words("link add pods type bridge mcast_snooping 0\nlink set pods address "
                       "02:00:00:00:%02d:01 up\naddress add 10.%d.0.1/24 dev pods\n"
                       "address add fd0%d::1/64 dev pods nodad",
                       net, net, net));
    add_rules(host);
}

void make_hosts(bool routed)
{
    child_needs("nft");
    make_place(HOST);
    make_place(FAR);
    ip(HOST, veth("eth9", FAR, 9));
    ip(FAR, "link set eth9 up");
    add_host(HOST, FAR, routed);
    add_host(FAR, HOST, routed);
    for (enum place pod = A; pod <= D; pod++)
        add_pod(net_of(pod) == 1 ? HOST : FAR, pod, routed);
    add_pod(FAR, STRANGER, routed);
}
