/* Tests the segment size of connections that packet loss may affect. */
#include "tests/unit/proxy/stream/network.h"
#include "tests/unit/proxy/stream/rig.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/syscall.h>

#include "proxy/io/filter.h"
#include "tests/lib/kernel.h"

enum { LARGE = 16384 }; /* This lies between the MSS of Ethernet and that of loopback. */

static void open_rig(struct rig *rig, bool filters)
{
    struct rig_options options = {
        .connections_max = 16, .pool_bytes = 64 << 20, .filters = filters};
    if (filter_allowed() < 0)
        skip_because("socket filters are refused here");
    rig_open_with(rig, &options);
}

static void set_loss(struct rig *rig, const char *from, const char *to, uint32_t ppb,
                     uint64_t after_ns)
{
    struct ruleset_fault fault = {.name = "loss", .type = RULESET_LOSS, .after_ns = after_ns};
    fault.loss.probability_ppb = ppb;
    snprintf(fault.link.from, sizeof(fault.link.from), "%s", from);
    snprintf(fault.link.to, sizeof(fault.link.to), "%s", to);
    ruleset_add_fault(&rig->ruleset, &fault);
    rig_apply(rig);
}

/* Opens a connection, and checks the MSS of the client and of the server. */
static void expect_segments(struct rig *rig, bool small)
{
    int client, server;
    rig_pair(rig, &client, &server);
    int fds[] = {client, server};
    for (int i = 0; i < 2; i++) {
        if (small)
            assert_in_range(socket_segment_bytes(fds[i]), FILTER_SEGMENT_DEFAULT - 40,
                            FILTER_SEGMENT_DEFAULT);
        else
            assert_compare(socket_segment_bytes(fds[i]), >, LARGE);
        close(fds[i]);
    }
}

/* This holds for loss in either direction, and for loss that has not started yet. */
static void a_loss_fault_reduces_the_mss(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        struct rig rig;
        open_rig(&rig, true);
        expect_segments(&rig, false);
        set_loss(&rig, i == 1 ? "b" : "a", i == 1 ? "a" : "b", 1, i == 2 ? 3600 * NS_PER_S : 0);
        expect_segments(&rig, true);
        rig_remove_fault(&rig, "loss");
        expect_segments(&rig, false);
        rig_close(&rig);
    }
}

/* The kernel resets a listener's MSS when it is shut down to refuse connections. */
static void the_mss_is_restored_after_a_reject(void **state)
{
    (void)state;
    struct rig rig;
    struct ruleset_fault reject = rig_fault("reject", RULESET_REJECT);
    reject.reject.probability_ppb = RANDOM_PPB_ONE;
    open_rig(&rig, true);
    set_loss(&rig, "a", "b", 1, 0);
    for (int i = 0; i < 2; i++) {
        ruleset_add_fault(&rig.ruleset, &reject);
        rig_apply(&rig);
        assert_int_equal(fault_counter_get(&rig_route(&rig)->refusing), 1);
        if (i == 1)
            rig_remove_fault(&rig, "loss");
        rig_remove_fault(&rig, "reject");
        expect_segments(&rig, i == 0);
    }
    rig_close(&rig);
}

static void loss_on_another_link_keeps_the_mss(void **state)
{
    (void)state;
    struct rig rig;
    open_rig(&rig, true);
    rig_add_node(&rig, "c", NULL);
    set_loss(&rig, "c", "b", 1, 0);
    expect_segments(&rig, false);
    rig_close(&rig);
}

/* A match selects only datagrams and packets, so data, handshakes and the MSS are unaffected. */
static void loss_with_a_match_does_not_affect_streams(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    struct ruleset_fault fault = {
        .name = "loss", .type = RULESET_LOSS, .link = {"*", "*"}, .match = "udp port 53"};
    fault.loss.probability_ppb = RANDOM_PPB_ONE;
    open_rig(&rig, true);
    rig_pair(&rig, &client, &server);
    rig_set_fault(&rig, &fault);
    assert_int_equal(send(client, "x", 1, MSG_NOSIGNAL), 1);
    await(&rig, rig_has_bytes(server, 1));
    expect_segments(&rig, false);
    rig_close_ends(&rig, client, server);
}

/* The listener cannot identify a client before the handshake. */
static void loss_for_one_source_reduces_the_mss_for_all(void **state)
{
    (void)state;
    struct rig rig;
    struct route_source source = {0};
    open_rig(&rig, true);
    rig_add_node(&rig, "c", "127.0.0.7");
    ruleset_find_route(&rig.ruleset, "r")->from[0] = '\0';
    assert_int_equal(address_parse_host("127.0.0.7", &source.host, NULL), 0);
    rig.spec.from_peer = true;
    rig.spec.from = ROUTE_NO_NODE;
    rig.spec.serial++;
    rig.table.sources = &source;
    rig.table.source_count = 1;
    rig.table.sources_serial++;
    rig_apply(&rig);
    source.node = fault_plan_node_slot(rig.plan, "c");
    expect_segments(&rig, false);
    set_loss(&rig, "c", "b", 1, 0);
    expect_segments(&rig, true);
    rig_close(&rig);
}

/* No segment can be dropped without filters, so small segments would only cost throughput. */
static void without_filters_segments_stay_large(void **state)
{
    (void)state;
    struct rig rig;
    open_rig(&rig, false);
    set_loss(&rig, "a", "b", 1, 0);
    expect_segments(&rig, false);
    rig_close(&rig);
}

/* Each large loopback segment gets one loss decision. If it counted as 45 Ethernet segments, nine
 * out of ten would be lost, and this transfer would take minutes. */
static void an_existing_connection_makes_progress_under_loss(void **state)
{
    (void)state;
    for (int way = 0; way < 2; way++) {
        struct rig rig;
        int client, server;
        uint64_t seed = 7;
        open_rig(&rig, true);
        rig_pair(&rig, &client, &server);
        set_loss(&rig, way == 0 ? "a" : "b", way == 0 ? "b" : "a", 50000000, 0);
        struct rig_stream stream = {.id = 3,
                                    .total = 16 << 20,
                                    .from = way == 0 ? client : server,
                                    .to = way == 0 ? server : client,
                                    .write_max = 256 << 10,
                                    .read_max = 256 << 10};
        await(&rig, (rig_stream_step(&stream, &seed, true), stream.finished));
        struct tcp_info info = {0};
        socklen_t length = sizeof(info);
        assert_int_equal(getsockopt(stream.from, IPPROTO_TCP, TCP_INFO, &info, &length), 0);
        assert_compare(info.tcpi_snd_mss, >, LARGE);
        assert_compare(info.tcpi_total_retrans, >, 0);
        close(client);
        close(server);
        rig_close(&rig);
    }
}

static uint32_t sent_segment_bytes(int fd)
{
    struct tcp_info info = {0};
    socklen_t length = sizeof(info);
    assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &length), 0);
    return info.tcpi_snd_mss;
}

/* Returns whether the plane's socket for `fd` has the filter for this loss rate and segment
 * size. */
static bool is_filtered_as(int fd, uint32_t loss_ppb, uint32_t segment_bytes)
{
    static struct sock_filter attached[BPF_MAXINSNS];
    struct filter_program wanted;
    socklen_t length = BPF_MAXINSNS; /* The length is in instructions. */
    filter_compile(&(struct filter_spec){.loss_ppb = loss_ppb, .segment_bytes = segment_bytes},
                   &wanted);
    assert_int_equal(getsockopt(rig_other_end(fd), SOL_SOCKET, SO_GET_FILTER, attached, &length),
                     0);
    bool same =
        length == wanted.length && memcmp(attached, wanted.code, length * sizeof(*attached)) == 0;
    filter_free(&wanted);
    return same;
}

/* Timestamps take 12 bytes of each segment. If the filter assumed too small a size, it would drop
 * segments twice as often. This test leaves the process in a new network namespace and disables
 * bpf(2), whose programs cannot be read back. */
static void the_loss_filter_uses_the_actual_mss(void **state)
{
    (void)state;
    network_enter();
    assert_int_equal(kernel_refuse_call(SYS_bpf, EPERM), 0);
    for (int timestamps = 0; timestamps <= 1; timestamps++) {
        struct rig rig;
        int client, server;
        assert_true(network_set("ipv4/tcp_timestamps", timestamps ? "1" : "0"));
        open_rig(&rig, true);
        set_loss(&rig, "*", "*", 1000, 0);
        rig_pair(&rig, &client, &server);
        assert_int_equal(sent_segment_bytes(client), timestamps ? 1448 : 1460);
        await(&rig, is_filtered_as(client, 1000, sent_segment_bytes(client)));
        await(&rig, is_filtered_as(server, 1000, sent_segment_bytes(server)));
        rig_close_ends(&rig, client, server);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_loss_fault_reduces_the_mss),
        cmocka_unit_test(the_mss_is_restored_after_a_reject),
        cmocka_unit_test(loss_on_another_link_keeps_the_mss),
        cmocka_unit_test(loss_with_a_match_does_not_affect_streams),
        cmocka_unit_test(loss_for_one_source_reduces_the_mss_for_all),
        cmocka_unit_test(without_filters_segments_stay_large),
        cmocka_unit_test(an_existing_connection_makes_progress_under_loss),
        cmocka_unit_test(the_loss_filter_uses_the_actual_mss), /* This test must be last. */
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
