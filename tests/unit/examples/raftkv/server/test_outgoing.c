/* Tests how n1 sends large and small messages. The test plays n2. */
#include "tests/lib/test.h"

#include <errno.h>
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

enum { LARGE = 100000 }; /* This size takes 7 parts. */

struct fixture {
    char directory[64];
    int listener, fd; /* n2's sockets */
    struct bytes in;
    struct raftkv_options options;
    struct server server;
};

static struct raft_message decoded; /* This is the last message that read_frame returned. */

static void turn(struct fixture *fixture)
{
    assert_int_equal(loop_turn(fixture->server.loop, monotonic_now_ns() + 5 * NS_PER_MS), 0);
}

/* Discards the previous frame and reads the next one from n1. */
static enum frame_kind read_frame(struct fixture *fixture, struct frame *frame, size_t *used)
{
    uint64_t end = monotonic_now_ns() + 10 * NS_PER_S;
    const char *problem = "";
    bytes_consume(&fixture->in, *used);
    for (;;) {
        int code =
            frame_read(bytes_get(&fixture->in), bytes_length(&fixture->in), frame, used, &problem);
        assert_compare(code, >=, 0);
        if (code > 0 && frame->kind == FRAME_MESSAGE)
            assert_null(message_read_frame(frame, &decoded));
        if (code > 0)
            return frame->kind;
        assert_compare(monotonic_now_ns(), <, end);
        turn(fixture);
        ssize_t got = recv(fixture->fd, bytes_reserve(&fixture->in, 65536), 65536, MSG_DONTWAIT);
        assert_true(got > 0 || (got < 0 && errno == EAGAIN));
        bytes_commit(&fixture->in, got > 0 ? (size_t)got : 0);
    }
}

static void acknowledge(struct fixture *fixture, uint64_t received)
{
    const struct dialer *dialer = &fixture->server.peers.dialers[1];
    struct bytes ack = {0};
    frame_write_ack(&ack, received);
    assert_int_equal(send(fixture->fd, bytes_get(&ack), bytes_length(&ack), 0), bytes_length(&ack));
    bytes_free(&ack);
    uint64_t end = monotonic_now_ns() + 10 * NS_PER_S;
    while (received ? dialer->acknowledged < received : !dialer->takes_parts) {
        assert_compare(monotonic_now_ns(), <, end);
        turn(fixture);
    }
}

static int set_up(void **state)
{
    struct fixture *fixture = memory_allocate_zeroed(1, sizeof(*fixture));
    struct address bound, local;
    struct error error = {0};
    struct frame frame;
    size_t used = 0;
    char peers[96];
    enum options_action action;
    snprintf(fixture->directory, sizeof(fixture->directory), "/tmp/outgoing-XXXXXX");
    assert_non_null(files_begin(fixture->directory));
    assert_int_equal(address_parse("127.0.0.1:0", &local, &error), 0);
    fixture->listener = socket_listen(&local, false, &bound, &error);
    assert_compare(fixture->listener, >=, 0);
    snprintf(peers, sizeof(peers), "n2=127.0.0.1:%u,n3=127.0.0.1:1", address_port(&bound));
    const char *argv[] = {"raftkv",  "--id", "n1",          "--data", fixture->directory,
                          "--peers", peers,  "--heartbeat", "20s",    "--election-timeout",
                          "60s"};
    assert_int_equal(raftkv_options_parse(sizeof(argv) / sizeof(argv[0]), (char **)(uintptr_t)argv,
                                          &fixture->options, &action, &error),
                     0);
    fixture->options.common.client_address = fixture->options.common.peer_address = local;
    assert_int_equal(server_open(&fixture->server, &fixture->options, &error), 0);
    while ((fixture->fd = socket_accept(fixture->listener, NULL)) < 0)
        turn(fixture);
    assert_int_equal(read_frame(fixture, &frame, &used), FRAME_HELLO);
    bytes_consume(&fixture->in, used);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    server_close(&fixture->server);
    close(fixture->fd);
    close(fixture->listener);
    bytes_free(&fixture->in);
    files_end(fixture->directory);
    free(fixture);
    return 0;
}

/* Sends a large entry and then a heartbeat. */
static void send_both(struct fixture *fixture)
{
    uint8_t *bytes = memory_allocate_zeroed(1, LARGE);
    struct raft_entry entry = {
        .term = 1, .type = RAFT_ENTRY_COMMAND, .payload = raft_payload_create(bytes, LARGE)};
    struct raft_message message = {.type = RAFT_MESSAGE_APPEND,
                                   .to = 1,
                                   .term = 1,
                                   .in_order = true,
                                   .entries = &entry,
                                   .entry_count = 1};
    assert_true(peers_send(&fixture->server, &message));
    message = (struct raft_message){.type = RAFT_MESSAGE_APPEND, .to = 1, .term = 1};
    assert_true(peers_send(&fixture->server, &message));
    raft_payload_release(entry.payload);
    free(bytes);
}

static void small_messages_overtake_large_ones(void **state)
{
    static const unsigned bursts[] = {2, 4, 1};
    struct fixture *fixture = *state;
    struct frame frame;
    struct bytes whole = {0};
    size_t used = 0;
    uint64_t received = 1;
    acknowledge(fixture, 0);
    acknowledge(fixture, received);
    send_both(fixture);
    for (unsigned burst = 0; burst < 3; burst++) {
        for (unsigned i = 0; i < bursts[burst]; i++, received++) {
            assert_int_equal(read_frame(fixture, &frame, &used), FRAME_PART);
            bytes_append(&whole, frame.payload, frame.length);
        }
        if (burst == 0) { /* The third part waits until the first two are acknowledged. */
            assert_int_equal(read_frame(fixture, &frame, &used), FRAME_MESSAGE);
            assert_int_equal(decoded.entry_count, 0);
            received++;
        }
        acknowledge(fixture, received);
    }
    const char *problem;
    assert_int_equal(frame_read(bytes_get(&whole), bytes_length(&whole), &frame, &used, &problem),
                     1);
    assert_int_equal(used, bytes_length(&whole));
    assert_null(message_read_frame(&frame, &decoded));
    assert_int_equal(decoded.entries[0].payload->length, LARGE);
    raft_message_release(&decoded);
    bytes_free(&whole);
    bytes_consume(&fixture->in, bytes_length(&fixture->in));
}

/* An older peer never announces that it accepts parts. */
static void an_earlier_version_gets_whole_messages(void **state)
{
    struct fixture *fixture = *state;
    struct frame frame;
    size_t used = 0;
    acknowledge(fixture, 1);
    send_both(fixture);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(read_frame(fixture, &frame, &used), FRAME_MESSAGE);
        assert_int_equal(decoded.entry_count, i == 0);
        raft_message_release(&decoded);
    }
}

/* n2 reads nothing. Half of the queue stays free for messages that must not wait. */
static void proposals_use_at_most_half_of_the_queue(void **state)
{
    enum { LENGTH = 1 << 20 };
    struct fixture *fixture = *state;
    struct server *server = &fixture->server;
    uint8_t *bytes = memory_allocate_zeroed(1, LENGTH);
    struct raft_entry entry = {.type = RAFT_ENTRY_COMMAND,
                               .payload = raft_payload_create(bytes, LENGTH)};
    struct raft_message message = {.type = RAFT_MESSAGE_PROPOSE,
                                   .to = 1,
                                   .in_order = true, /* The core sets this for proposals. */
                                   .entries = &entry,
                                   .entry_count = 1};
    assert_int_equal(peers_room(server, 1), PEER_QUEUE_PROPOSALS);
    unsigned sent = 0;
    for (; peers_room(server, 1) > 0; sent++)
        assert_true(peers_send(server, &message));
    assert_compare(sent, >=, PEER_QUEUE_PROPOSALS / LENGTH);
    assert_compare(server->outgoing[1].ordered.bytes, <, PEER_QUEUE_MAX - LENGTH);
    assert_int_not_equal(server->peers.dialers[2].state, NODE_LINK_UP); /* n3 is not running. */
    assert_int_equal(peers_room(server, 2), 0);
    raft_payload_release(entry.payload);
    free(bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(small_messages_overtake_large_ones, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_earlier_version_gets_whole_messages, set_up, tear_down),
        cmocka_unit_test_setup_teardown(proposals_use_at_most_half_of_the_queue, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("examples/raftkv/outgoing", tests, NULL, NULL);
}
