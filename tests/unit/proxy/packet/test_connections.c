/* Tests the faults that act per connection on the links of a lab. Two workers carry the two
 * directions. */
#include "tests/unit/proxy/packet/traffic.h"

#include "proxy/fault/ruleset_parameter_text.h"

enum { PORT = 7001, CONNECTIONS = 24 };

static const struct rig_options two_workers = {.nodes = 2, .workers = 2};
static const struct ruleset_fault refusal = {
    .name = "f", .type = RULESET_REJECT, .reject.probability_ppb = RULESET_PROBABILITY_MAX};

static int pending_error(int fd)
{
    int code = 0;
    socklen_t size = sizeof(code);
    assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_ERROR, &code, &size), 0);
    return code;
}

/* Connects from n1 to n2 `count` times. Writes y for each connection that is accepted, and n for
 * each that is refused. */
static const char *dial(struct rig *rig, int family, size_t count, char *answers)
{
    struct sockaddr_storage address;
    socklen_t length = network_address(1, family, PORT, &address);
    int listener = network_socket(&rig->network, 1, family, SOCK_STREAM), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    bind_to(listener, 1, family, PORT);
    assert_int_equal(listen(listener, 1), 0);
    for (size_t i = 0; i < count; i++) {
        int client = network_socket(&rig->network, 0, family, SOCK_STREAM), server = -1;
        assert_int_equal(connect(client, (const struct sockaddr *)&address, length), -1);
        await(rig, (server = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0 ||
                       pending_error(client) == ECONNREFUSED);
        answers[i] = server >= 0 ? 'y' : 'n';
        close(client);
        if (server >= 0)
            close(server);
    }
    close(listener);
    answers[count] = '\0';
    return answers;
}

static void exchange(struct rig *rig, const struct connection *connection)
{
    char byte;
    assert_int_equal(send(connection->client, "?", 1, MSG_NOSIGNAL), 1);
    await(rig, recv(connection->server, &byte, 1, 0) == 1);
    assert_int_equal(send(connection->server, "!", 1, MSG_NOSIGNAL), 1);
    await(rig, recv(connection->client, &byte, 1, 0) == 1);
}

/* Sends a byte, which must never arrive, and waits until both ends are reset. */
static void expect_reset(struct rig *rig, const struct connection *connection)
{
    char byte;
    assert_int_equal(send(connection->client, "?", 1, MSG_NOSIGNAL), 1);
    await(rig, pending_error(connection->client) == ECONNRESET);
    await(rig, pending_error(connection->server) == ECONNRESET);
    assert_int_equal(recv(connection->server, &byte, 1, 0), 0);
}

static void first_connections_counts_only_new_connections(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct rig rig;
        char answers[5];
        struct ruleset_fault fault = refusal;
        rig_open(&rig, two_workers);
        struct connection before = connect_nodes(&rig, 0, 1, families[i]);
        fault.first_connections = 2;
        fault.both_ways = true;
        rig_add_fault(&rig, 0, 1, fault);
        exchange(&rig, &before);
        assert_string_equal(dial(&rig, families[i], 4, answers), "nnyy");
        disconnect(&before);
        rig_close(&rig);
    }
}

static void first_connections_counts_only_matching_connections(void **state)
{
    (void)state;
    struct rig rig;
    char answers[3];
    struct ruleset_fault fault = refusal;
    rig_open(&rig, two_workers);
    fault.first_connections = 1;
    snprintf(fault.match, sizeof(fault.match), "tcp port %d", PORT);
    rig_add_fault(&rig, 0, 1, fault);
    struct connection other = connect_nodes(&rig, 0, 1, AF_INET);
    assert_string_equal(dial(&rig, AF_INET, 2, answers), "ny");
    disconnect(&other);
    rig_close(&rig);
}

/* If the directions disagreed, a rejected SYN-ACK would leave a connection waiting. */
static void toxicity_is_drawn_once_for_both_directions(void **state)
{
    (void)state;
    char answers[2][CONNECTIONS + 1];
    for (size_t i = 0; i < 2; i++) {
        struct rig rig;
        struct ruleset_fault fault = refusal;
        rig_open(&rig, two_workers);
        fault.spared_ppb = RULESET_PROBABILITY_MAX / 2;
        fault.both_ways = true;
        rig_add_fault(&rig, 0, 1, fault);
        dial(&rig, families[i], CONNECTIONS, answers[i]);
        assert_int_equal(rig_dropped(&rig, 1, 0, FAULT_CAUSE_REJECT), 0);
        rig_close(&rig);
    }
    assert_non_null(strchr(answers[0], 'y'));
    assert_non_null(strchr(answers[0], 'n'));
    assert_string_equal(answers[0], answers[1]); /* The ports differ, but the seed is the same. */
}

static void a_start_delay_is_measured_per_connection(void **state)
{
    (void)state;
    struct rig rig;
    struct ruleset_fault fault = refusal;
    rig_open(&rig, two_workers);
    fault.after_ns = RULESET_DELAY_NS_MAX;
    rig_add_fault(&rig, 0, 1, fault);
    struct connection connection = connect_nodes(&rig, 0, 1, AF_INET);
    exchange(&rig, &connection);
    uint64_t begin_ns = monotonic_now_ns();
    await(&rig, monotonic_now_ns() - begin_ns > 200 * NS_PER_MS);
    ruleset_find_fault(&rig.ruleset, "f")->after_ns = 200 * NS_PER_MS;
    rig_apply(&rig);
    assert_int_equal(send(connection.client, "?", 1, 0), 1);
    await(&rig, pending_error(connection.client) == ECONNRESET);
    /* A SYN has the age 0, however old the link and the fault are. */
    int client = network_socket(&rig.network, 0, AF_INET, SOCK_STREAM);
    struct sockaddr_storage address;
    socklen_t length = network_address(1, AF_INET, PORT, &address);
    uint64_t touched = rig_touched(&rig, "f");
    assert_int_equal(connect(client, (const struct sockaddr *)&address, length), -1);
    /* n2 refuses, because it has no listener. */
    await(&rig, pending_error(client) == ECONNREFUSED);
    assert_int_equal(rig_touched(&rig, "f"), touched);
    close(client);
    disconnect(&connection);
    rig_close(&rig);
}

static void reset_peer_resets_both_endpoints_after_its_timeout(void **state)
{
    (void)state;
    for (size_t i = 0; i < 4; i++) {
        struct rig rig;
        struct ruleset_fault fault = {.name = "f", .type = RULESET_RESET_PEER};
        fault.reset_peer.timeout_ns = i / 2 * 50 * NS_PER_MS;
        rig_open(&rig, two_workers);
        struct connection connection = connect_nodes(&rig, 0, 1, families[i % 2]);
        rig_turn(&rig); /* This updates the loops' clocks. */
        uint64_t begin_ns = loop_now_ns(rig.workers[0].loop);
        rig_add_fault(&rig, 0, 1, fault);
        expect_reset(&rig, &connection);
        assert_compare(monotonic_now_ns() - begin_ns, >=, fault.reset_peer.timeout_ns);
        assert_compare(rig_dropped(&rig, 0, 1, FAULT_CAUSE_DISCARD), >=, 1);
        ping(&rig, 0, 1, families[i % 2]); /* Pings are unaffected. */
        disconnect(&connection);
        rig_close(&rig);
    }
}

/* The fault is on the link from the server, whose acknowledgements don't count as data. */
static void a_reset_that_waits_for_data_loses_only_the_response(void **state)
{
    (void)state;
    struct rig rig;
    char byte;
    struct ruleset_fault fault = {
        .name = "f", .type = RULESET_RESET_PEER, .reset_peer.wait_for_data = true};
    rig_open(&rig, two_workers);
    rig_add_fault(&rig, 1, 0, fault);
    struct connection connection = connect_nodes(&rig, 0, 1, AF_INET);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(send(connection.client, "?", 1, MSG_NOSIGNAL), 1);
        await(&rig, recv(connection.server, &byte, 1, 0) == 1);
    }
    assert_int_equal(rig_touched(&rig, "f"), 0);
    assert_int_equal(send(connection.server, "!", 1, MSG_NOSIGNAL), 1);
    await(&rig, pending_error(connection.client) == ECONNRESET);
    assert_int_equal(recv(connection.client, &byte, 1, 0), 0);
    disconnect(&connection);
    rig_close(&rig);
}

static void an_idle_timeout_drops_or_resets_a_connection(void **state)
{
    (void)state;
    for (size_t resets = 0; resets < 2; resets++) {
        struct rig rig;
        char byte;
        struct ruleset_fault fault = {.name = "f", .type = RULESET_IDLE_TIMEOUT, .both_ways = true};
        const struct ruleset_parameter *timeout = ruleset_parameter_find(fault.type, "timeout", 7);
        ruleset_parameter_set(timeout, &fault, 20 * NS_PER_MS);
        ruleset_parameter_set(ruleset_parameter_find(fault.type, "reset", 5), &fault, resets);
        rig_open(&rig, two_workers);
        struct connection idle = connect_nodes(&rig, 0, 1, families[resets]);
        rig_add_fault(&rig, 0, 1, fault);
        uint64_t begin_ns = monotonic_now_ns();
        await(&rig, monotonic_now_ns() - begin_ns > 30 * NS_PER_MS);
        if (resets) {
            expect_reset(&rig, &idle);
        } else {
            assert_int_equal(send(idle.client, "?", 1, 0), 1);
            await(&rig, rig_dropped(&rig, 0, 1, FAULT_CAUSE_CUT) > 0);
            assert_int_equal(recv(idle.server, &byte, 1, 0), -1);
            assert_int_equal(pending_error(idle.client), 0);
        }
        assert_compare(rig_touched(&rig, "f"), >, 0);
        ruleset_parameter_set(timeout, ruleset_find_fault(&rig.ruleset, "f"), RULESET_DELAY_NS_MAX);
        rig_apply(&rig);
        struct connection later = connect_nodes(&rig, 0, 1, families[resets]);
        exchange(&rig, &later);
        disconnect(&idle);
        disconnect(&later);
        rig_close(&rig);
    }
}

static void open_now_leaves_later_connections_alone(void **state)
{
    (void)state;
    struct rig rig;
    struct ruleset_fault fault = refusal;
    rig_open(&rig, two_workers);
    struct connection older = connect_nodes(&rig, 0, 1, AF_INET);
    fault.open_now = fault.both_ways = true;
    rig_add_fault(&rig, 0, 1, fault);
    struct connection later = connect_nodes(&rig, 0, 1, AF_INET);
    exchange(&rig, &later);
    assert_int_equal(send(older.client, "?", 1, 0), 1);
    await(&rig, pending_error(older.client) == ECONNRESET);
    disconnect(&older);
    disconnect(&later);
    rig_close(&rig);
}

static void a_reset_begins_at_a_request_or_at_its_reply(void **state)
{
    (void)state;
    static const struct ruleset_point points[] = {{.request = 3}, {.at_byte = 3}};
    for (unsigned i = 0; i < 4; i++) {
        struct rig rig;
        char byte;
        bool loses_reply = i / 2;
        struct ruleset_fault fault = {
            .name = "f", .type = RULESET_RESET_PEER, .point = points[i % 2]};
        rig_open(&rig, two_workers);
        struct connection older = connect_nodes(&rig, 0, 1, families[i % 2]);
        /* The reset sees each segment twice, as if it were retransmitted. */
        rig_add_fault(&rig, 0, 1,
                      (struct ruleset_fault){.name = "twice",
                                             .type = RULESET_DUPLICATE,
                                             .both_ways = true,
                                             .duplicate.probability_ppb = RULESET_PROBABILITY_MAX});
        rig_add_fault(&rig, loses_reply, !loses_reply, fault);
        struct connection later = connect_nodes(&rig, 0, 1, families[i % 2]);
        assert_int_equal(send(later.server, "+", 1, 0), 1); /* A greeting answers no request. */
        await(&rig, recv(later.client, &byte, 1, 0) == 1);
        for (int k = 0; k < 6; k++)
            exchange(&rig, k < 2 ? &later : &older);
        if (loses_reply) {
            assert_int_equal(send(later.client, "?", 1, 0), 1);
            await(&rig, recv(later.server, &byte, 1, 0) == 1);
            later = (struct connection){.client = later.server, .server = later.client};
        }
        expect_reset(&rig, &later);
        disconnect(&older);
        disconnect(&later);
        rig_close(&rig);
    }
}

static void a_fin_is_not_a_request(void **state)
{
    (void)state;
    struct rig rig;
    char byte;
    struct ruleset_fault fault = {.name = "f", .type = RULESET_RESET_PEER, .point.request = 2};
    rig_open(&rig, two_workers);
    rig_add_fault(&rig, 1, 0, fault);
    struct connection connection = connect_nodes(&rig, 0, 1, AF_INET);
    exchange(&rig, &connection);
    assert_int_equal(shutdown(connection.client, SHUT_WR), 0);
    await(&rig, recv(connection.server, &byte, 1, 0) == 0);
    assert_int_equal(send(connection.server, "!", 1, 0), 1);
    await(&rig, recv(connection.client, &byte, 1, 0) == 1);
    assert_int_equal(rig_touched(&rig, "f"), 0);
    disconnect(&connection);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(first_connections_counts_only_new_connections),
        cmocka_unit_test(first_connections_counts_only_matching_connections),
        cmocka_unit_test(toxicity_is_drawn_once_for_both_directions),
        cmocka_unit_test(a_start_delay_is_measured_per_connection),
        cmocka_unit_test(reset_peer_resets_both_endpoints_after_its_timeout),
        cmocka_unit_test(a_reset_that_waits_for_data_loses_only_the_response),
        cmocka_unit_test(an_idle_timeout_drops_or_resets_a_connection),
        cmocka_unit_test(open_now_leaves_later_connections_alone),
        cmocka_unit_test(a_reset_begins_at_a_request_or_at_its_reply),
        cmocka_unit_test(a_fin_is_not_a_request),
    };
    return cmocka_run_group_tests_name("proxy/packet/connections", tests, NULL, NULL);
}
