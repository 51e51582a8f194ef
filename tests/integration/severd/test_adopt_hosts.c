/* Runs two hosts with a severd each, as in a Kubernetes cluster. The nodes a and b are on the first
 * host, and c and d are on the second. nftables translates addresses as kube-proxy does. */
#include "tests/integration/severd/adopt_fixture.h"

#include <net/if.h>
#include <netinet/in.h>
#include <sys/ioctl.h>

#include <linux/if_tun.h>

#include "proxy/base/kernel.h"
#include "proxy/packet/nat.h"
#include "tests/integration/severd/adopt_hosts.h"
#include "tests/lib/files.h"

static struct severd hosts[HOSTS];
static const char *way;
static bool routed;

/* 10.96.0.P is a ClusterIP of the place P, and 10.97.0.P is one that is masqueraded. */
static const char *service(enum place place, int range)
{
    return words("10.%d.0.%u", range, place);
}

/* --- both severds --- */

static void send_to_all(const char *method, const char *path, json_t *body)
{
    for (int i = 0; i < HOSTS; i++)
        severd_send(&hosts[i], method, path, json_incref(body));
    json_decref(body);
}

static void cut_all(const char *link)
{
    send_to_all("POST", "/v1/partitions", json_pack("{s:[s]}", "links", link));
}

static void add_fault(const char *type, const char *link)
{
    send_to_all("POST", "/v1/faults",
                json_pack("{s:s, s:s, s:i}", "type", type, "link", link, "probability", 1));
}

static void clear_all(void)
{
    send_to_all("DELETE", "/v1/partitions", NULL);
    send_to_all("DELETE", "/v1/faults", NULL);
}

static json_t *pod_node(const char *name, enum place place)
{
    return json_pack("{s:s, s:[ss]}", "name", name, "addresses", pod_address(place, 4),
                     pod_address(place, 6));
}

/* The node d has the addresses of this place, or none for HOME. */
static void put_ruleset(enum place d, const char *link)
{
    json_t *ruleset =
        json_pack("{s:[oooo], s:[]}", "nodes", pod_node("a", A), pod_node("b", B), pod_node("c", C),
                  d == HOME ? json_pack("{s:s}", "name", "d") : pod_node("d", d), "partitions");
    for (const char *const *name = (const char *const[]){"host", "peers", "world", NULL}; *name;
         name++)
        json_array_append_new(json_object_get(ruleset, "nodes"),
                              json_pack("{s:s, s:s}", "name", *name, "kind", "client"));
    if (link)
        json_array_append_new(json_object_get(ruleset, "partitions"),
                              json_pack("{s:s, s:[s]}", "name", "cut", "links", link));
    send_to_all("PUT", "/v1/ruleset", ruleset);
}

static void adopt(enum place place)
{
    severd_send(&hosts[net_of(place) - 1], "POST", "/v1/adopted",
                json_pack("{s:[s]}", "targets", names[place]));
}

static void release(enum place place)
{
    severd_send(&hosts[net_of(place) - 1], "DELETE", words("/v1/adopted/%s", names[place]), NULL);
}

/* Adds up a counter of a link over both hosts. */
static json_int_t sum(enum place from, enum place to, bool cut)
{
    json_int_t total = 0;
    for (int i = 0; i < HOSTS; i++) {
        severd = hosts[i];
        total += cut ? count_cut(from, to)
                     : json_integer_value(json_object_get(
                           find(get("/v1/links", "links"), "link", link_of(from, to)), "units"));
    }
    return total;
}

static json_int_t sum_lapses(void)
{
    severd = hosts[0];
    json_int_t first = count_lapses();
    severd = hosts[1];
    return first + count_lapses();
}

static const char *bypass_of(enum place place)
{
    severd = hosts[net_of(place) - 1];
    return json_string_value(json_object_get(node_of(place), "bypass"));
}

static void expect_no_bypass(void)
{
    for (enum place place = A; place <= C; place++)
        assert_string_equal(bypass_of(place), "");
}

static int make_cluster(void **state)
{
    (void)state;
    make_hosts(routed);
    for (int i = 0; i < HOSTS; i++) {
        visit(i ? FAR : HOST);
        severd_start(&hosts[i], "2", (const char *[]){"--cluster-member", "--adopt-by", way, NULL});
        visit(HOME);
    }
    put_ruleset(D, NULL);
    for (enum place pod = A; pod <= C; pod++)
        adopt(pod);
    return 0;
}

static int end_cluster(void **state)
{
    for (int i = 0; i < HOSTS; i++)
        if (hosts[i].pid)
            severd_stop(&hosts[i]);
    memset(hosts, 0, sizeof(hosts));
    severd.pid = 0;
    return end_all(state);
}

static int set_up(void **state)
{
    (void)state;
    put_ruleset(D, NULL);
    return 0;
}

/* --- flows --- */

static const struct path {
    enum place from, to;
    const char *address;
    uint16_t port; /* Each flow gets a new one of the 100 ports from here, or any if it is 0. */
} paths[] = {{A, C, "10.2.0.4", 0}, {A, C, "fd02::4", 0},   {A, C, "10.96.0.4", 0},
             {A, C, "fd96::4", 0},  {C, A, "10.96.0.2", 0}, {A, B, "10.1.0.3", 0},
             {A, B, "10.97.0.3", 0}};
#define EACH_PATH(path)                                                                            \
    const struct path *path = paths;                                                               \
    path < paths + sizeof(paths) / sizeof(paths[0]);                                               \
    path++

static struct pair open_sockets(const struct path *path, int type)
{
    static unsigned flows;
    return path->port ? open_pair_on(path->from, path->to, path->address, type,
                                     (uint16_t)(path->port + flows++ % 100))
                      : open_pair(path->from, path->to, path->address, type);
}

static struct pair open_path(const struct path *path)
{
    return open_sockets(path, SOCK_DGRAM);
}

/* Each datagram must be counted once, by whichever host drops it. */
static bool is_cut_once(enum place from, enum place to, struct pair pair)
{
    enum { SENT = 3 };
    json_int_t wanted = sum(from, to, true) + SENT;
    for (int i = 0; i < SENT; i++)
        send_byte(pair.sender, 'x');
    await(is_ready(pair.receiver, POLLIN, 0) || sum(from, to, true) >= wanted);
    bool held = !is_ready(pair.receiver, POLLIN, 0) && sum(from, to, true) == wanted;
    close_pair(pair);
    return held;
}

/* Repeats a check that failed only if a severd has admitted to a stall on a loaded machine. */
#define expect(condition)                                                                          \
    for (json_int_t seen_ = sum_lapses(), tries_ = 0; !(condition); seen_ = sum_lapses()) {        \
        print_message("%s failed: is there a lapse?\n", #condition);                               \
        await(sum_lapses() > seen_);                                                               \
        assert_compare(++tries_, <=, EXCUSES_MAX);                                                 \
        note_repetition("severd stalled, and reported that packets bypassed it");                  \
    }

/* --- tests --- */

static bool is_duplicated_once(const struct path *path)
{
    clear_all();
    struct pair flow = greet(open_path(path));
    add_fault("duplicate", "*<->*");
    bool once = count_copies(way_back(flow)) == 2;
    once &= count_copies(flow) == 2;
    return once && count_copies(open_path(path)) == 2; /* The host has no entry for this one. */
}

static void a_fault_acts_once_in_each_direction(void **state)
{
    (void)state;
    for (EACH_PATH(path))
        expect(is_duplicated_once(path));
    expect_no_bypass();
}

static bool is_counted_once(void)
{
    json_int_t there = sum(A, C, false), back = sum(C, A, false);
    close_pair(greet(open_pair(A, C, service(C, 96), SOCK_DGRAM)));
    await(sum(A, C, false) > there && sum(C, A, false) > back);
    return sum(A, C, false) == there + 1 && sum(C, A, false) == back + 1;
}

/* This runs first, so that no earlier test's packets are on their way. */
static void a_packet_is_counted_on_one_host(void **state)
{
    (void)state;
    expect(is_counted_once());
}

static bool holds_cuts(const struct path *path)
{
    clear_all();
    struct pair flow = greet(open_path(path));
    cut_all(link_of(path->to, path->from));
    bool held = is_cut_once(path->to, path->from, way_back(flow));
    cut_all(link_of(path->from, path->to));
    held &= is_cut_once(path->from, path->to, flow);
    return held && is_cut_once(path->from, path->to, open_path(path));
}

static void a_cut_holds_and_is_counted_once(void **state)
{
    (void)state;
    for (EACH_PATH(path))
        expect(holds_cuts(path));
    expect_no_bypass();
}

/* The service leads to b and c in turn, so the prediction from the last flow is always wrong. */
static bool reaches_only_b(void)
{
    enum { FLOWS = 4 };
    static uint16_t port = 7000;
    char byte;
    int arrived = 0;
    json_int_t wanted = sum(A, C, true) + FLOWS / 2;
    struct pair to_b = open_pair_on(A, B, "10.96.0.99", SOCK_DGRAM, ++port);
    bool leaked = false;
    for (int i = 0; i < FLOWS; i++) {
        json_int_t before = sum(A, C, true);
        struct pair to_c = open_pair_on(A, C, "10.96.0.99", SOCK_DGRAM, port);
        send_byte(to_c.sender, 'x');
        await(sum(A, C, true) > before || (leaked |= is_ready(to_c.receiver, POLLIN, 0)) ||
              (read(to_b.receiver, &byte, 1) == 1 && ++arrived));
        close_pair(to_c);
    }
    close_pair(to_b);
    return !leaked && arrived == FLOWS / 2 && sum(A, C, true) == wanted;
}

static void a_cut_affects_one_endpoint_of_a_service(void **state)
{
    (void)state;
    cut_all("a<->c");
    expect(reaches_only_b());
    expect_no_bypass();
}

static bool is_refused(const struct path *path, int type)
{
    int code = 0;
    struct pair pair = open_sockets(path, type);
    struct pollfd ends[] = {{.fd = pair.sender}, {.fd = pair.receiver, .events = POLLIN}};
    if (type == SOCK_DGRAM)
        send_byte(pair.sender, 'x');
    poll(ends, 2, WAIT_LIMIT_MS);
    getsockopt(pair.sender, SOL_SOCKET, SO_ERROR, &code, &(socklen_t){sizeof(code)});
    close_pair(pair);
    return code == ECONNREFUSED && !ends[1].revents;
}

static void a_refusal_crosses_a_link_that_rejects(void **state)
{
    (void)state;
    add_fault("reject", "*<->*");
    for (EACH_PATH(path))
        expect(is_refused(path, SOCK_STREAM) && is_refused(path, SOCK_DGRAM));
}

static void other_traffic_is_affected_only_if_it_is_named(void **state)
{
    (void)state;
    static const struct path others[] = {
        {HOST, A, "10.1.0.2", 0},        {STRANGER, A, "10.96.0.2", 0},
        {STRANGER, C, "10.2.0.4", 0},    {A, STRANGER, "10.96.0.7", 0},
        {A, FAR, "10.96.0.1", 0},        {A, A, "10.96.0.2", 0},
        {A, STRANGER, "10.2.0.7", 30303}};
    add_fault("loss", "*<->*");
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        if (routed || others[i].from != others[i].to || access("/proc/sys/net/bridge", F_OK) == 0)
            close_pair(greet(open_path(&others[i])));
    close_pair(greet(open_pair_on(A, HOST, "10.1.0.1", SOCK_DGRAM, 53)));
    close_pair(greet(open_pair_on(HOST, C, "10.9.0.6", SOCK_DGRAM, NODE_PORT)));
    expect_no_bypass();
    add_fault("duplicate", "*<->world");
    expect(count_copies(open_pair(A, STRANGER, pod_address(STRANGER, 4), SOCK_DGRAM)) == 2);
}

static bool is_stopped_by_world(void)
{
    severd = hosts[0];
    json_int_t before = count_cut(WORLD, A);
    struct pair pair = open_pair(A, STRANGER, service(STRANGER, 96), SOCK_STREAM);
    await(count_cut(WORLD, A) > before || is_ready(pair.sender, POLLOUT, 0));
    bool stopped = !is_ready(pair.sender, POLLOUT, 0) && !is_ready(pair.receiver, POLLIN, 0);
    close_pair(pair);
    return stopped;
}

static void a_cut_of_world_spares_the_services_of_nodes(void **state)
{
    (void)state;
    cut_all("a<->world");
    struct pair pair = open_pair(A, C, service(C, 96), SOCK_STREAM);
    assert_true(is_ready(pair.receiver, POLLIN, WAIT_LIMIT_MS));
    close_pair(pair);
    close_pair(open_pair_on(A, C, "10.9.0.6", SOCK_STREAM, NODE_PORT));
    expect(is_stopped_by_world());
    expect_no_bypass();
}

static bool is_visitor_cut(void)
{
    severd = hosts[1];
    return is_dropped(WORLD, C, open_pair_on(HOST, C, "10.9.0.6", SOCK_DGRAM, NODE_PORT));
}

static void a_cut_of_world_covers_the_clients_of_a_node_port(void **state)
{
    (void)state;
    cut_all("world->c");
    expect(is_visitor_cut());
}

/* No severd has adopted d, so the first host must hold both directions alone. */
static void a_node_keeps_its_cuts_when_its_address_changes(void **state)
{
    (void)state;
    expect_no_bypass();
    put_ruleset(D, "a<->d");
    expect(is_cut_once(A, D, open_pair(A, D, pod_address(D, 4), SOCK_DGRAM)));
    expect(is_cut_once(D, A, open_pair(D, A, pod_address(A, 6), SOCK_DGRAM)));
    put_ruleset(HOME, "a<->d");
    close_pair(greet(open_pair(A, D, pod_address(D, 4), SOCK_DGRAM)));
    put_ruleset(STRANGER, "a<->d");
    expect(is_cut_once(A, D, open_pair(A, STRANGER, pod_address(STRANGER, 4), SOCK_DGRAM)));
}

static void expect_bypass(enum place at, struct pair pair, const char *reason)
{
    json_int_t before = sum_lapses();
    send_byte(pair.sender, 'x');
    await(strstr(bypass_of(at), reason));
    assert_compare(sum_lapses(), >, before);
    close_pair(pair);
}

static void a_port_of_the_host_is_reported_unless_it_is_listed(void **state)
{
    (void)state;
    close_pair(greet(open_pair(A, HOST, "10.1.0.1", SOCK_DGRAM)));
    severd = hosts[0];
    send_to_all("PUT", "/v1/ruleset",
                json_pack("{s:O, s:[ii]}", "nodes", get("/v1/ruleset", "nodes"), "host_ports", 4318,
                          HOST_PORT));
    cut_all("a<->c");
    close_pair(greet(open_pair_on(A, HOST, "10.1.0.1", SOCK_DGRAM, 4318)));
    close_pair(greet(open_pair_on(HOST, C, "10.9.0.6", SOCK_DGRAM, HOST_PORT)));
    expect_no_bypass();
    expect_bypass(A, open_pair_on(A, HOST, "10.9.0.1", SOCK_DGRAM, 4319), "host_ports");
    put_ruleset(D, "a<->c");
    expect_bypass(C, open_pair_on(HOST, C, "10.9.0.6", SOCK_DGRAM, HOST_PORT), "8080 of its host");
}

/* Adds rules that run on the first host before connection tracking. */
static void add_raw_rules(const char *rules)
{
    if (!network.root)
        skip_because("nftables may not change packets in a user namespace");
    visit(HOST);
    must(words("nft -f - <<END\ntable inet proxy { chain stateless {\n%s\n}; }\nEND", rules));
    visit(HOME);
}

/* Removes the raw rules, and the reports of bypasses. */
static int restore(void **state)
{
    visit(HOST);
    must("nft flush chain inet proxy stateless");
    visit(HOME);
    set_up(state);
    for (enum place pod = A; pod <= C; pod++)
        if (*bypass_of(pod)) {
            release(pod);
            adopt(pod);
        }
    return 0;
}

static void expect_exact_faults(const struct path *path)
{
    print_message("%s, port %u\n", path->address, path->port);
    expect(is_duplicated_once(path));
    expect(holds_cuts(path));
    clear_all();
    add_fault("reject", "*<->*");
    expect(is_refused(path, SOCK_STREAM));
    expect_no_bypass();
}

static void faults_act_through_masquerading_and_ports_of_hosts(void **state)
{
    (void)state;
    expect_exact_faults(&(struct path){A, C, "10.97.0.4", 0});
    expect_exact_faults(&(struct path){A, C, "10.9.0.6", NODE_PORT});
    expect_exact_faults(&(struct path){A, C, "10.9.0.1", NODE_PORT});
    expect_exact_faults(&(struct path){A, C, "10.9.0.6", HOST_PORT});
}

/* The ports 71xx hide the server, 72xx the client, and 73xx both. 74xx hide neither, like a
 * translation at the socket. 75xx hide a server on the same host. */
static void faults_act_through_translation_without_connection_tracking(void **state)
{
    (void)state;
    add_raw_rules("notrack\n"
                  "th dport {7100-7199, 7300-7399} ip daddr set 10.2.0.4\n"
                  "th sport {7100-7199, 7300-7399, 7500-7599} ip saddr set 10.98.0.1\n"
                  "th dport {7200-7299, 7300-7399} ip saddr set 10.1.0.200\n"
                  "th sport {7200-7299, 7300-7399} ip daddr set 10.1.0.2\n"
                  "th dport 7500-7599 ip daddr set 10.1.0.3\n"
                  "th dport 7100-7199 ip6 daddr set fd02::4\n"
                  "th sport 7100-7199 ip6 saddr set fd98::1");
    for (uint16_t port = 7100; port <= 7400; port += 100)
        expect_exact_faults(&(struct path){A, C, port % 200 ? "10.98.0.1" : "10.2.0.4", port});
    expect_exact_faults(&(struct path){A, C, "fd98::1", 7100});
    if (routed)
        expect_exact_faults(&(struct path){A, B, "10.98.0.1", 7500});
    close_pair(greet(open_pair(A, STRANGER, pod_address(STRANGER, 4), SOCK_DGRAM)));
    expect_no_bypass();
    struct pair relay = open_pair(A, HOST, "10.9.0.1", SOCK_STREAM);
    await(strstr(bypass_of(A), "goes to its host"));
    close_pair(relay);
}

static void a_network_that_removes_stamps_is_reported(void **state)
{
    (void)state;
    add_raw_rules("ip ttl set 64");
    add_fault("duplicate", "a->b");
    close_pair(greet(open_pair(A, C, service(C, 97), SOCK_DGRAM)));
    await(strstr(bypass_of(A), "masqueraded"));
    put_ruleset(D, "a<->c");
    close_pair(greet(open_pair_on(A, C, "10.9.0.6", SOCK_DGRAM, NODE_PORT)));
    await(strstr(bypass_of(A), "30080 may reach"));
}

/* The first host translates 10.98.0.1 to c without connection tracking, for every protocol. */
static void hide_c(void)
{
    add_raw_rules("notrack\nip daddr 10.98.0.1 ip daddr set 10.2.0.4\n"
                  "ip saddr 10.2.0.4 ip saddr set 10.98.0.1");
}

static bool is_reply_duplicated(int ttl)
{
    clear_all();
    struct pair flow = greet(open_pair(A, C, "10.98.0.1", SOCK_DGRAM));
    assert_int_equal(setsockopt(flow.receiver, IPPROTO_IP, IP_TTL, &ttl, sizeof(ttl)), 0);
    add_fault("duplicate", "c->a");
    return count_copies((struct pair){flow.receiver, flow.sender}) == 2;
}

static bool is_echo_duplicated(void)
{
    unsigned char echo[] = {8, 0, 0xf7, 0xff, 0, 0, 0, 0};
    struct address to;
    int copies = 0;
    assert_int_equal(address_parse_host("10.98.0.1", &to, NULL), 0);
    visit(A);
    int fd = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMP);
    visit(HOME);
    sendto(fd, echo, sizeof(echo), 0, (struct sockaddr *)&to.storage, to.length);
    while (copies < 2 && is_ready(fd, POLLIN, WAIT_LIMIT_MS) && read(fd, echo, sizeof(echo)) > 0)
        copies++;
    close(fd);
    return copies == 2;
}

static void any_ttl_and_protocol_is_verified(void **state)
{
    (void)state;
    hide_c();
    expect(is_reply_duplicated(255) && is_reply_duplicated(32) && is_reply_duplicated(4));
    expect(is_echo_duplicated());
    expect_no_bypass();
}

static void an_untracked_datagram_to_the_host_is_reported(void **state)
{
    (void)state;
    add_raw_rules("notrack");
    cut_all("a<->c");
    close_pair(greet(open_pair(HOST, A, "10.1.0.2", SOCK_DGRAM)));
    expect_no_bypass();
    expect_bypass(A, open_pair(A, HOST, "10.9.0.1", SOCK_DGRAM), "goes to its host");
}

/* b's only datagram loses its stamp. Of a's two flows, one does. Both reports take two seconds. */
static void lost_stamps_are_reported_without_replies(void **state)
{
    (void)state;
    if (!routed)
        return;
    release(B);
    adopt(B);
    add_raw_rules("th dport 7600-7601 ip ttl set 255");
    add_fault("duplicate", "*<->*");
    struct pair hidden = open_pair_on(B, C, service(C, 97), SOCK_DGRAM, 7600);
    struct pair erased = open_pair_on(A, C, service(C, 96), SOCK_DGRAM, 7601);
    struct pair intact = open_path(&paths[0]);
    send_byte(hidden.sender, 'x');
    await((send_byte(erased.sender, 'x'), send_byte(intact.sender, 'x'),
           strstr(bypass_of(C), "cannot be verified")));
    await(strstr(bypass_of(B), "masqueraded"));
    close_pair(hidden);
    close_pair(erased);
    close_pair(intact);
}

/* Defines the group g as a Kubernetes Ruleset does. `member` may be NULL. */
static void put_group(const char *address, const char *member)
{
    put_ruleset(D, NULL);
    severd = hosts[0];
    json_t *nodes = json_deep_copy(get("/v1/ruleset", "nodes"));
    json_array_append_new(nodes, json_pack("{s:s, s:s}", "name", "g", "kind", "client"));
    send_to_all("PUT", "/v1/ruleset",
                json_pack("{s:o, s:[{s:s, s:[s], s:[s*]}, {s:s, s:[s]}]}", "nodes", nodes, "groups",
                          "name", "g", "addresses", address, "nodes", member, "name", "world",
                          "nodes", "g"));
}

static bool is_group_duplicated_once(enum place to, const char *address, const char *member)
{
    put_group(address, member);
    struct pair flow = greet(open_pair(A, to, address, SOCK_DGRAM));
    add_fault("duplicate", "a<->g");
    bool once = count_copies(way_back(flow)) == 2;
    once &= count_copies(flow) == 2;
    return once && count_copies(open_pair(A, to, address, SOCK_DGRAM)) == 2;
}

static void a_fault_on_a_service_acts_once(void **state)
{
    (void)state;
    expect(is_group_duplicated_once(C, "10.96.0.4", "c"));
    expect(is_group_duplicated_once(B, "10.97.0.3", "b"));
    expect(is_group_duplicated_once(STRANGER, "10.96.0.7", "c"));
    if (routed || access("/proc/sys/net/bridge", F_OK) == 0)
        expect(is_group_duplicated_once(B, "10.96.0.3", "b") &&
               is_group_duplicated_once(B, "10.96.0.3", NULL));
    expect_no_bypass();
    hide_c();
    expect(is_group_duplicated_once(C, "10.98.0.1", "c"));
    expect(is_group_duplicated_once(C, "10.98.0.1", NULL));
    expect_no_bypass();
}

static void a_fault_on_one_address_of_a_service_acts_or_is_reported(void **state)
{
    (void)state;
    expect(is_group_duplicated_once(C, "10.96.0.4", NULL));
    expect(count_copies(open_path(&paths[0])) == 1);
    add_fault("duplicate", "a->c");
    expect(count_copies(open_pair(A, C, "10.96.0.4", SOCK_DGRAM)) == 4);
    expect_no_bypass();
    add_fault("duplicate", "c->a");
    struct pair pair = open_pair(A, C, "10.96.0.4", SOCK_STREAM);
    await(strstr(bypass_of(A), "cannot meet both"));
    close_pair(pair);
    put_group("10.2.0.7", NULL);
    cut_all("b->g");
    expect_bypass(B, open_pair(B, STRANGER, "10.96.0.7", SOCK_DGRAM), "rules of its endpoint");
}

static json_int_t count_cuts_of(const char *link)
{
    json_t *dropped = json_object_get(find(get("/v1/links", "links"), "link", link), "dropped");
    return json_integer_value(json_object_get(dropped, "cut"));
}

/* Each flow gets a new port, because the hosts remember where the old ones have led. */
static bool is_node_port_covered(const char *host, const char *member)
{
    static uint16_t port = NODE_PORT;
    put_group(words(":%u", ++port), member);
    struct pair flow = greet(open_pair_on(A, C, host, SOCK_DGRAM, port));
    add_fault("duplicate", "a<->g");
    bool covered = count_copies(way_back(flow)) == 2;
    covered &= count_copies(flow) == 2;
    flow = open_pair_on(A, C, host, SOCK_DGRAM, port);
    covered &= count_copies((struct pair){dup(flow.sender), dup(flow.receiver)}) == 2;
    /* severd then finds the flow in the host's table, although it has had no reply. */
    uint64_t tracked_ns = monotonic_now_ns() + 2 * NAT_ASSUMED_NS;
    await(monotonic_now_ns() > tracked_ns);
    covered &= count_copies(flow) == 2;
    cut_all("a->g");
    severd = hosts[0];
    json_int_t before = count_cuts_of("a->g");
    flow = open_pair_on(A, C, host, SOCK_DGRAM, port);
    send_byte(flow.sender, 'x');
    await(count_cuts_of("a->g") > before || is_ready(flow.receiver, POLLIN, 0));
    covered &= !is_ready(flow.receiver, POLLIN, 0);
    close_pair(flow);
    return covered;
}

static void a_rule_on_a_service_covers_its_node_port_on_every_host(void **state)
{
    (void)state;
    expect(is_node_port_covered("10.9.0.6", NULL) && is_node_port_covered("10.9.0.1", NULL));
    expect(is_node_port_covered("10.9.0.6", "c") && is_node_port_covered("10.9.0.1", "c"));
    expect_no_bypass();
    put_group(":8443", NULL);
    cut_all("a->g");
    expect_bypass(A, open_pair_on(A, STRANGER, "10.2.0.7", SOCK_DGRAM, 8443), "8443 may reach");
}

/* Returns the kinds of contact that one exchange has added or renewed on the first host. */
static const char *contacts_of(enum place to, const char *address)
{
    const char *kind, *kinds = "";
    json_t *times;
    severd = hosts[0];
    json_t *before = json_incref(get("/v1/adopted", "contacts"));
    close_pair(greet(open_pair(A, to, address, SOCK_DGRAM)));
    json_t *after = get("/v1/adopted", "contacts");
    json_object_foreach(after, kind, times)
    {
        if (json_integer_value(json_object_get(times, address)) >
            json_integer_value(json_object_get(json_object_get(before, kind), address)))
            kinds = words("%s%s ", kinds, kind);
    }
    json_decref(before);
    return kinds;
}

static void addresses_that_may_hide_a_rule_are_listed(void **state)
{
    (void)state;
    put_group("10.3.0.1", NULL);
    cut_all("a<->g");
    expect(strcmp(contacts_of(STRANGER, "10.2.0.7"), "direct ") == 0);
    assert_string_equal(contacts_of(STRANGER, "10.96.0.7"), "");
    add_raw_rules("notrack");
    expect(strcmp(contacts_of(STRANGER, "10.2.0.7"), "direct untracked ") == 0);
    put_ruleset(D, "a<->b");
    expect(strcmp(contacts_of(STRANGER, "10.2.0.7"), "unverified ") == 0);
    hide_c();
    expect(strcmp(contacts_of(C, "10.98.0.1"), "") == 0);
}

static void expect_report_of_one_connection(enum place to, const char *rules)
{
    add_raw_rules(words("notrack\nip daddr 10.98.0.1 ip daddr set %s\n"
                        "ip saddr %s ip saddr set 10.98.0.1\n%s",
                        pod_address(to, 4), pod_address(to, 4), rules));
    release(to);
    adopt(to);
    add_fault("loss", link_of(to, A));
    struct pair pair = open_pair(A, to, "10.98.0.1", SOCK_STREAM);
    await(strstr(bypass_of(to), "cannot be verified"));
    close_pair(pair);
    restore(NULL);
}

static void a_service_that_hides_the_server_and_erases_stamps_is_reported(void **state)
{
    (void)state;
    for (enum place to = routed ? B : C; to <= C; to++) {
        expect_report_of_one_connection(to, "ip ttl set 64");
        expect_report_of_one_connection(to, "ip id set 0");
        expect_report_of_one_connection(to, "ip saddr 10.98.0.1 ip ttl set 64");
    }
}

/* Sends a message in one call, and returns whether all of it arrives. */
static bool carries(int from, int to, size_t size)
{
    static char bytes[30000];
    assert_int_equal(send(from, bytes, size, 0), size);
    for (ssize_t got;
         size && is_ready(to, POLLIN, WAIT_LIMIT_MS) && (got = read(to, bytes, size)) > 0;)
        size -= (size_t)got;
    return size == 0;
}

/* A packet whose stamp is damaged counts as one from world, and is cut. */
static void stamps_survive_an_overlay_with_fragments_and_segmentation(void **state)
{
    (void)state;
    hide_c();
    if (try_script("ip link add probe type vxlan id 1 dstport 4789 && ip link delete probe"))
        skip_because("there are no VXLAN devices");
    for (int net = 1; net <= HOSTS; net++)
        ip(net == 1 ? HOST : FAR,
           words("link add overlay up gso_max_segs 1 type vxlan id 1 dstport 4789 remote %s\n"
                 "address add 10.8.0.%d/24 dev overlay\nroute add 10.%d.0.0/25 via 10.8.0.%d",
                 address_of(net == 1 ? FAR : HOST, 9, 4), net, 3 - net, 3 - net));
    cut_all("world->a");
    json_int_t dropped = sum(WORLD, A, true), stalls = sum_lapses();
    struct pair flow = greet(open_pair(A, C, "10.98.0.1", SOCK_DGRAM));
    struct pair stream = open_pair(A, C, "10.98.0.1", SOCK_STREAM);
    assert_true(is_ready(stream.receiver, POLLIN, WAIT_LIMIT_MS));
    int server = accept4(stream.receiver, NULL, NULL, SOCK_CLOEXEC);
    for (int i = 0; i < 300; i++)
        expect(carries(flow.receiver, flow.sender, 4000) && carries(server, stream.sender, 30000));
    assert_true(sum(WORLD, A, true) == dropped || sum_lapses() > stalls);
    expect_no_bypass();
    close_pair(flow);
    close_pair(stream);
    close(server);
    ip(HOST, "link delete overlay");
    ip(FAR, "link delete overlay");
}

/* The second host does not know a, as if that belonged to another Ruleset or a later generation. */
static void the_stamp_of_an_unknown_pod_is_not_taken_for_a_node(void **state)
{
    (void)state;
    severd_send(&hosts[1], "DELETE", "/v1/nodes/a", NULL);
    add_fault("duplicate", "b<->c");
    expect(count_copies(open_path(&paths[0])) == 1);
    expect(count_copies(open_pair(A, C, service(C, 97), SOCK_DGRAM)) == 1);
    expect_no_bypass();
}

/* Gives the router the Ethernet address of the pod, as netkit does. */
static void faults_act_if_a_pod_and_its_router_share_an_ethernet_address(void **state)
{
    (void)state;
    release(C);
    ip(FAR,
       "link set to-c nomaster address 02:00:00:00:99:99 arp off\nroute replace 10.2.0.4 dev to-c");
    ip(C, "link set eth2 address 02:00:00:00:99:99 arp off");
    adopt(C);
    expect_exact_faults(&paths[0]);
}

static void a_way_out_without_ethernet_headers_is_refused(void **state)
{
    (void)state;
    struct ifreq device = {.ifr_name = "way-out", .ifr_flags = IFF_TUN};
    visit(D);
    int tun = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
    visit(HOME);
    if (tun < 0)
        skip_because("there are no TUN devices");
    assert_int_equal(ioctl(tun, TUNSETIFF, &device), 0);
    ip(D, "link set way-out up");
    char severctl[PATH_MAX];
    files_find_built("bin/severctl", severctl, sizeof(severctl));
    expect_script(words("SEVER_URL=%s %s adopt d", hosts[1].url, severctl), 1,
                  "not an Ethernet device");
    visit(D); /* The test is now a VPN client inside the pod, whose packets cross its veth. */
    adopt(D);
    release(D);
    visit(HOME);
    close(tun);
}

/* The test has both connections open. It enters the first host, which makes it a runtime for b, but
 * not for c. */
static void a_forwarded_port_is_reported(void **state)
{
    (void)state;
    cut_all("b<->c");
    struct pair own = open_pair(C, C, "127.0.0.1", SOCK_STREAM);
    struct pair forwarded = open_pair(B, B, "127.0.0.1", SOCK_STREAM);
    visit(HOST);
    await(strstr(bypass_of(B), "port-forward"));
    visit(HOME);
    assert_null(strstr(bypass_of(C), "port-forward"));
    close_pair(own);
    close_pair(forwarded);
}

static void a_deleted_pod_is_not_a_fail_open_interval(void **state)
{
    (void)state;
    put_ruleset(D, "a<->d");
    adopt(D);
    json_int_t before = sum_lapses();
    uint64_t begun_ns = monotonic_now_ns();
    ip(FAR, "link delete to-d");
    await(is_adopted(D, 0));
    release(D);
    if (monotonic_now_ns() - begun_ns < 500 * NS_PER_MS) /* Otherwise severd may have stalled. */
        assert_int_equal(sum_lapses(), before);
}

/* Without --cluster-member, nobody else applies the faults of a node that only has an address. */
static void a_single_severd_handles_both_directions(void **state)
{
    (void)state;
    for (int i = 0; i < HOSTS; i++) {
        severd_stop(&hosts[i]);
        visit(i ? FAR : HOST);
        severd_start(&hosts[i], "2", (const char *[]){"--adopt-by", way, NULL});
        visit(HOME);
    }
    put_ruleset(D, NULL);
    adopt(A);
    expect(is_duplicated_once(&paths[0]));
    expect(holds_cuts(&paths[0]));
}

static int run(const char *chosen, bool is_routed)
{
#define TEST(name) cmocka_unit_test_setup(name, set_up)
#define RESTORING(name) cmocka_unit_test_setup_teardown(name, set_up, restore)
    const struct CMUnitTest tests[] = {
        TEST(a_packet_is_counted_on_one_host),
        TEST(a_fault_acts_once_in_each_direction),
        TEST(a_cut_holds_and_is_counted_once),
        TEST(a_cut_affects_one_endpoint_of_a_service),
        TEST(a_refusal_crosses_a_link_that_rejects),
        TEST(other_traffic_is_affected_only_if_it_is_named),
        TEST(a_cut_of_world_spares_the_services_of_nodes),
        TEST(a_cut_of_world_covers_the_clients_of_a_node_port),
        TEST(a_node_keeps_its_cuts_when_its_address_changes),
        RESTORING(faults_act_through_masquerading_and_ports_of_hosts),
        RESTORING(faults_act_through_translation_without_connection_tracking),
        RESTORING(any_ttl_and_protocol_is_verified),
        RESTORING(an_untracked_datagram_to_the_host_is_reported),
        RESTORING(a_fault_on_a_service_acts_once),
        RESTORING(a_fault_on_one_address_of_a_service_acts_or_is_reported),
        RESTORING(a_rule_on_a_service_covers_its_node_port_on_every_host),
        RESTORING(addresses_that_may_hide_a_rule_are_listed),
        RESTORING(a_service_that_hides_the_server_and_erases_stamps_is_reported),
        RESTORING(stamps_survive_an_overlay_with_fragments_and_segmentation),
        RESTORING(the_stamp_of_an_unknown_pod_is_not_taken_for_a_node),
        RESTORING(a_port_of_the_host_is_reported_unless_it_is_listed),
        RESTORING(a_network_that_removes_stamps_is_reported),
        RESTORING(lost_stamps_are_reported_without_replies),
        TEST(faults_act_if_a_pod_and_its_router_share_an_ethernet_address),
        TEST(a_way_out_without_ethernet_headers_is_refused),
        TEST(a_forwarded_port_is_reported),
        TEST(a_deleted_pod_is_not_a_fail_open_interval),
        TEST(a_single_severd_handles_both_directions),
    };
    way = chosen;
    routed = is_routed;
    print_message("%s pods, with %s\n", routed ? "routed" : "bridged", way);
    return cmocka_run_group_tests_name("hosts", tests, make_cluster, end_cluster);
}

int main(int argc, char **argv)
{
    (void)argc;
    network_begin(argv[0]);
    return run(network.root && kernel_is_from(6, 6) ? "ebpf" : "nftables", false) +
           run("nftables", true);
}
