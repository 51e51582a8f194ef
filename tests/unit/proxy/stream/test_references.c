/* Tests that held data stays intact when the sender overwrites its source. Over loopback, sendfile
 * passes references to a file's pages, and the sender may modify the file once TCP has acknowledged
 * the bytes. */
#include "tests/unit/proxy/stream/rig.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>

#include "tests/lib/kernel.h"

enum { LARGE = 1 << 20, SMALL = 60000 }; /* Only SMALL fits into severd's receive buffer. */

static char bytes[LARGE];

static void write_file(int file, char byte, size_t size)
{
    memset(bytes, byte, size);
    assert_int_equal(pwrite(file, bytes, size, 0), size);
}

static bool is_acknowledged(int fd)
{
    int left = -1;
    return ioctl(fd, SIOCOUTQ, &left) == 0 && left == 0;
}

static uint64_t read_bytes(const struct rig *rig)
{
    return fault_counter_get(&rig_route(rig)->received[0]);
}

static size_t copied_bytes(const struct rig *rig)
{
    return read_bytes(rig) + stream_plane_kept_bytes(rig->plane);
}

/* Sends from the client until severd stops reading. */
static void fill(struct rig *rig, int client)
{
    uint64_t before;
    do {
        before = read_bytes(rig);
        send(client, bytes, SMALL, MSG_DONTWAIT);
        await(rig, rig_has_bytes(rig_other_end(client), 1));
        rig_turn(rig);
    } while (read_bytes(rig) > before);
}

/* Sends a file full of 'a'. Overwrites it with 'b' once TCP has acknowledged the data and severd
 * has copied it. */
static void send_and_change(struct rig *rig, int client, size_t size)
{
    off_t sent = 0;
    size_t before = copied_bytes(rig);
    int file = memfd_create("sent", MFD_CLOEXEC);
    write_file(file, 'a', size);
    await(rig, sendfile(client, file, &sent, size - (size_t)sent) >= 0 && sent == (off_t)size);
    await(rig, is_acknowledged(client));
    await(rig, copied_bytes(rig) == before + size);
    write_file(file, 'b', size);
    close(file);
}

static void assert_sent_arrives(struct rig *rig, int server, size_t size)
{
    for (size_t got = 0; got < size;) {
        await(rig, rig_has_bytes(server, 1));
        got += (size_t)recv(server, bytes + got, size - got, MSG_DONTWAIT);
    }
    assert_null(memchr(bytes, 'b', size));
}

/* This covers data in severd's buffers, and data that a full rate queue leaves in the socket. */
static void data_held_by_a_fault_survives_overwriting(void **state)
{
    (void)state;
    for (int rate = 0; rate < 2; rate++) {
        struct rig rig;
        int client, server;
        size_t size = rate ? 2 * SMALL : LARGE;
        rig_open(&rig, 4, 64 << 20);
        if (rate)
            rig_rate(&rig, "held", 1000);
        else
            rig_latency(&rig, "held", 3600 * NS_PER_S);
        rig_pair(&rig, &client, &server);
        send_and_change(&rig, client, size);
        rig_remove_fault(&rig, "held");
        assert_sent_arrives(&rig, server, size);
        rig_close_ends(&rig, client, server);
    }
}

/* This covers data in severd's buffers, and data that reaches the socket during the cut. */
static void data_held_by_a_cut_survives_overwriting(void **state)
{
    (void)state;
    for (int later = 0; later < 2; later++) {
        struct rig rig;
        int client, server;
        size_t size = later ? SMALL : LARGE;
        rig_open(&rig, 4, 64 << 20);
        rig_latency(&rig, "held", 3600 * NS_PER_S);
        rig_pair(&rig, &client, &server);
        if (later)
            rig_cut(&rig, "cut", true, false);
        send_and_change(&rig, client, size);
        if (!later)
            rig_cut(&rig, "cut", true, false);
        rig_remove_fault(&rig, "held");
        for (int i = 0; i < 20; i++)
            rig_turn(&rig);
        assert_true(rig_is_silent(server));
        rig_heal(&rig, "cut");
        assert_sent_arrives(&rig, server, size);
        rig_close_ends(&rig, client, server);
    }
}

/* The data beyond the limit waits in the socket. */
static void data_beyond_the_flow_limit_survives_overwriting(void **state)
{
    (void)state;
    struct rig rig;
    int client, server;
    struct rig_options options = {
        .connections_max = 4, .pool_bytes = 64 << 20, .flow_bytes_max = 2 * SMALL + 20000};
    rig_open_with(&rig, &options);
    rig_latency(&rig, "held", 3600 * NS_PER_S);
    rig_pair(&rig, &client, &server);
    send_and_change(&rig, client, 3 * SMALL);
    rig_remove_fault(&rig, "held");
    assert_sent_arrives(&rig, server, 3 * SMALL);
    rig_close_ends(&rig, client, server);
}

/* The pool still has free memory in this case. */
static void a_flow_at_its_memory_limit_does_not_evict_another_flows_data(void **state)
{
    (void)state;
    struct rig rig;
    int clients[2], servers[2], least = 1;
    struct ruleset_fault held = rig_fault("held", RULESET_LATENCY);
    struct ruleset_fault sliced = rig_fault("sliced", RULESET_SLICER);
    rig_open(&rig, 4, 64 << 20);
    held.latency.delay_ns = 3600 * NS_PER_S;
    sliced.slicer.average_bytes = 1;
    held.first_connections = sliced.first_connections = 1;
    rig_set_fault(&rig, &held);
    rig_set_fault(&rig, &sliced);
    for (int i = 0; i < 2; i++)
        rig_pair(&rig, &clients[i], &servers[i]);
    int sink = rig_other_end(servers[1]);
    assert_int_equal(setsockopt(sink, SOL_SOCKET, SO_SNDBUF, &least, sizeof(least)), 0);
    send_and_change(&rig, clients[1], 5 * SMALL);
    fill(&rig, clients[0]);
    assert_sent_arrives(&rig, servers[1], 5 * SMALL);
    close(clients[0]);
    close(servers[0]);
    rig_close_ends(&rig, clients[1], servers[1]);
}

/* Linux 6.17 and later let a socket have 32 MiB by default. */
static void data_in_a_large_receive_buffer_survives_overwriting(void **state)
{
    (void)state;
    enum { PARTS = 12, ROOM = 32 << 20 };
    struct rig rig;
    int client, server, room = ROOM;
    rig_open(&rig, 4, 64 << 20);
    rig_pair(&rig, &client, &server);
    int source = rig_other_end(client);
    if (setsockopt(source, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof(room)))
        skip_because("only root makes a socket large: %s", strerror(errno));
    rig_cut(&rig, "cut", true, false);
    for (int i = 0; i < PARTS; i++)
        send_and_change(&rig, client, LARGE);
    rig_heal(&rig, "cut");
    for (int i = 0; i < PARTS; i++)
        assert_sent_arrives(&rig, server, LARGE);
    rig_close_ends(&rig, client, server);
}

static void data_sent_before_the_upstream_connects_survives_overwriting(void **state)
{
    (void)state;
    struct rig rig;
    int server;
    rig_open(&rig, 4, 64 << 20);
    rig_cut(&rig, "cut", true, false);
    int client = rig_connect(&rig);
    await(&rig, stream_plane_open(rig.plane) == 1);
    send_and_change(&rig, client, SMALL);
    rig_heal(&rig, "cut");
    await(&rig, rig_try_accept(&rig, &server));
    assert_sent_arrives(&rig, server, SMALL);
    rig_close_ends(&rig, client, server);
}

static void data_for_a_slow_reader_survives_overwriting(void **state)
{
    (void)state;
    for (int full = 0; full < 2; full++) {
        struct rig rig;
        int client, server, least = 1;
        size_t size = full ? 2 * SMALL : LARGE;
        rig_open(&rig, 4, 64 << 20);
        rig_pair(&rig, &client, &server);
        int sink = rig_other_end(server);
        if (full) /* A tiny send buffer leaves most of the data in severd's other socket. */
            assert_int_equal(setsockopt(sink, SOL_SOCKET, SO_SNDBUF, &least, sizeof(least)), 0);
        send_and_change(&rig, client, size);
        assert_sent_arrives(&rig, server, size);
        rig_close_ends(&rig, client, server);
    }
}

/* Sends several pieces, each of which is copied on arrival. `old` simulates a kernel without
 * SO_PEEK_OFF for the rest of the process's life. */
static void keep_pieces(bool old)
{
    enum { PIECES = 5, PIECE = SMALL / PIECES };
    struct rig rig;
    int client, server;
    rig_open(&rig, 4, 64 << 20);
    rig_pair(&rig, &client, &server);
    rig_cut(&rig, "cut", true, false);
    if (old)
        assert_int_equal(kernel_refuse_call(SYS_setsockopt, EOPNOTSUPP), 0);
    for (int i = 0; i < PIECES; i++)
        send_and_change(&rig, client, PIECE);
    rig_heal(&rig, "cut");
    assert_sent_arrives(&rig, server, (size_t)PIECES * PIECE);
    rig_close_ends(&rig, client, server);
}

static void data_sent_in_pieces_survives_overwriting(void **state)
{
    (void)state;
    keep_pieces(false);
    keep_pieces(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(data_held_by_a_fault_survives_overwriting),
        cmocka_unit_test(data_held_by_a_cut_survives_overwriting),
        cmocka_unit_test(data_beyond_the_flow_limit_survives_overwriting),
        cmocka_unit_test(a_flow_at_its_memory_limit_does_not_evict_another_flows_data),
        cmocka_unit_test(data_in_a_large_receive_buffer_survives_overwriting),
        cmocka_unit_test(data_sent_before_the_upstream_connects_survives_overwriting),
        cmocka_unit_test(data_for_a_slow_reader_survives_overwriting),
        cmocka_unit_test(data_sent_in_pieces_survives_overwriting), /* This test must be last. */
    };
    return cmocka_run_group_tests_name("proxy/stream references", tests, NULL, NULL);
}
