/* Tests severd's debug log, which has numbered events for each connection, UDP session and lab
 * link, and the outcome of each packet. */
#include "tests/integration/lib/net.h"
#include "tests/integration/lib/severd.h"

#include <fnmatch.h>

#include "proxy/base/text.h"
#include "tests/lib/child.h"

static int set_up(void **state)
{
    static const char *const talkative[] = {"--log-level", "debug", NULL};
    struct severd *severd = *state = calloc(1, sizeof(*severd));
    severd_start(severd, "1", talkative);
    severd_add_node(severd, "n1");
    severd_add_node(severd, "n2");
    return 0;
}

static int tear_down(void **state)
{
    severd_stop(*state);
    free(*state);
    return 0;
}

/* Waits for `until`. The lines for #1 up to then must be exactly these patterns, in order. */
static void check_log(struct severd *severd, const char *until, const char *const *patterns)
{
    severd_await_log(severd, until);
    size_t output = 0;
    for (char *line = severd->log, *end; (end = strchr(line, '\n')); line = end + 1) {
        *end = '\0';
        const char *event_log = strstr(line, "Z debug #1 ");
        if (!event_log)
            continue;
        event_log += strlen("Z debug #1 ");
        if (!patterns[output] || fnmatch(patterns[output], event_log, 0) != 0)
            fail_msg("line %zu is '%s', not '%s'", output + 1, event_log,
                     patterns[output] ? patterns[output] : "(none)");
        output++;
    }
    if (patterns[output])
        fail_msg("'%s' is missing", patterns[output]);
}

static void cut(struct severd *severd)
{
    severd_send(severd, "POST", "/v1/partitions", json_pack("{s:[s]}", "links", "n1->n2"));
}

static void heal(struct severd *severd)
{
    severd_send(severd, "DELETE", "/v1/partitions", NULL);
}

static void a_cut_and_a_heal_of_a_connection_are_logged(void **state)
{
    struct severd *severd = *state;
    int port, listener = net_listen(4, &port);
    int near = net_start_connect(severd_add_route(severd, "r", "tcp", port, "n1", "n2"));
    int far = net_accept(listener);
    net_round_trip(near, far);
    cut(severd);
    check_log(severd, "is affected by a partition",
              (const char *[]){"accepted from 127.0.0.1:* on route r, n1 to n2",
                               "connecting to 127.0.0.1:*", "is open",
                               "client to server is affected by a partition", NULL});
    heal(severd);
    net_round_trip(near, far);
    shutdown(near, SHUT_WR);
    net_wait(far, POLLIN);
    close(far);
    check_log(severd, "ended",
              (const char *[]){"client to server is affected by nothing", "client sent FIN",
                               "forwarded FIN to the server", "server sent FIN",
                               "forwarded FIN to the client",
                               "ended after *.* s: both sides have closed", NULL});
    close(near);
    close(listener);
}

static void faults_that_delay_and_end_a_connection_are_logged(void **state)
{
    struct severd *severd = *state;
    int port, listener = net_listen(4, &port);
    int route = severd_add_route(severd, "r", "tcp", port, "n1", "n2");
    severd_send(severd, "POST", "/v1/faults",
                json_pack("{s:s, s:s, s:s, s:s, s:i}", "name", "late", "type", "accept_delay",
                          "route", "r", "direction", "upstream", "delay_ns", 20000000));
    severd_send(severd, "POST", "/v1/faults",
                json_pack("{s:s, s:s, s:s, s:s, s:i}", "name", "gone", "type", "reset_peer",
                          "route", "r", "direction", "upstream", "timeout_ns", 500000000));
    int near = net_start_connect(route), far = net_accept(listener);
    check_log(severd, "ended",
              (const char *[]){"accepted from 127.0.0.1:* on route r, n1 to n2",
                               "client to server is affected by gone",
                               "is held for 0.020 s by accept_delay", "connecting to 127.0.0.1:*",
                               "is open", "fault 'gone' is ending it", "is reset by a fault",
                               "ended after *.* s: both sides have closed", NULL});
    close(near);
    close(far);
    close(listener);
}

static void a_refusal_by_the_upstream_is_logged(void **state)
{
    struct severd *severd = *state;
    int port, listener = net_listen(4, &port);
    shutdown(listener, SHUT_RDWR); /* it keeps its port */
    int near = net_start_connect(severd_add_route(severd, "r", "tcp", port, "n1", "n2"));
    check_log(severd, "ended",
              (const char *[]){"accepted from 127.0.0.1:* on route r, n1 to n2",
                               "connecting to 127.0.0.1:*",
                               "cannot connect to its upstream: Connection refused",
                               "ended after *.* s: its upstream is unreachable", NULL});
    close(near);
    close(listener);
}

static void a_udp_session_is_logged(void **state)
{
    struct severd *severd = *state;
    struct sockaddr_in address = net_address(0);
    socklen_t length = sizeof(address);
    int near = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int far = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(far, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(getsockname(far, (struct sockaddr *)&address, &length), 0);
    address =
        net_address(severd_add_route(severd, "r", "udp", ntohs(address.sin_port), "n1", "n2"));
    assert_int_equal(sendto(near, "x", 1, 0, (struct sockaddr *)&address, sizeof(address)), 1);
    severd_await_log(severd, "#1 started from 127.0.0.1:");
    cut(severd);
    heal(severd);
    severd_send(severd, "DELETE", "/v1/routes/r", NULL);
    check_log(severd, "ended",
              (const char *[]){"client to server is affected by a partition",
                               "client to server is affected by nothing",
                               "ended after *.* s: its route was removed or changed", NULL});
    close(near);
    close(far);
}

static void a_lab_link_is_logged(void **state)
{
    struct severd *severd = *state;
    severd_send(severd, "PUT", "/v1/lab", json_pack("{s:[s,s]}", "nodes", "n1", "n2"));
    cut(severd);
    heal(severd);
    severd_send(severd, "DELETE", "/v1/lab", NULL);
    check_log(severd, "ended",
              (const char *[]){"n1 to n2 is affected by a partition",
                               "n1 to n2 is affected by nothing", "ended", NULL});
}

static void send_in_lab(const struct severd *severd, const char *bytes)
{
    char severctl[PATH_MAX];
    struct text printed = {0};
    files_find_built("bin/severctl", severctl, sizeof(severctl));
    const char *argv[] = {
        severctl, "--url", severd->url, "lab", "exec",
        "n1",     "--",    "bash",      "-c",  "printf %$0s >/dev/udp/10.77.0.2/9",
        bytes,    NULL};
    assert_int_equal(child_run(argv, NULL, NULL, &printed), 0);
    text_free(&printed);
}

/* A frame has 42 bytes of headers. The last one is still held when severd ends. */
static void the_outcome_of_each_packet_is_logged(void **state)
{
    struct severd *severd = *state;
    severd_send(severd, "PUT", "/v1/lab", json_pack("{s:[s,s]}", "nodes", "n1", "n2"));
    send_in_lab(severd, "100");
    severd_await_log(severd, "packet from n1 to n2, 142 bytes: delivered, ");
    cut(severd);
    send_in_lab(severd, "200");
    severd_await_log(severd, "packet from n1 to n2, 242 bytes: dropped by cut, ");
    heal(severd);
    severd_send(severd, "POST", "/v1/faults",
                json_pack("{s:s, s:s, s:s, s:I}", "name", "long", "type", "latency", "link",
                          "n1->n2", "delay_ns", (json_int_t)(600 * NS_PER_S)));
    send_in_lab(severd, "300");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_cut_and_a_heal_of_a_connection_are_logged),
        TEST(faults_that_delay_and_end_a_connection_are_logged),
        TEST(a_refusal_by_the_upstream_is_logged),
        TEST(a_udp_session_is_logged),
        TEST(a_lab_link_is_logged),
        TEST(the_outcome_of_each_packet_is_logged),
    };
    return cmocka_run_group_tests_name("debug log", tests, NULL, NULL);
}
