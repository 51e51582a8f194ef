/* Tests how the peers' TCP stacks see cuts and packet loss from socket filters. The tests are
 * skipped if the kernel refuses socket filters. */
#include "tests/unit/proxy/stream/rig.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include "proxy/io/filter.h"

static void open_filtered(struct rig *rig)
{
    struct rig_options options = {.connections_max = 16, .pool_bytes = 64 << 20, .filters = true};
    if (filter_allowed() < 0)
        skip_because("socket filters are refused here");
    rig_open_with(rig, &options);
}

static struct tcp_info info_of(int fd)
{
    struct tcp_info info = {0};
    socklen_t length = sizeof(info);
    assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length), 0);
    return info;
}

static bool is_connected(int fd)
{
    struct pollfd polled = {.fd = fd, .events = POLLOUT};
    return poll(&polled, 1, 0) == 1 && socket_take_error(fd) == 0;
}

static uint64_t dropped(struct rig *rig, const char *from, const char *to, enum fault_cause cause)
{
    return fault_counter_get(&rig_link(rig, from, to)->dropped[cause]);
}

/* Each peer gets no ACK and retransmits. Its byte arrives only after the heal. */
static void a_cut_connection_is_silent_both_ways(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    open_filtered(&rig);
    rig_pair(&rig, &client, &server);
    rig_cut(&rig, "cut", true, true);
    assert_int_equal(send(client, "c", 1, 0), 1);
    assert_int_equal(send(server, "s", 1, 0), 1);
    await(&rig, info_of(client).tcpi_backoff >= 1 && info_of(server).tcpi_backoff >= 1);
    assert_int_equal(info_of(client).tcpi_unacked, 1);
    assert_int_equal(info_of(server).tcpi_unacked, 1);
    assert_true(rig_is_silent(client) && rig_is_silent(server));
    await(&rig, dropped(&rig, "a", "b", FAULT_CAUSE_CUT) >= 2);
    await(&rig, dropped(&rig, "b", "a", FAULT_CAUSE_CUT) >= 2);
    rig_heal(&rig, "cut");
    await(&rig, rig_has_bytes(server, 1) && rig_has_bytes(client, 1));
    rig_close_ends(&rig, client, server);
}

static void a_one_way_cut_leaves_the_other_direction_open(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    open_filtered(&rig);
    rig_pair(&rig, &client, &server);
    rig_cut(&rig, "cut", false, true); /* b->a */
    assert_int_equal(send(client, "c", 1, 0), 1);
    await(&rig, rig_has_bytes(server, 1));
    assert_int_equal(send(server, "s", 1, 0), 1);
    await(&rig, info_of(server).tcpi_backoff >= 1);
    assert_int_equal(info_of(client).tcpi_unacked, 0);
    assert_true(rig_is_silent(client));
    rig_heal(&rig, "cut");
    await(&rig, rig_has_bytes(client, 1));
    rig_close_ends(&rig, client, server);
}

/* Reads and verifies the available bytes of the pattern, and returns their number. */
static uint64_t take_pattern(int server, uint64_t from)
{
    unsigned char bytes[65536];
    uint64_t taken = 0;
    for (ssize_t got; (got = recv(server, bytes, sizeof(bytes), MSG_DONTWAIT)) > 0;)
        for (ssize_t i = 0; i < got; i++)
            assert_int_equal(bytes[i], rig_byte(11, from + taken++));
    return taken;
}

static uint64_t give_pattern(int client, uint64_t from)
{
    unsigned char bytes[65536];
    for (uint64_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = rig_byte(11, from + i);
    ssize_t sent = send(client, bytes, sizeof(bytes), MSG_DONTWAIT);
    return sent > 0 ? (uint64_t)sent : 0;
}

/* A filter drops whole segments, including the ACKs for the other direction. That direction
 * therefore stalls once its window is full, so the client sends zero-window probes. It resumes
 * after the heal. */
static void a_one_way_cut_stalls_the_reverse_direction_by_dropping_acks(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    uint64_t sent = 0, taken = 0;
    open_filtered(&rig);
    rig_pair(&rig, &client, &server);
    rig_cut(&rig, "cut", false, true); /* b->a */
    await(&rig, (sent += give_pattern(client, sent), taken += take_pattern(server, taken),
                 info_of(client).tcpi_backoff >= 2));
    assert_compare(taken, >, 0);
    assert_compare(taken, <, sent);
    rig_heal(&rig, "cut");
    await(&rig, (taken += take_pattern(server, taken)) == sent);
    close(client);
    close(server);
    rig_close(&rig);
}

/* A cut in either direction prevents the handshake. */
static void a_listener_ignores_syns_during_a_partition(void **state)
{
    (void)state;
    for (int way = 0; way < 2; way++) {
        struct rig rig;
        int server = -1;
        open_filtered(&rig);
        rig_cut(&rig, "cut", way == 0, way == 1);
        int client = rig_connect(&rig);
        await(&rig, info_of(client).tcpi_retransmits >= 1);
        assert_false(is_connected(client));
        assert_int_equal(stream_plane_total(rig.plane), 0);
        await(&rig, dropped(&rig, "a", "b", FAULT_CAUSE_CUT) >= 2);
        rig_heal(&rig, "cut");
        await(&rig, rig_try_accept(&rig, &server));
        assert_true(is_connected(client));
        assert_int_equal(send(client, "c", 1, 0), 1);
        await(&rig, rig_has_bytes(server, 1));
        rig_close_ends(&rig, client, server);
    }
}

static int connect_from(struct rig *rig, const char *host)
{
    struct address source;
    assert_int_equal(address_parse_host(host, &source, NULL), 0);
    int fd = socket_connect(&rig->route_address, &source, NULL);
    assert_compare(fd, >=, 0);
    return fd;
}

/* Makes the route identify clients by address: 127.0.0.6 is node a, and 127.0.0.7 is node c.
 * `sources` needs two elements, and must outlive the rig. */
static void identify_by_address(struct rig *rig, struct route_source *sources)
{
    rig_add_node(rig, "c", "127.0.0.7");
    ruleset_find_node(&rig->ruleset, "a")->address_count = 1;
    snprintf(ruleset_find_node(&rig->ruleset, "a")->addresses[0], 16, "127.0.0.6");
    ruleset_find_route(&rig->ruleset, "r")->from[0] = '\0';
    rig->spec.from_peer = true;
    rig->spec.serial++;
    rig_apply(rig);
    assert_int_equal(address_parse_host("127.0.0.6", &sources[0].host, NULL), 0);
    assert_int_equal(address_parse_host("127.0.0.7", &sources[1].host, NULL), 0);
    sources[0].node = fault_plan_node_slot(rig->plan, "a");
    sources[1].node = fault_plan_node_slot(rig->plan, "c");
    rig->table.sources = sources;
    rig->table.source_count = 2;
    rig->table.sources_serial++;
}

static void a_shared_listener_drops_only_the_syns_of_the_cut_node(void **state)
{
    (void)state;
    struct rig rig;
    int fine_server = -1, server = -1;
    struct route_source sources[2] = {0};
    open_filtered(&rig);
    identify_by_address(&rig, sources);
    rig_cut(&rig, "cut", true, true);
    int cut = connect_from(&rig, "127.0.0.6"), fine = connect_from(&rig, "127.0.0.7");
    await(&rig, rig_try_accept(&rig, &fine_server));
    assert_int_equal(send(fine, "f", 1, 0), 1); /* The listener's filter must not affect it. */
    await(&rig, rig_has_bytes(fine_server, 1));
    await(&rig, info_of(cut).tcpi_retransmits >= 1);
    assert_false(is_connected(cut));
    rig_heal(&rig, "cut");
    await(&rig, rig_try_accept(&rig, &server));
    await(&rig, is_connected(cut));
    close(cut);
    close(fine);
    rig_close_ends(&rig, fine_server, server);
}

/* The route's loss must apply even while the same filter drops all SYNs from a partitioned node. */
static void route_loss_drops_syns_of_clients_that_are_not_nodes(void **state)
{
    (void)state;
    struct rig rig;
    struct route_source sources[2] = {0};
    int server = -1;
    struct ruleset_fault fault = {.name = "loss", .type = RULESET_LOSS, .route = "r"};
    fault.loss.probability_ppb = RULESET_PROBABILITY_MAX - 1;
    open_filtered(&rig);
    identify_by_address(&rig, sources);
    ruleset_add_fault(&rig.ruleset, &fault);
    rig_cut(&rig, "cut", true, true);
    int stranger = connect_from(&rig, "127.0.0.9");
    await(&rig, info_of(stranger).tcpi_retransmits >= 1);
    assert_false(is_connected(stranger));
    rig_remove_fault(&rig, "loss");
    await(&rig, rig_try_accept(&rig, &server));
    close(stranger);
    close(server);
    rig_close(&rig);
}

static void set_loss(struct rig *rig, uint32_t ppb, bool up)
{
    struct ruleset_fault fault = {.name = "loss", .type = RULESET_LOSS};
    fault.loss.probability_ppb = ppb;
    snprintf(fault.link.from, sizeof(fault.link.from), "%s", up ? "a" : "b");
    snprintf(fault.link.to, sizeof(fault.link.to), "%s", up ? "b" : "a");
    ruleset_add_fault(&rig->ruleset, &fault);
    rig_apply(rig);
}

/* Sends the pattern in many small segments, and verifies it at the receiver. */
static void send_through(struct rig *rig, int from, int to, uint64_t total)
{
    uint64_t seed = 7;
    struct rig_stream stream = {
        .id = 3, .total = total, .from = from, .to = to, .write_max = 2000, .read_max = 65536};
    while (!stream.finished) {
        rig_stream_step(&stream, &seed, true);
        rig_turn(rig);
    }
}

/* Sends one byte if all earlier ones have arrived, so that only one segment is in flight. */
static void send_next_byte(int from, int to, uint64_t *sent)
{
    unsigned char byte = rig_byte(9, *sent);
    if (!rig_has_bytes(to, *sent))
        return;
    assert_int_equal(send(from, &byte, 1, 0), 1);
    ++*sent;
}

static void dropped_segments_are_retransmitted_and_the_stream_is_intact(void **state)
{
    (void)state;
    for (int way = 0; way < 2; way++) {
        struct rig rig;
        int client, server, on = 1;
        open_filtered(&rig);
        rig_pair(&rig, &client, &server);
        int from = way == 0 ? client : server, to = way == 0 ? server : client;
        setsockopt(from, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
        set_loss(&rig, 200000000, way == 0);
        assert_int_equal(info_of(from).tcpi_total_retrans, 0);
        const char *link[2] = {way == 0 ? "a" : "b", way == 0 ? "b" : "a"};
        uint64_t sent = 0;
        /* Do not wait for the last byte here, because repeated loss can prolong its backoff without
         * limit. */
        await(&rig, (send_next_byte(from, to, &sent),
                     dropped(&rig, link[0], link[1], FAULT_CAUSE_LOSS) >= 3));
        uint16_t slot = fault_plan_fault_slot(rig.plan, "loss", NULL);
        assert_compare(fault_counter_get(&rig.counters->touched[slot]), >=, 3);
        assert_int_equal(dropped(&rig, link[1], link[0], FAULT_CAUSE_LOSS), 0);
        rig_remove_fault(&rig, "loss");
        await(&rig, rig_has_bytes(to, sent));
        assert_compare(info_of(from).tcpi_total_retrans, >, 0);
        for (uint64_t i = 0; i < sent; i++) {
            unsigned char byte;
            assert_int_equal(recv(to, &byte, 1, 0), 1);
            assert_int_equal(byte, rig_byte(9, i));
        }
        /* Count drops and not retransmissions, because TCP also sends tail loss probes on a busy
         * machine. */
        uint64_t before = dropped(&rig, link[0], link[1], FAULT_CAUSE_LOSS);
        send_through(&rig, from, to, 200000);
        assert_int_equal(dropped(&rig, link[0], link[1], FAULT_CAUSE_LOSS), before);
        rig_close_ends(&rig, client, server);
    }
}

/* The kernel's random numbers cannot be seeded, so clients connect until one loses its SYN. */
static void packet_loss_drops_syns(void **state)
{
    (void)state;
    enum { CLIENTS_MAX = 16 }; /* All of them get through once in 10^16 runs. */
    struct rig rig;
    int clients[CLIENTS_MAX], count = 0;
    open_filtered(&rig);
    set_loss(&rig, 900000000, true);
    do {
        assert_compare(count, <, CLIENTS_MAX);
        clients[count++] = rig_connect(&rig);
        rig_turn(&rig);
    } while (is_connected(clients[count - 1]));
    await(&rig, info_of(clients[count - 1]).tcpi_total_retrans > 0);
    rig_remove_fault(&rig, "loss");
    for (int i = 0, server; i < count; i++) {
        await(&rig, rig_try_accept(&rig, &server));
        close(server);
    }
    for (int i = 0; i < count; i++)
        close(clients[i]);
    rig_close(&rig);
}

/* A socket inherits its listener's filter during the handshake, before it is accepted. */
static void accepting_removes_an_outdated_inherited_filter(void **state)
{
    enum { SEGMENTS = 500 };
    (void)state;
    struct rig rig;
    int server;
    open_filtered(&rig);
    set_loss(&rig, 50000000, true);
    int client = rig_connect(&rig);
    rig_remove_fault(&rig, "loss");
    await(&rig, rig_try_accept(&rig, &server));
    socket_set_nodelay(client);
    uint32_t again = info_of(client).tcpi_total_retrans;
    for (int i = 0; i < SEGMENTS; i++) {
        assert_int_equal(send(client, "x", 1, 0), 1);
        rig_turn(&rig);
    }
    await(&rig, rig_has_bytes(server, SEGMENTS));
    /* The old filter would cause about 25 retransmissions. A few are allowed for tail loss probes
     * on a busy machine. */
    assert_in_range(info_of(client).tcpi_total_retrans - again, 0, 9);
    rig_close_ends(&rig, client, server);
}

static void packet_loss_begins_after_its_start_delay(void **state)
{
    enum { SEGMENTS = 50 };
    (void)state;
    struct rig rig;
    int client, server;
    open_filtered(&rig);
    struct ruleset_fault loss = rig_fault("loss", RULESET_LOSS);
    loss.loss.probability_ppb = 500000000;
    loss.after_ns = 3600 * NS_PER_S;
    rig_set_fault(&rig, &loss);
    rig_pair(&rig, &client, &server);
    socket_set_nodelay(client);
    for (int i = 0; i < SEGMENTS; i++) {
        assert_int_equal(send(client, "x", 1, 0), 1);
        rig_turn(&rig);
    }
    await(&rig, rig_has_bytes(server, SEGMENTS));
    assert_in_range(info_of(client).tcpi_total_retrans, 0, 9); /* The loss would cause about 25. */
    loss.after_ns = 200 * NS_PER_MS;
    rig_set_fault(&rig, &loss);
    rig_turn_for(&rig, loss.after_ns);
    for (int i = 0; i < SEGMENTS && info_of(client).tcpi_total_retrans == 0; i++) {
        assert_int_equal(send(client, "x", 1, 0), 1);
        rig_turn(&rig);
    }
    await(&rig, info_of(client).tcpi_total_retrans > 0);
    rig_close_ends(&rig, client, server);
}

static void a_cut_filter_drops_fin_and_rst_segments(void **state)
{
    (void)state;
    struct rig rig;
    int client, server, other, other_server;
    open_filtered(&rig);
    rig_pair(&rig, &client, &server);
    rig_pair(&rig, &other, &other_server);
    rig_cut(&rig, "cut", true, true);
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    socket_close_reset(other_server);
    await(&rig, info_of(client).tcpi_backoff >= 1);
    assert_true(rig_is_silent(server) && rig_is_silent(other));
    rig_heal(&rig, "cut");
    char byte;
    await(&rig, recv(server, &byte, 1, MSG_DONTWAIT) == 0);
    assert_true(rig_is_silent(other)); /* The RST was dropped, and is never retransmitted. */
    assert_int_equal(send(other, "x", 1, 0), 1);
    await(&rig, rig_has_reset(other)); /* The closed socket responds with a new RST. */
    close(client);
    rig_close_ends(&rig, server, other);
}

/* Both streams end, and severd closes its sockets, while one direction is cut. A closed socket
 * still needs ACKs to deliver its remaining data. */
static void a_socket_that_is_closed_has_no_filter(void **state)
{
    (void)state;
    enum { BYTES = 1000000 };
    static char bytes[BYTES];
    struct rig rig;
    int client, server;
    size_t sent = 0, got = 0;
    open_filtered(&rig);
    rig_pair(&rig, &client, &server);
    shutdown(server, SHUT_WR);
    await(&rig, recv(client, bytes, 1, MSG_DONTWAIT) == 0);
    rig_cut(&rig, "cut", false, true); /* This cuts b->a, the input from the server. */
    while (sent < BYTES) {
        ssize_t done = send(client, bytes + sent, BYTES - sent, MSG_DONTWAIT);
        sent += done > 0 ? (size_t)done : 0;
        rig_turn(&rig);
    }
    shutdown(client, SHUT_WR);
    await(&rig, stream_plane_open(rig.plane) == 0);
    for (ssize_t done = 1; done != 0;) {
        await(&rig, (done = recv(server, bytes, BYTES, MSG_DONTWAIT)) >= 0);
        got += (size_t)done;
    }
    assert_int_equal(got, BYTES);
    rig_close_ends(&rig, client, server);
}

/* No data is sent, so only a keep-alive probe can detect that the peer is gone. */
static void a_peer_that_reset_during_a_cut_is_detected_after_the_heal(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    open_filtered(&rig);
    rig_pair(&rig, &client, &server);
    rig_cut(&rig, "cut", true, true);
    socket_close_reset(server);
    rig_heal(&rig, "cut");
    await(&rig, rig_has_reset(client));
    await(&rig, stream_plane_open(rig.plane) == 0);
    close(client);
    rig_close(&rig);
}

/* Returns the plane's socket that is connected to `far`. Both belong to this process. */
static int near_end(int far)
{
    struct address far_address, address;
    enum { DESCRIPTORS = 1024 };
    far_address.length = sizeof(far_address.storage);
    assert_int_equal(getsockname(far, (struct sockaddr *)&far_address.storage, &far_address.length),
                     0);
    for (int fd = 0; fd < DESCRIPTORS; fd++) {
        address.length = sizeof(address.storage);
        if (getpeername(fd, (struct sockaddr *)&address.storage, &address.length) == 0 &&
            address_same_host(&address, &far_address) &&
            address_port(&address) == address_port(&far_address))
            return fd;
    }
    fail_msg("severd has no socket for descriptor %d", far);
    return -1;
}

static bool is_probed(int fd)
{
    int on = -1;
    socklen_t length = sizeof(on);
    assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, &length), 0);
    return on;
}

/* Both of severd's sockets send probes after a heal. During a long cut, unanswered probes would end
 * the connection. */
static void keep_alive_probes_stop_during_a_cut(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    open_filtered(&rig);
    rig_pair(&rig, &client, &server);
    int down = near_end(client), up = near_end(server);
    assert_true(!is_probed(down) && !is_probed(up));
    for (int i = 0; i < 2; i++) {
        rig_cut(&rig, "cut", true, true);
        await(&rig, !is_probed(down) && !is_probed(up));
        rig_heal(&rig, "cut");
        await(&rig, is_probed(down) && is_probed(up));
    }
    rig_cut(&rig, "cut", true, false); /* This cuts a->b, the input from the client. */
    await(&rig, !is_probed(down));
    assert_true(is_probed(up));
    rig_heal(&rig, "cut");
    await(&rig, is_probed(down));
    rig_close_ends(&rig, client, server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_connection_is_silent_both_ways),
        cmocka_unit_test(a_one_way_cut_leaves_the_other_direction_open),
        cmocka_unit_test(a_one_way_cut_stalls_the_reverse_direction_by_dropping_acks),
        cmocka_unit_test(a_listener_ignores_syns_during_a_partition),
        cmocka_unit_test(a_shared_listener_drops_only_the_syns_of_the_cut_node),
        cmocka_unit_test(dropped_segments_are_retransmitted_and_the_stream_is_intact),
        cmocka_unit_test(route_loss_drops_syns_of_clients_that_are_not_nodes),
        cmocka_unit_test(packet_loss_drops_syns),
        cmocka_unit_test(accepting_removes_an_outdated_inherited_filter),
        cmocka_unit_test(packet_loss_begins_after_its_start_delay),
        cmocka_unit_test(a_cut_filter_drops_fin_and_rst_segments),
        cmocka_unit_test(keep_alive_probes_stop_during_a_cut),
        cmocka_unit_test(a_socket_that_is_closed_has_no_filter),
        cmocka_unit_test(a_peer_that_reset_during_a_cut_is_detected_after_the_heal),
    };
    return cmocka_run_group_tests_name("proxy/stream filters", tests, NULL, NULL);
}
