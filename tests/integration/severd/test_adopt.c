/* Packets of adopted namespaces: as root by eBPF and by nftables, and as an ordinary user.
 *
 *     network 1: a, b, peers     2: b, c     3: world     4, one veth: c, d
 */
#include "tests/integration/severd/adopt_fixture.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <sys/personality.h>

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>

#include "proxy/base/random.h"
#include "tests/lib/kernel.h"

static const char *way;

/* These are all kinds of path that a packet can take. `net` is the receiver's network. */
static const struct path {
    enum place from, to;
    int net;
} paths[] = {
    {A, B, 1},    {B, A, 1}, /* over a bridge */
    {B, C, 2},    {C, B, 2}, /* by a second device */
    {A, C, 2},    {C, A, 1}, /* over a router */
    {C, D, 4},    {D, C, 4}, /* over a direct veth pair */
    {A, HOST, 1}, {HOST, A, 1}, {A, PEERS, 1}, {PEERS, A, 1}, {A, WORLD, 3}, {WORLD, A, 1},
};

#define EACH_PATH(one)                                                                             \
    const struct path *(one) = paths;                                                              \
    (one) < paths + sizeof(paths) / sizeof(paths[0]);                                              \
    (one)++

static void add_d(void)
{
    make_place(D);
    ip(C, veth("eth4", D, 4));
    bring_up(C, 4, "");
    bring_up(D, 4, "");
}

static int make_network(void **state)
{
    (void)state;
    make_place(HOST);
    for (int net = 1; net <= 3; net++)
        add_bridge(net);
    add_place(A, 1);
    add_place(B, 1);
    plug(B, 2);
    add_place(C, 2);
    add_d();
    add_place(PEERS, 1);
    add_place(WORLD, 3);
    return 0;
}

/* The tests share one severd, because adopting and releasing nodes is slow. */
static int set_up(void **state)
{
    (void)state;
    if (!severd.pid)
        start_severd((const char *[]){"--adopt-by", way, NULL});
    kill(severd.pid, SIGCONT); /* after a failure */
    heal();
    severd_send(&severd, "DELETE", "/v1/faults", NULL);
    severd_send(&severd, "POST", "/v1/adopted",
                json_pack("{s:[ssss]}", "targets", "a", "b", "c", "d"));
    assert_string_equal(json_string_value(get("/v1/adopted", "way")), way);
    lapses.seen = count_lapses();
    return 0;
}

static void expect_all_whole(void)
{
    for (EACH_PATH(path))
        expect_whole(path->from, path->to, path->net);
}

static bool has_tables(enum place place)
{
    struct {
        struct nlmsghdr header;
        struct nfgenmsg body;
    } message = {{.nlmsg_len = sizeof(message),
                  .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETTABLE,
                  .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 {.nfgen_family = NFPROTO_NETDEV}};
    visit(place);
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    visit(HOME);
    assert_int_equal(send(fd, &message, sizeof(message), 0), sizeof(message));
    assert_int_equal(recv(fd, &message, sizeof(message), 0), sizeof(message));
    close(fd);
    return message.header.nlmsg_type != NLMSG_DONE;
}

static bool has_device(enum place place, const char *name)
{
    visit(place);
    bool has = if_nametoindex(name);
    visit(HOME);
    return has;
}

/* --- cuts and faults --- */

static void a_cut_affects_only_its_link(void **state)
{
    (void)state;
    for (EACH_PATH(path)) {
        cut(path->from, path->to);
        expect_cut(path->from, path->to, path->net);
        for (EACH_PATH(other))
            if (other != path)
                expect_whole(other->from, other->to, other->net);
        heal();
    }
}

static void an_isolated_node_still_reaches_unadopted_hosts(void **state)
{
    (void)state;
    must("severctl isolate a");
    for (EACH_PATH(path)) {
        enum place other = path->from == A ? path->to : path->to == A ? path->from : HOME;
        (other == B || other == C ? expect_cut : expect_whole)(path->from, path->to, path->net);
    }
    expect_cut(A, B, 2); /* The cut also covers the second network. */
}

static void a_fault_applies_once_to_each_packet(void **state)
{
    (void)state;
    must("severctl duplicate '*->*' 100%");
    for (EACH_PATH(path))
        expect_copies(path->from, path->to, path->net, 2);
}

/* Returns whether a datagram is delayed exactly once. A busy machine can only make it later. */
static bool is_delayed_once(const struct path *path, uint64_t delay_ns)
{
    struct pair pair =
        open_pair(path->from, path->to, address_of(path->to, path->net, 4), SOCK_DGRAM);
    uint64_t sent_ns = monotonic_now_ns();
    send_byte(pair.sender, 'x');
    assert_true(is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS));
    uint64_t delays = (monotonic_now_ns() - sent_ns) / delay_ns;
    close_pair(pair);
    if (delays == 0)
        require_fail_open(words("%s: a datagram was early", link_of(path->from, path->to)));
    return delays == 1;
}

static void a_delay_is_added_once(void **state)
{
    (void)state;
    must("severctl delay '*->*' 10ms");
    for (EACH_PATH(path))
        await(is_delayed_once(path, 10 * NS_PER_MS));
}

static bool is_refused_at(enum place from, enum place to, const char *address, int type)
{
    int code = 0;
    struct pair pair = open_pair(from, to, address, type);
    struct pollfd ends[] = {{.fd = pair.sender}, {.fd = pair.receiver, .events = POLLIN}};
    if (type == SOCK_DGRAM)
        send_byte(pair.sender, 'x');
    poll(ends, 2, WAIT_LIMIT_MS);
    getsockopt(pair.sender, SOL_SOCKET, SO_ERROR, &code, &(socklen_t){sizeof(code)});
    close_pair(pair);
    return code == ECONNREFUSED && !ends[1].revents;
}

static bool is_refused(const struct path *path, int version, int type)
{
    return is_refused_at(path->from, path->to, address_of(path->to, path->net, version), type);
}

static void a_reject_answers_the_sender(void **state)
{
    (void)state;
    must("severctl reject '*->*'");
    for (EACH_PATH(path))
        for (int version = 4; version <= 6; version += 2)
            while (!is_refused(path, version, SOCK_STREAM) ||
                   !is_refused(path, version, SOCK_DGRAM))
                require_fail_open(
                    words("%s: not refused by IPv%d", link_of(path->from, path->to), version));
}

static void faults_apply_to_a_multicast_at_each_receiver(void **state)
{
    (void)state;
    static const char all_hosts[] = "224.0.0.1";
    cut(PEERS, A);
    expect_cut_at(PEERS, A, all_hosts);
    expect_copies_at(PEERS, B, all_hosts, 1);
    expect_copies_at(A, B, all_hosts, 1);
    cut(A, B);
    expect_cut_at(A, B, all_hosts);
    expect_copies_at(A, PEERS, all_hosts, 1);
}

/* Otherwise a cut would count as tested although it met no application traffic. */
static void the_kernels_own_traffic_is_not_counted(void **state)
{
    (void)state;
    struct ip_mreq group = {.imr_multiaddr.s_addr = inet_addr("239.1.1.1"),
                            .imr_interface.s_addr = inet_addr(address_of(A, 1, 4))};
    struct ip_mreq reports = {.imr_multiaddr.s_addr = inet_addr("224.0.0.22"),
                              .imr_interface.s_addr = inet_addr(address_of(B, 1, 4))};
    int joiner = socket_at(A, AF_INET, SOCK_DGRAM);
    visit(B);
    int hearer = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_IGMP);
    visit(HOME);
    assert_int_equal(setsockopt(hearer, SOL_IP, IP_ADD_MEMBERSHIP, &reports, sizeof(reports)), 0);
    cut(A, B);
    json_int_t before = count_cut(A, B);
    assert_int_equal(setsockopt(joiner, SOL_IP, IP_ADD_MEMBERSHIP, &group, sizeof(group)), 0);
    for (struct sockaddr_in from = {0}; from.sin_addr.s_addr != group.imr_interface.s_addr;) {
        assert_true(is_ready(hearer, POLLIN, WAIT_LIMIT_MS));
        recvfrom(hearer, NULL, 0, 0, (struct sockaddr *)&from, &(socklen_t){sizeof(from)});
    }
    assert_int_equal(count_cut(A, B), before);
    close(joiner);
    close(hearer);
}

static void flooded_frames_for_other_nodes_are_ignored(void **state)
{
    (void)state;
    ip(HOST, "link set peers1 type bridge_slave learning off fdb_flush");
    must("severctl reject 'a->b'");
    struct pair pair = open_pair(A, PEERS, address_of(PEERS, 1, 4), SOCK_DGRAM);
    send_byte(pair.sender, 'x');
    assert_true(is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS));
    expect_whole(A, PEERS, 1);
    expect_whole(PEERS, B, 1); /* This ensures that severd has read b's packets. */
    expect_whole(B, A, 1);
    assert_false(is_ready(pair.sender, 0, 0));
    close_pair(pair);
    ip(HOST, "link set peers1 type bridge_slave learning on");
}

/* --- streams --- */

static struct pair open_stream(enum place from, enum place to, const char *host)
{
    struct pair pair = open_pair(from, to, host, SOCK_STREAM);
    assert_true(is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS));
    int fd = accept4(pair.receiver, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    close(pair.receiver);
    return (struct pair){pair.sender, fd};
}

static bool is_reset_at_both_ends(const struct path *path, int version)
{
    struct pair pair = open_stream(path->from, path->to, address_of(path->to, path->net, version));
    send_byte(pair.sender, 'x');
    bool reset =
        is_ready(pair.sender, 0, WAIT_LIMIT_MS) && is_ready(pair.receiver, 0, WAIT_LIMIT_MS);
    close_pair(pair);
    return reset;
}

static void a_reset_ends_both_sides(void **state)
{
    (void)state;
    must("severctl reset '*->*' wait_for_data=true");
    for (EACH_PATH(path))
        for (int version = 4; version <= 6; version += 2)
            while (!is_reset_at_both_ends(path, version))
                require_fail_open(
                    words("%s: not reset by IPv%d", link_of(path->from, path->to), version));
}

static void captures_and_connections_show_a_cut(void **state)
{
    (void)state;
    struct child capture;
    struct pair near = open_stream(A, B, address_of(B, 1, 4));
    struct pair far = open_stream(A, WORLD, address_of(WORLD, 3, 6));
    cut(A, B);
    json_t *list = get("/v1/lab/connections", "connections");
    assert_true(has_text(find(list, "to", "b"), "cut", "out"));
    assert_true(has_text(find(list, "to", "a"), "cut", "in"));
    assert_true(has_text(find(list, "to", "world"), "cut", "none"));
    begin_script(&capture, "exec severctl capture a b --count 1 udp");
    await((expect_cut_at(A, B, "10.1.0.3"), is_ready(capture.output, POLLIN, 10)));
    text_clear(&printed);
    assert_int_equal(child_finish(&capture, &printed), 0);
    if (!strstr(text_get(&printed), ": cut by partition") ||
        !strstr(text_get(&printed), "10.1.0.3"))
        fail_msg("%s", text_get(&printed));
    heal();
    close_pair(near);
    close_pair(far);
}

static void pour_block(struct pair stream)
{
    static struct random_stream dice;
    static uint64_t block[16384], copy[16384];
    for (size_t i = 0; i < sizeof(block) / sizeof(block[0]); i++)
        block[i] = random_next(&dice);
    for (size_t sent = 0, got = 0; got < sizeof(block);) {
        struct pollfd ends[] = {{.fd = stream.sender, .events = sent < sizeof(block) ? POLLOUT : 0},
                                {.fd = stream.receiver, .events = POLLIN}};
        assert_compare(poll(ends, 2, WAIT_LIMIT_MS), >, 0);
        ssize_t count = ends[0].revents
                            ? write(stream.sender, (char *)block + sent, sizeof(block) - sent)
                            : read(stream.receiver, (char *)copy + got, sizeof(copy) - got);
        assert_compare(count, >, 0);
        *(ends[0].revents ? &sent : &got) += (size_t)count;
    }
    assert_int_equal(memcmp(block, copy, sizeof(block)), 0);
}

static void pour_during(struct pair stream, const char *script)
{
    struct child child;
    begin_script(&child, script);
    for (bool ended = false; !ended;) {
        ended = is_ready(child.output, 0, 0);
        pour_block(stream);
        pour_block((struct pair){stream.receiver, stream.sender});
    }
    assert_int_equal(child_finish(&child, NULL), 0);
}

static void a_stream_is_intact_across_release_and_adoption(void **state)
{
    (void)state;
    struct pair stream = open_stream(A, B, address_of(B, 1, 4));
    cut(A, WORLD);
    assert_int_equal(has_tables(A), strcmp(way, "nftables") == 0);
    pour_during(stream, "severctl release a");
    assert_null(node_of(A));
    assert_false(has_tables(A));
    expect_all_whole();
    pour_during(stream, "severctl adopt a");
    assert_true(is_adopted(A, 2));
    close_pair(stream);
}

static void a_tunnel_loses_no_gso_packets(void **state)
{
    (void)state;
    if (try_script("unshare -n ip link add type vxlan id 5 dstport 4789"))
        skip_because("this kernel has no VXLAN");
    for (enum place place = A; place <= B; place++) {
        ip(place, words("link add eth5 type vxlan id 5 dstport 4789 dev eth1 remote %s",
                        address_of(place == A ? B : A, 1, 4)));
        bring_up(place, 5, "");
    }
    struct pair stream = open_stream(A, B, address_of(B, 5, 4));
    pour_block(stream);
    close_pair(stream);
    json_t *device = find(json_object_get(node_of(B), "devices"), "name", "eth1");
    assert_non_null(device);
    assert_int_equal(json_integer_value(json_object_get(device, "lost")), 0);
    cut(A, B);
    expect_cut_at(A, B, address_of(B, 5, 4));
}

/* --- address translation --- */

/* The host forwards 10.96.0.P and fd96::P to the place P. It masquerades for 10.97.0.P and
 * fd97::P, too. b has the same bridge as a, and c is behind the router. */
static void add_services(void)
{
    child_needs("nft");
    visit(HOST);
    must("nft -f - <<END\n"
         "table inet services {\n"
         "  chain before {\n"
         "    type nat hook prerouting priority -100\n"
         "    ip daddr { 10.97.0.3, 10.97.0.4 } meta mark set 1\n"
         "    ip6 daddr { fd97::3, fd97::4 } meta mark set 1\n"
         "    ip daddr 10.97.0.3 dnat ip to 10.1.0.3\n"
         "    ip6 daddr fd97::3 dnat ip6 to fd01::3\n"
         "    ip daddr { 10.96.0.4, 10.97.0.4 } dnat ip to 10.2.0.4\n"
         "    ip6 daddr { fd96::4, fd97::4 } dnat ip6 to fd02::4\n"
         "  }\n"
         "  chain after {\n"
         "    type nat hook postrouting priority 100\n"
         "    meta mark 1 masquerade\n"
         "  }\n"
         "}\nEND");
    visit(HOME);
}

static const struct service {
    enum place place;
    const char *address;
} services[] = {{C, "10.96.0.4"}, {C, "fd96::4"},   {C, "10.97.0.4"},
                {C, "fd97::4"},   {B, "10.97.0.3"}, {B, "fd97::3"}};
enum { SERVICES = sizeof(services) / sizeof(services[0]) };

/* A UDP flow from a to the service, in which both ends have sent a datagram. */
static struct pair open_flow(const struct service *service, uint16_t port)
{
    return greet(open_pair_on(A, service->place, service->address, SOCK_DGRAM, port));
}

static bool is_translated_flow_evaluated_once(const struct service *service)
{
    static uint16_t port = 20000;
    struct pair flow = open_flow(service, ++port);
    must("severctl duplicate '*->*' 100%");
    bool once = count_copies(way_back(flow)) == 2;
    once &= count_copies(flow) == 2;
    /* The host has no entry yet for the first packet of the next flow to that service. */
    once &= count_copies(open_pair_on(A, service->place, service->address, SOCK_DGRAM, port)) == 2;
    severd_send(&severd, "DELETE", "/v1/faults", NULL);
    flow = open_flow(service, ++port);
    severd_send(&severd, "POST", "/v1/partitions",
                json_pack("{s:[ss]}", "links", "a->world", "world->a"));
    must(words("severctl duplicate '%s' 100%%", link_of(service->place, A)));
    once &= count_copies(way_back(flow)) == 2;
    once &= count_copies(flow) == 1;
    severd_send(&severd, "DELETE", "/v1/faults", NULL);
    heal();
    return once;
}

static void a_translated_packet_is_evaluated_once_on_its_real_link(void **state)
{
    (void)state;
    add_services();
    for (size_t i = 0; i < SERVICES; i++)
        while (!is_translated_flow_evaluated_once(&services[i]))
            require_fail_open(
                words("%s: a datagram did not meet its fault once", services[i].address));
}

static void cuts_and_rejects_apply_to_translated_flows(void **state)
{
    (void)state;
    add_services();
    must("severctl isolate a");
    assert_null(strstr(text_get(&printed), "may bypass"));
    for (size_t i = 0; i < SERVICES; i++)
        expect_cut_at(A, services[i].place, services[i].address);
    heal();
    must("severctl reject a b; severctl reject a c");
    for (size_t i = 0; i < SERVICES; i++)
        while (!is_refused_at(A, services[i].place, services[i].address, SOCK_STREAM) ||
               !is_refused_at(A, services[i].place, services[i].address, SOCK_DGRAM))
            require_fail_open(words("%s: not refused", services[i].address));
}

/* --- changing devices and namespaces --- */

static void an_existing_cut_covers_a_new_device(void **state)
{
    (void)state;
    must("severctl cut a b");
    ip(A, "link delete eth1");
    await(is_adopted(A, 0));
    plug(A, 1);
    await(is_adopted(A, 2));
    assert_compare(count_lapses(), >, lapses.seen); /* it was up before it was adopted */
    lapses.seen = count_lapses();
    expect_cut(A, B, 1);
    expect_cut(B, A, 1);
    heal();
    expect_all_whole();
}

static bool has_wrong_neighbour(void)
{
    ip(PEERS, "neighbour show");
    return strstr(text_get(&printed), "02:00:00:00:ff:ff");
}

/* A restarted container announces its new Ethernet address while its packets are intercepted but
 * not yet read. Stopping severd holds a node in that state. */
static void an_announcement_passes_before_severd_reads_packets(void **state)
{
    (void)state;
    visit(A);
    write_file("/proc/sys/net/ipv4/conf/eth1/arp_notify", "1");
    write_file("/proc/sys/net/ipv6/conf/eth1/ndisc_notify", "1");
    for (int version = 4; version <= 6; version += 2)
        ip(PEERS, words("neighbour replace %s lladdr 02:00:00:00:ff:ff nud stale dev eth1",
                        address_of(A, 1, version)));
    assert_true(has_wrong_neighbour());
    kill(severd.pid, SIGSTOP);
    assert_int_equal(waitpid(severd.pid, NULL, WUNTRACED), severd.pid);
    ip(A, "link set eth1 address 02:00:00:00:01:02");
    await(!has_wrong_neighbour());
    kill(severd.pid, SIGCONT);
}

static void a_deleted_namespace_is_released(void **state)
{
    delete_place(A);
    delete_place(D);
    await(!has_device(HOST, "a1"));
    ip(C, "link set lo mtu 65000"); /* Any change makes severd rescan now instead of in 5 s. */
    await(!has_device(C, "eth4"));
    await(is_adopted(C, 2));
    add_place(A, 1);
    add_d();
    set_up(state); /* If that took 3 s, the nodes have been removed. */
    await(is_adopted(A, 2) && is_adopted(C, 4) && is_adopted(D, 2));
    cut(C, D);
    expect_cut(C, D, 4);
    expect_whole(D, C, 4);
}

/* Sends until a datagram arrives. The kernel expires the lease, so load cannot delay that. */
static void expect_whole_within_a_second(void)
{
    uint64_t end_ns = monotonic_now_ns() + NS_PER_S;
    for (EACH_PATH(path)) {
        struct pair pair =
            open_pair(path->from, path->to, address_of(path->to, path->net, 4), SOCK_DGRAM);
        for (bool last = false; !last && !is_ready(pair.receiver, POLLIN, 0);
             is_ready(pair.receiver, POLLIN, 20)) {
            last = monotonic_now_ns() >= end_ns;
            send_byte(pair.sender, 'x');
        }
        assert_true(is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS));
        close_pair(pair);
    }
}

static void cut_all(void)
{
    for (EACH_PATH(path)) {
        cut(path->from, path->to);
        expect_cut(path->from, path->to, path->net);
    }
}

static void traffic_passes_while_severd_is_stopped(void **state)
{
    (void)state;
    cut_all();
    kill(severd.pid, SIGSTOP);
    assert_int_equal(waitpid(severd.pid, NULL, WUNTRACED), severd.pid);
    expect_whole_within_a_second();
    kill(severd.pid, SIGCONT);
    await(count_lapses() > lapses.seen);
    expect_script("severctl adopt", 0, "packets may have bypassed");
    for (EACH_PATH(path))
        await(is_dropped(
            path->from, path->to,
            open_pair(path->from, path->to, address_of(path->to, path->net, 4), SOCK_DGRAM)));
}

static void traffic_passes_after_severd_is_killed(void **state)
{
    (void)state;
    cut_all();
    if (sanitized) /* The sanitizer reports leaks only at a normal exit. */
        stop_severd();
    else
        kill(severd.pid, SIGKILL);
    expect_whole_within_a_second();
    kill_severd();
    for (enum place place = HOST; place < PLACES; place++)
        await(!has_tables(place));
    expect_all_whole();
}

static int run(const char *chosen, bool rootless)
{
#define TEST(name) cmocka_unit_test_setup(name, set_up)
    const struct CMUnitTest tests[] = {
        TEST(a_cut_affects_only_its_link),
        TEST(an_isolated_node_still_reaches_unadopted_hosts),
        TEST(a_fault_applies_once_to_each_packet),
        TEST(a_delay_is_added_once),
        TEST(a_reject_answers_the_sender),
        TEST(a_reset_ends_both_sides),
        TEST(faults_apply_to_a_multicast_at_each_receiver),
        TEST(the_kernels_own_traffic_is_not_counted),
        TEST(flooded_frames_for_other_nodes_are_ignored),
        TEST(captures_and_connections_show_a_cut),
        TEST(a_stream_is_intact_across_release_and_adoption),
        TEST(a_tunnel_loses_no_gso_packets),
        TEST(a_translated_packet_is_evaluated_once_on_its_real_link),
        TEST(cuts_and_rejects_apply_to_translated_flows),
        TEST(an_existing_cut_covers_a_new_device),
        TEST(an_announcement_passes_before_severd_reads_packets),
        TEST(traffic_passes_while_severd_is_stopped),
        TEST(a_deleted_namespace_is_released),
        TEST(traffic_passes_after_severd_is_killed),
    };
    way = chosen;
    network.rootless = rootless;
    print_message("by %s, as %s\n", way, rootless ? "an ordinary user" : "root");
    return cmocka_run_group_tests_name("adopt", tests, make_network, end_all);
}

int main(int argc, char **argv)
{
    (void)argc;
    int failed = 0;
    network_begin(argv[0]);
    if (network.root && kernel_is_from(6, 6))
        failed += run("ebpf", false);
    else
        note_omission("eBPF needs root and Linux 6.6");
    if (!sanitized) /* The next run covers the same code under the sanitizers. */
        failed += run("nftables", false);
    failed += run("nftables", true);
    /* On what seems to be an old kernel, severd flags frames. New kernels allow that only to
     * root. */
    if (!sanitized && network.root && personality(UNAME26) >= 0) {
        print_message("as before Linux 5.19: ");
        failed += run("nftables", false);
    }
    return failed;
}
