/* Tests the peer port of n1. The test plays both its peers and unrelated clients. */
#include "tests/lib/test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "examples/raftkv/node/message.h"
#include "examples/raftkv/server/server.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"
#include "proxy/io/socket.h"
#include "tests/lib/files.h"

struct fixture {
    char directory[64];
    struct raftkv_options options;
    struct server server;
    struct loop_timer timeout;
};

static int set_up_with(void **state, const char *election_timeout)
{
    struct fixture *fixture = memory_allocate_zeroed(1, sizeof(*fixture));
    struct error error = {0};
    char host[32];
    enum options_action action;
    snprintf(host, sizeof(host), "127.89.%u.%u", (unsigned)getpid() / 250 % 250 + 1,
             (unsigned)getpid() % 250 + 1);
    snprintf(fixture->directory, sizeof(fixture->directory), "/tmp/peer-XXXXXX");
    assert_non_null(files_begin(fixture->directory));
    const char *argv[] = {"raftkv",
                          "--id",
                          "n1",
                          "--data",
                          fixture->directory,
                          "--bind",
                          host,
                          "--peers",
                          "n2=127.0.0.1:1,n3=127.0.0.1:1",
                          "--election-timeout",
                          election_timeout};
    assert_int_equal(raftkv_options_parse(sizeof(argv) / sizeof(argv[0]), (char **)(uintptr_t)argv,
                                          &fixture->options, &action, &error),
                     0);
    assert_int_equal(server_open(&fixture->server, &fixture->options, &error), 0);
    assert_int_equal(loop_turn(fixture->server.loop, 0), 0); /* This sets the loop's time. */
    *state = fixture;
    return 0;
}

static int set_up(void **state)
{
    return set_up_with(state, "10s");
}

static int set_up_short_timeout(void **state)
{
    return set_up_with(state, "100ms");
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    server_close(&fixture->server);
    files_end(fixture->directory);
    free(fixture);
    return 0;
}

/* Connects to the peer port without sending anything. */
static int dial(const struct fixture *fixture)
{
    struct error error = {0};
    int fd = socket_connect(&fixture->options.common.peer_address, NULL, &error);
    assert_compare(fd, >=, 0);
    return fd;
}

static void send_hello(const struct fixture *fixture, int fd, const char *name)
{
    struct bytes hello = {0};
    frame_write_hello(&hello, name, fixture->server.node.cluster, "");
    assert_int_equal(send(fd, bytes_get(&hello), bytes_length(&hello), MSG_NOSIGNAL),
                     bytes_length(&hello));
    bytes_free(&hello);
}

/* Runs the loop until fd is readable. Returns the number of bytes read, or 0 if it was closed. */
static ssize_t await_bytes(struct fixture *fixture, int fd)
{
    uint8_t room[64];
    uint64_t end = monotonic_now_ns() + 5 * NS_PER_S;
    for (;;) {
        ssize_t got = recv(fd, room, sizeof(room), MSG_DONTWAIT);
        if (got >= 0)
            return got;
        if (errno == ECONNRESET)
            return 0;
        assert_int_equal(errno, EAGAIN);
        assert_compare(monotonic_now_ns(), <, end);
        assert_int_equal(loop_turn(fixture->server.loop, monotonic_now_ns() + 5 * NS_PER_MS), 0);
    }
}

static bool is_open(int fd)
{
    uint8_t byte;
    return recv(fd, &byte, 1, MSG_DONTWAIT) < 0 && errno == EAGAIN;
}

static void idle_connections_do_not_lock_out_peers(void **state)
{
    struct fixture *fixture = *state;
    int early = dial(fixture), strangers[2 * INCOMING_MAX];
    send_hello(fixture, early, "n2");
    assert_compare(await_bytes(fixture, early), >, 0);
    for (unsigned i = 0; i < 2 * INCOMING_MAX; i++)
        strangers[i] = dial(fixture);
    assert_int_equal(await_bytes(fixture, strangers[0]), 0); /* The oldest connection was closed. */
    int late = dial(fixture);
    send_hello(fixture, late, "n3");
    assert_compare(await_bytes(fixture, late), >, 0);
    assert_true(is_open(early)); /* A connection that has sent HELLO stays open. */
    assert_true(is_open(late));
    assert_true(is_open(strangers[2 * INCOMING_MAX - 1]));
    for (unsigned i = 0; i < 2 * INCOMING_MAX; i++)
        close(strangers[i]);
    close(early);
    close(late);
}

static void a_connection_without_hello_times_out(void **state)
{
    struct fixture *fixture = *state;
    int peer = dial(fixture);
    send_hello(fixture, peer, "n2");
    assert_compare(await_bytes(fixture, peer), >, 0);
    int stranger = dial(fixture);
    uint64_t dialled = monotonic_now_ns();
    assert_int_equal(await_bytes(fixture, stranger), 0);
    assert_compare(monotonic_now_ns() - dialled, >=,
                   50 * NS_PER_MS); /* The timeout counts from the start of the accepting turn. */
    assert_true(is_open(peer));
    close(peer);
    close(stranger);
}

/* Sends each byte of a message in a separate PART frame. */
static void send_parts(int fd, const struct bytes *message)
{
    struct bytes parts = {0};
    for (size_t i = 0; i < bytes_length(message); i++)
        frame_write_part(&parts, bytes_get(message) + i, 1);
    assert_int_equal(send(fd, bytes_get(&parts), bytes_length(&parts), MSG_NOSIGNAL),
                     bytes_length(&parts));
    bytes_free(&parts);
}

/* Runs the loop until the node closes fd, and captures its log output. */
static void await_end(struct fixture *fixture, int fd, char *logged, size_t size)
{
    int saved = dup(STDERR_FILENO), ends[2];
    assert_int_equal(pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
    dup2(ends[1], STDERR_FILENO);
    while (await_bytes(fixture, fd) > 0)
        continue;
    dup2(saved, STDERR_FILENO);
    ssize_t got = read(ends[0], logged, size - 1);
    logged[got > 0 ? got : 0] = '\0';
    close(saved);
    close(ends[0]);
    close(ends[1]);
}

static void parts_become_a_message_or_end_the_connection(void **state)
{
    struct fixture *fixture = *state;
    const struct raft_message message = {.type = RAFT_MESSAGE_VOTE, .term = 7};
    struct bytes bytes = {0};
    char logged[1024];
    int peer = dial(fixture);
    send_hello(fixture, peer, "n2");
    assert_compare(await_bytes(fixture, peer), >, 0);
    message_write_frame(&bytes, &message);
    send_parts(peer, &bytes);
    assert_compare(await_bytes(fixture, peer), >, 0);
    assert_int_equal(raft_get_status(fixture->server.node.raft, monotonic_now_ns()).term, 7);
    bytes.data[bytes.end - 1] ^= 1;
    send_parts(peer, &bytes);
    await_end(fixture, peer, logged, sizeof(logged));
    assert_non_null(strstr(logged, "connection from n2 closed: a frame is corrupt"));
    bytes_free(&bytes);
    close(peer);
}

static void a_second_hello_ends_the_connection(void **state)
{
    struct fixture *fixture = *state;
    char logged[1024];
    int peer = dial(fixture);
    send_hello(fixture, peer, "n2");
    send_hello(fixture, peer, "n3");
    await_end(fixture, peer, logged, sizeof(logged));
    assert_non_null(strstr(logged, "connection from n2 closed: it sent an unexpected frame"));
    close(peer);
}

/* Connects as the leader `name` of this term, and sends one committed entry. */
static int lead(struct fixture *fixture, const char *name, uint64_t term)
{
    struct raft_entry entry = {.term = term};
    const struct raft_message message = {.type = RAFT_MESSAGE_APPEND,
                                         .term = term,
                                         .commit = 1,
                                         .entries = &entry,
                                         .entry_count = 1};
    struct bytes bytes = {0};
    int peer = dial(fixture);
    send_hello(fixture, peer, name);
    assert_compare(await_bytes(fixture, peer), >, 0);
    message_write_frame(&bytes, &message);
    assert_int_equal(send(peer, bytes_get(&bytes), bytes_length(&bytes), MSG_NOSIGNAL),
                     bytes_length(&bytes));
    bytes_free(&bytes);
    assert_compare(await_bytes(fixture, peer), >, 0);
    return peer;
}

static void stop(struct loop_timer *timer)
{
    loop_container(timer, struct fixture, timeout)->server.stop = 2;
}

static void a_node_stops_if_committed_entries_are_overwritten(void **state)
{
    struct fixture *fixture = *state;
    int first = lead(fixture, "n2", 1), second = lead(fixture, "n3", 2);
    assert_int_equal(fixture->server.node.applied_index,
                     0); /* The check also covers entries that are not applied yet. */
    fixture->timeout.fn = stop;
    loop_timer_set(fixture->server.loop, &fixture->timeout, monotonic_now_ns() + 2 * NS_PER_S);
    assert_int_equal(server_run(&fixture->server), NODE_EXIT_FAILED);
    close(first);
    close(second);
}

/* Log entries from before a restart must not match the requests of the new process. */
static void each_start_has_a_new_origin_id(void **state)
{
    struct fixture *fixture = *state;
    struct server *server = &fixture->server;
    struct error error = {0};
    uint64_t origin = server->node.origin;
    server_close(server);
    assert_int_equal(server_open(server, &fixture->options, &error), 0);
    assert_int_not_equal(server->node.origin, origin);
}

static void a_node_that_connects_is_dialled_at_once(void **state)
{
    struct fixture *fixture = *state;
    struct dialer *dialer = &fixture->server.peers.dialers[1];
    while (dialer->redials == 0 || dialer->state != NODE_LINK_DOWN)
        assert_int_equal(loop_turn(fixture->server.loop, monotonic_now_ns() + 5 * NS_PER_MS), 0);
    uint64_t redials = dialer->redials, end = monotonic_now_ns() + 10 * NS_PER_S;
    loop_timer_set(fixture->server.loop, &dialer->timer, end + 100 * NS_PER_S);
    int fd = dial(fixture);
    send_hello(fixture, fd, "n2");
    while (dialer->redials == redials) { /* Nothing listens at n2's address. */
        assert_compare(monotonic_now_ns(), <, end);
        assert_int_equal(loop_turn(fixture->server.loop, monotonic_now_ns() + 5 * NS_PER_MS), 0);
    }
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_node_that_connects_is_dialled_at_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(idle_connections_do_not_lock_out_peers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_connection_without_hello_times_out, set_up_short_timeout,
                                        tear_down),
        cmocka_unit_test_setup_teardown(parts_become_a_message_or_end_the_connection, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_second_hello_ends_the_connection, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_stops_if_committed_entries_are_overwritten, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(each_start_has_a_new_origin_id, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("examples/raftkv/peer", tests, NULL, NULL);
}
