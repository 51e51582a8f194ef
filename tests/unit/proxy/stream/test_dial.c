/* Tests failed connections to the upstream, and plan changes while it is being resolved or
 * dialled. */
#include "tests/unit/proxy/stream/rig.h"

#include <fcntl.h>
#include <poll.h>

#include "proxy/io/filter.h"
#include "tests/lib/names.h"

/* This mock resolver reads the host name itself as a list of IP addresses. */
int __wrap_getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                       struct addrinfo **list)
{
    (void)service;
    (void)hints;
    return names_answer(name, list);
}

static void open_named(struct rig *rig, const char *name)
{
    struct rig_options options = {.connections_max = 4, .pool_bytes = 8 << 20, .names = true};
    rig_open_with(rig, &options);
    rig->spec.upstream = (struct address){0};
    rig->spec.upstream_name = name;
    rig->spec.upstream_port = address_port(&rig->upstream_address);
    rig->spec.serial++;
    rig_apply(rig);
}

/* The route table owns the name's string, so the lookup must not refer to it. */
static void a_lookup_outlives_its_route_table(void **state)
{
    (void)state;
    struct rig rig;
    char before[] = "127.0.0.1";
    int server;
    open_named(&rig, before);
    int client = rig_connect(&rig);
    await(&rig, stream_plane_total(rig.plane) == 1); /* The lookup finishes in a later iteration. */
    rig.spec.upstream_name = "127.0.0.1";
    rig_apply(&rig);
    memset(before, 'x', sizeof(before) - 1);
    await(&rig, rig_try_accept(&rig, &server));
    rig_close_ends(&rig, client, server);
}

static void a_cut_during_a_lookup_postpones_the_connect(void **state)
{
    (void)state;
    struct rig rig;
    int server;
    open_named(&rig, "127.0.0.1");
    int client = rig_connect(&rig);
    await(&rig, stream_plane_total(rig.plane) == 1);
    rig_cut(&rig, "cut", true, false);
    rig_turn_for(&rig, 200 * NS_PER_MS);
    assert_false(rig_try_accept(&rig, &server));
    rig_heal(&rig, "cut");
    await(&rig, rig_try_accept(&rig, &server));
    rig_close_ends(&rig, client, server);
}

static void expect_relay(struct rig *rig)
{
    int client, server;
    rig_pair(rig, &client, &server);
    assert_int_equal(send(client, "c", 1, 0), 1);
    assert_int_equal(send(server, "s", 1, 0), 1);
    await(rig, rig_has_bytes(server, 1) && rig_has_bytes(client, 1));
    assert_int_equal(fault_counter_get(&rig_link(rig, "a", "b")->refused), 0);
    close(client);
    close(server);
}

/* Listens on another host with the upstream's port. */
static int listen_beside(const struct rig *rig, const char *host)
{
    struct address address;
    assert_int_equal(address_parse_host(host, &address, NULL), 0);
    address_set_port(&address, rig->spec.upstream_port);
    return socket_listen(&address, false, NULL, NULL);
}

/* Fills the accept queue of a listener, which then ignores SYNs. Returns the client that did it. */
static int silence(struct rig *rig, int listener)
{
    struct address address = {.length = sizeof(address.storage)};
    assert_int_equal(listen(listener, 0), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address.storage, &address.length),
                     0);
    int filler = socket_connect(&address, NULL, NULL);
    await(rig, poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, 0) == 1);
    return filler;
}

static void the_sixth_upstream_address_is_tried_after_five_failures(void **state)
{
    (void)state;
    struct rig rig;
    open_named(&rig, "127.0.0.2 127.0.0.3 127.0.0.4 127.0.0.5 127.0.0.6 127.0.0.1");
    expect_relay(&rig);
    rig_close(&rig);
}

static void localhost_may_be_ipv6(void **state)
{
    (void)state;
    struct rig rig;
    open_named(&rig, "localhost");
    int six = listen_beside(&rig, "::1");
    if (six >= 0) {
        close(rig.upstream);
        rig.upstream = six;
    }
    expect_relay(&rig);
    rig_close(&rig);
}

static void an_unresponsive_address_falls_back_to_the_next(void **state)
{
    (void)state;
    struct rig rig;
    open_named(&rig, "127.0.0.2 127.0.0.3 127.0.0.1");
    int silent = listen_beside(&rig, "127.0.0.2"), filler = silence(&rig, silent);
    uint64_t begin_ns = monotonic_now_ns();
    expect_relay(&rig);
    assert_compare(monotonic_now_ns() - begin_ns, >=, 250 * NS_PER_MS);
    rig_close_ends(&rig, filler, silent);
}

/* The first attempt goes on although the second has failed, and its retransmitted SYN succeeds. */
static void a_slow_address_is_not_abandoned(void **state)
{
    (void)state;
    struct rig rig;
    int server;
    open_named(&rig, "127.0.0.1 127.0.0.2");
    int filler = silence(&rig, rig.upstream), client = rig_connect(&rig);
    rig_turn_for(&rig, 400 * NS_PER_MS);
    assert_true(rig_try_accept(&rig, &server));
    close(server);
    close(filler);
    await(&rig, rig_try_accept(&rig, &server));
    assert_int_equal(send(client, "c", 1, 0), 1);
    await(&rig, rig_has_bytes(server, 1));
    rig_close_ends(&rig, client, server);
}

static void a_cut_cancels_parallel_connection_attempts(void **state)
{
    (void)state;
    struct rig rig;
    int server;
    open_named(&rig, "127.0.0.2 127.0.0.1");
    int silent = listen_beside(&rig, "127.0.0.2"), filler = silence(&rig, silent);
    int client = rig_connect(&rig);
    await(&rig, stream_plane_total(rig.plane) == 1);
    rig_turn_for(&rig, 20 * NS_PER_MS);
    rig_cut(&rig, "cut", true, false);
    if (rig_try_accept(&rig, &server)) { /* The machine was so busy that the race was over. */
        close(server);
    }
    rig_turn_for(&rig, 300 * NS_PER_MS);
    assert_false(rig_try_accept(&rig, &server));
    close(client);
    rig_close_ends(&rig, filler, silent);
}

/* The last name leads to the route's own listener, which must not be dialled. */
static void failures_reset_the_client_and_are_logged_once(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"unknown.test", "the name has no address"},
                                           {"127.0.0.2 127.0.0.3", "Connection refused"},
                                           {"127.0.0.2 127.0.0.1", "Connection refused"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct rig rig;
        char log[512] = "", line[256];
        int output[2], saved = dup(STDERR_FILENO);
        open_named(&rig, cases[i][0]);
        rig.spec.upstream_port = address_port(&rig.route_address);
        assert_int_equal(pipe2(output, O_NONBLOCK), 0);
        dup2(output[1], STDERR_FILENO);
        for (int k = 0; k < 3; k++) {
            int client = rig_connect(&rig);
            await(&rig, rig_has_reset(client));
            close(client);
        }
        dup2(saved, STDERR_FILENO);
        assert_compare(read(output[0], log, sizeof(log) - 1), >, 0);
        snprintf(line, sizeof(line), " warn route r, a to b: cannot reach the upstream %s:%u: %s\n",
                 cases[i][0], rig.spec.upstream_port, cases[i][1]);
        assert_string_equal(strchr(log, ' '), line);
        assert_int_equal(stream_plane_total(rig.plane), 3);
        assert_int_equal(fault_counter_get(&rig_link(&rig, "a", "b")->refused), 3);
        close(saved);
        rig_close_ends(&rig, output[0], output[1]);
    }
}

/* Starts a dial whose SYN the upstream drops, and then cuts the link. Returns the client's
 * socket. */
static int dial_a_silent_upstream(struct rig *rig)
{
    struct rig_options options = {.connections_max = 4, .pool_bytes = 8 << 20};
    struct filter_spec spec = {.cut = true};
    struct filter_program program;
    if (filter_allowed() < 0)
        skip_because("socket filters are refused here");
    rig_open_with(rig, &options);
    filter_compile(&spec, &program);
    assert_int_equal(filter_attach(rig->upstream, &program), 0);
    filter_free(&program);
    int client = rig_connect(rig);
    await(rig, stream_plane_total(rig->plane) == 1);
    rig_cut(rig, "cut", true, false);
    assert_int_equal(filter_detach(rig->upstream), 0);
    return client;
}

/* TCP would send the SYN again after a second. */
static void a_cut_postpones_a_pending_connect(void **state)
{
    (void)state;
    struct rig rig;
    int server, client = dial_a_silent_upstream(&rig);
    rig_turn_for(&rig, 1500 * NS_PER_MS);
    assert_false(rig_try_accept(&rig, &server));
    rig_heal(&rig, "cut");
    await(&rig, rig_try_accept(&rig, &server));
    assert_int_equal(send(client, "c", 1, 0), 1);
    await(&rig, rig_has_bytes(server, 1));
    rig_close_ends(&rig, client, server);
}

static void an_upstream_refusal_reaches_the_client_only_after_the_heal(void **state)
{
    (void)state;
    struct rig rig;
    int client = dial_a_silent_upstream(&rig);
    rig_refuse(&rig);
    rig_turn_for(&rig, 1500 * NS_PER_MS);
    assert_true(rig_is_silent(client));
    rig_heal(&rig, "cut");
    await(&rig, rig_has_reset(client));
    close(client);
    rig_close(&rig);
}

/* test_relay.c covers the default, which is a reset. */
static void close_unreached_closes_the_client_of_a_refusing_upstream(void **state)
{
    (void)state;
    struct rig rig;
    rig_open(&rig, 4, 8 << 20);
    rig.spec.close_unreached = true;
    rig.spec.serial++;
    rig_apply(&rig);
    rig_refuse(&rig);
    int client = rig_connect(&rig);
    await(&rig, rig_has_end(client));
    close(client);
    rig_close(&rig);
}

/* The reset arrives before the plane has noticed that the connect succeeded. */
static void an_immediate_upstream_reset_is_not_a_failed_connect(void **state)
{
    (void)state;
    struct rig rig;
    int server;
    char bytes[2];
    struct linger linger = {.l_onoff = 1};
    rig_open(&rig, 4, 8 << 20);
    rig.spec.close_unreached = true;
    rig.spec.serial++;
    rig_apply(&rig);
    int client = rig_connect(&rig);
    await(&rig, rig_try_accept(&rig, &server));
    assert_int_equal(send(server, "b", 1, 0), 1);
    assert_int_equal(setsockopt(server, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger)), 0);
    close(server);
    await(&rig, rig_has_bytes(client, 1));
    assert_int_equal(recv(client, bytes, sizeof(bytes), 0), 1);
    await(&rig, rig_has_reset(client));
    assert_int_equal(fault_counter_get(&rig_link(&rig, "a", "b")->refused), 0);
    close(client);
    rig_close(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lookup_outlives_its_route_table),
        cmocka_unit_test(a_cut_during_a_lookup_postpones_the_connect),
        cmocka_unit_test(the_sixth_upstream_address_is_tried_after_five_failures),
        cmocka_unit_test(localhost_may_be_ipv6),
        cmocka_unit_test(an_unresponsive_address_falls_back_to_the_next),
        cmocka_unit_test(a_slow_address_is_not_abandoned),
        cmocka_unit_test(a_cut_cancels_parallel_connection_attempts),
        cmocka_unit_test(failures_reset_the_client_and_are_logged_once),
        cmocka_unit_test(a_cut_postpones_a_pending_connect),
        cmocka_unit_test(an_upstream_refusal_reaches_the_client_only_after_the_heal),
        cmocka_unit_test(close_unreached_closes_the_client_of_a_refusing_upstream),
        cmocka_unit_test(an_immediate_upstream_reset_is_not_a_failed_connect),
    };
    return cmocka_run_group_tests_name("proxy/stream dial", tests, NULL, NULL);
}
