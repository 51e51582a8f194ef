/* Tests which requests a follower sends to its leader, and which responses it accepts. n1 is under
 * test, and the test plays its leader n2. */
#include "tests/lib/test.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "examples/raftkv/node/request.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

enum { ROOM = 8 << 20 /* the size of the send queue to a node, in bytes */ };
#define START_NS (1000 * NS_PER_S)

struct fixture {
    bool connected;
    size_t queued; /* the number of bytes sent */
    struct raftkv_options options;
    struct node node;
};

/* ---------------------------------------------------------------------- the node's outlet --- */

static int persist(void *context, const struct raft *raft, const struct raft_actions *actions,
                   struct error *error)
{
    (void)context;
    (void)raft;
    (void)actions;
    (void)error;
    return 0;
}

static bool send_message(void *context, const struct raft_message *message)
{
    struct fixture *fixture = context;
    for (uint32_t i = 0; i < message->entry_count; i++)
        fixture->queued += message->entries[i].payload->length;
    return fixture->connected;
}

static enum node_link get_link(void *context, uint8_t node)
{
    (void)node;
    return ((struct fixture *)context)->connected ? NODE_LINK_UP : NODE_LINK_CONNECTING;
}

static size_t get_room(void *context, uint8_t node)
{
    (void)node;
    const struct fixture *fixture = context;
    return fixture->queued < ROOM ? ROOM - fixture->queued : 0;
}

static uint64_t get_clock(void *context)
{
    return ((struct fixture *)context)->node.now_ns;
}

static int64_t get_wall(void *context)
{
    (void)context;
    return 0;
}

static void write_log(void *context, enum log_level level, const char *line)
{
    (void)context;
    (void)level;
    (void)line;
}

static void open_node(struct fixture *fixture, uint64_t origin)
{
    const struct node_setup setup = {
        .options = &fixture->options,
        .outlet = {fixture, persist, send_message, get_link, get_room, get_clock, get_wall,
                   write_log},
        .origin = origin,
    };
    struct error error = {0};
    assert_int_equal(node_open(&fixture->node, &setup, START_NS, &error), 0);
    node_set_time(&fixture->node, START_NS);
    node_start(&fixture->node, START_NS);
}

static int set_up(void **state)
{
    struct fixture *fixture = memory_allocate_zeroed(1, sizeof(*fixture));
    struct error error = {0};
    enum options_action action;
    const char *argv[] = {"raftkv",
                          "--id",
                          "n1",
                          "--data",
                          "d",
                          "--peers",
                          "n2=127.0.0.1:1,n3=127.0.0.1:1",
                          "--election-timeout",
                          "10s"};
    assert_int_equal(raftkv_options_parse(sizeof(argv) / sizeof(argv[0]), (char **)(uintptr_t)argv,
                                          &fixture->options, &action, &error),
                     0);
    fixture->connected = true;
    open_node(fixture, 1);
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    node_close(&fixture->node);
    free(fixture);
    return 0;
}

/* -------------------------------------------------------------------------------- helpers --- */

/* Delivers a message from n2. */
static void receive(struct node *node, struct raft_message message)
{
    node_receive(node, 1, &message);
    node->status = raft_get_status(node->raft, node->now_ns);
}

static void follow(struct node *node, uint64_t term)
{
    receive(node, (struct raft_message){.type = RAFT_MESSAGE_APPEND, .term = term});
    for (size_t i = 0; i < node->actions.transition_count; i++)
        requests_note_transition(node, &node->actions.transitions[i]);
    raft_actions_clear(&node->actions);
}

static struct request *add_read(struct node *node)
{
    struct resp_argument key = {(const uint8_t *)"k", 1};
    struct bytes body = request_begin_body();
    kv_encode(&body, KV_GET, &key, 1);
    return request_create(node, NULL, REQUEST_READ, &body);
}

static struct request *add_write(struct node *node, size_t length)
{
    uint8_t *value = memory_allocate_zeroed(1, length + 1);
    struct resp_argument arguments[] = {{(const uint8_t *)"k", 1}, {value, length}};
    struct bytes body = request_begin_body();
    kv_encode(&body, KV_SET, arguments, 2);
    free(value);
    return request_create(node, NULL, REQUEST_WRITE, &body);
}

static const struct raft_message *find_message(const struct node *node, enum raft_message_type type)
{
    for (size_t i = 0; i < node->actions.message_count; i++)
        if (node->actions.messages[i].type == type)
            return &node->actions.messages[i];
    return NULL;
}

/* Submits the waiting requests. Returns the request ID in the message of this type, or 0 if none
 * was sent. */
static uint64_t submit(struct node *node, enum raft_message_type type)
{
    raft_actions_clear(&node->actions);
    requests_submit(node, &node->actions);
    const struct raft_message *message = find_message(node, type);
    return message ? message->request : 0;
}

/* --------------------------------------------------------- matching responses to requests --- */

/* The response to the first request may be too old for a read that arrived after it was sent. */
static void each_read_index_request_has_a_unique_id(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    follow(node, 1);
    struct request *first = add_read(node);
    uint64_t sent_id = submit(node, RAFT_MESSAGE_READ_INDEX);
    assert_int_not_equal(sent_id, 0);
    follow(node, 2);
    assert_int_equal(first->state, REQUEST_WAITING);
    struct request *second = add_read(node);
    uint64_t next_id = submit(node, RAFT_MESSAGE_READ_INDEX);
    assert_int_not_equal(next_id, 0);
    assert_int_not_equal(next_id, sent_id);
    struct raft_read answer = {.request = sent_id, .granted = true, .index = 1};
    requests_note_read(node, &answer);
    assert_int_equal(first->state, REQUEST_SENT);
    assert_int_equal(second->state, REQUEST_SENT);
    answer.request = next_id;
    requests_note_read(node, &answer);
    assert_int_equal(first->state, REQUEST_GRANTED);
    assert_int_equal(second->state, REQUEST_GRANTED);
}

/* A lost request delays its reads by two heartbeats instead of the whole request timeout. */
static void a_lost_read_index_request_is_repeated(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    follow(node, 1);
    struct request *first = add_read(node);
    uint64_t sent_id = submit(node, RAFT_MESSAGE_READ_INDEX);
    for (unsigned turn = 0; turn < 3; turn++) {
        assert_int_equal(submit(node, RAFT_MESSAGE_READ_INDEX), 0);
        node_set_time(node, node->now_ns + 2 * node->options->heartbeat_ns);
        assert_int_equal(submit(node, RAFT_MESSAGE_READ_INDEX), sent_id);
    }
    struct request *second = add_read(node); /* This read may need a newer index than the first. */
    assert_int_not_equal(submit(node, RAFT_MESSAGE_READ_INDEX), sent_id);
    struct raft_read answer = {.request = sent_id, .granted = true, .index = 1};
    requests_note_read(node, &answer);
    assert_int_equal(first->state, REQUEST_GRANTED);
    assert_int_equal(second->state, REQUEST_SENT);
}

/* A response to a request from before the restart must match nothing. */
static void request_ids_differ_after_a_restart(void **state)
{
    struct fixture *fixture = *state;
    struct node *node = &fixture->node;
    uint64_t writes[2], reads[2];
    for (unsigned life = 0; life < 2; life++) {
        follow(node, life + 1);
        struct request *write = add_write(node, 1);
        add_read(node);
        reads[life] = submit(node, RAFT_MESSAGE_READ_INDEX);
        writes[life] = write->id;
        assert_int_equal(write->state, REQUEST_SENT);
        if (life == 0) {
            node_close(node);
            open_node(fixture, UINT64_C(1) << 40);
        }
    }
    assert_int_not_equal(writes[0], writes[1]);
    assert_int_not_equal(reads[0], reads[1]);
}

/* ------------------------------------------------------------- without a reachable leader --- */

static unsigned count_state(const struct node *node, enum request_state state)
{
    unsigned count = 0;
    for (const struct request *request = node->first_request; request; request = request->next)
        count += request->state == state;
    return count;
}

static void requests_wait_for_a_connection(void **state)
{
    struct fixture *fixture = *state;
    struct node *node = &fixture->node;
    follow(node, 1); /* The leader is known, but there is no connection to it. */
    fixture->connected = false;
    struct request *write = add_write(node, 1);
    struct request *read = add_read(node);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), 0);
    assert_int_equal(node->actions.message_count + node->actions.proposal_count, 0);
    assert_int_equal(write->state, REQUEST_WAITING);
    assert_int_equal(read->state, REQUEST_WAITING);
    assert_false(requests_has_work(node));
    fixture->connected = true;
    assert_true(requests_has_work(node));
    assert_int_not_equal(submit(node, RAFT_MESSAGE_PROPOSE), 0);
    assert_int_equal(write->state, REQUEST_SENT);
    assert_int_equal(read->state, REQUEST_SENT);
}

static void an_unsent_message_affects_only_requests_of_its_type(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    follow(node, 1);
    struct request *read = add_read(node);
    struct request *write = add_write(node, 1);
    uint64_t batch = submit(node, RAFT_MESSAGE_READ_INDEX);
    struct raft_message message = {.type = RAFT_MESSAGE_PROPOSE, .request = batch};
    requests_note_unsent(node, &message);
    message.type = RAFT_MESSAGE_APPEND_REPLY;
    requests_note_unsent(node, &message);
    message = (struct raft_message){.type = RAFT_MESSAGE_READ_INDEX, .request = write->id};
    requests_note_unsent(node, &message);
    assert_int_equal(read->state, REQUEST_SENT);
    assert_int_equal(write->state, REQUEST_SENT);
    message.type = RAFT_MESSAGE_PROPOSE;
    requests_note_unsent(node, &message);
    assert_int_equal(write->state, REQUEST_WAITING);
    message = (struct raft_message){.type = RAFT_MESSAGE_READ_INDEX, .request = batch};
    requests_note_unsent(node, &message);
    assert_int_equal(read->state, REQUEST_WAITING);
}

/* A rejected write is retried after a heartbeat or a change of leader, not in every turn. */
static void a_rejection_delays_the_retry(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    follow(node, 1);
    struct request *write = add_write(node, 1);
    submit(node, RAFT_MESSAGE_PROPOSE);
    struct raft_proposal refusal = {.request = write->id, .result = RAFT_PROPOSAL_NO_LEADER};
    requests_note_proposal(node, &refusal);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), 0);
    assert_false(requests_has_work(node));
    uint64_t refused = node->now_ns;
    node_set_time(node, refused + node->options->heartbeat_ns);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), write->id);
    requests_note_proposal(node, &refusal);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), 0);
    follow(node, 2);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), write->id);
}

static void a_late_refusal_of_a_former_leader_delays_nothing(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    follow(node, 1);
    struct request *write = add_write(node, 1);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), write->id);
    follow(node, 2);
    struct raft_proposal refusal = {.request = write->id, .result = RAFT_PROPOSAL_NO_LEADER};
    requests_note_proposal(node, &refusal);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), write->id);
}

/* --------------------------------------------------------------------------- backpressure --- */

static void writes_wait_for_room_on_the_way_to_the_leader(void **state)
{
    enum { WRITES = 40, LENGTH = 1 << 20 };
    struct fixture *fixture = *state;
    struct node *node = &fixture->node;
    follow(node, 1);
    for (unsigned i = 0; i < WRITES; i++)
        add_write(node, LENGTH);
    for (unsigned turn = 0; turn < WRITES; turn++) {
        submit(node, RAFT_MESSAGE_PROPOSE);
        for (size_t i = 0; i < node->actions.message_count; i++)
            assert_true(node->outlet.send(fixture, &node->actions.messages[i]));
    }
    assert_int_equal(count_state(node, REQUEST_SENT), ROOM / LENGTH);
    assert_int_equal(count_state(node, REQUEST_WAITING), WRITES - ROOM / LENGTH);
    struct request *read = add_read(node); /* A read needs no room in the queue. */
    assert_int_not_equal(submit(node, RAFT_MESSAGE_READ_INDEX), 0);
    assert_int_equal(read->state, REQUEST_SENT);
}

static void proposed_bytes_per_turn_are_limited(void **state)
{
    enum { WRITES = 70, LENGTH = 1 << 20 };
    struct node *node = &((struct fixture *)*state)->node;
    node->status.leader = node->options->self; /* Skip the election. */
    for (unsigned i = 0; i < WRITES; i++)
        add_write(node, LENGTH);
    submit(node, RAFT_MESSAGE_PROPOSE);
    assert_in_range(node->actions.proposal_count, 60, TURN_PROPOSALS_MAX / LENGTH);
    assert_int_equal(count_state(node, REQUEST_WAITING), WRITES - node->actions.proposal_count);
    assert_true(requests_has_work(node));
    submit(node, RAFT_MESSAGE_PROPOSE);
    assert_int_equal(count_state(node, REQUEST_WAITING), 0);
    assert_false(requests_has_work(node));
}

/* --------------------------------------------------------------------------------- --work --- */

/* The amount of finished work depends only on the elapsed time, however late the turns are. */
static void the_work_option_processes_requests_sequentially(void **state)
{
    enum { REQUESTS = 6, WORK_MS = 5 };
    struct fixture *fixture = *state;
    struct node *node = &fixture->node;
    fixture->options.work_ns = WORK_MS * NS_PER_MS;
    node->status.leader = RAFT_NONE; /* Processed requests then wait for a leader. */
    uint64_t begin_ns = node->now_ns, worked = 0;
    for (unsigned i = 0; i < REQUESTS; i++)
        i % 2 ? add_write(node, 1) : add_read(node);
    node->last_request->arrived_ns = 0; /* it has no time limit until its work is done */
    while (worked < REQUESTS) {
        submit(node, RAFT_MESSAGE_PROPOSE);
        requests_settle(node);
        worked = (node->now_ns - begin_ns) / (WORK_MS * NS_PER_MS);
        worked = worked < REQUESTS ? worked : REQUESTS;
        assert_int_equal(count_state(node, REQUEST_WAITING), worked);
        assert_int_equal(count_state(node, REQUEST_QUEUED), REQUESTS - worked);
        node_set_time(node, node->now_ns + 3 * NS_PER_MS);
    }
}

#define REQUEST_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void info_reports_peer_connections(void **state)
{
    struct fixture *fixture = *state;
    struct bytes text = {0};
    fixture->connected = true;
    node_describe(&fixture->node, &text);
    fixture->connected = false;
    node_describe(&fixture->node, &text);
    bytes_append(&text, "", 1);
    const char *output = (const char *)bytes_get(&text);
    assert_non_null(strstr(output, "\r\npeers:n2=connected,n3=connected\r\n"));
    assert_non_null(strstr(output, "\r\npeers:n2=connecting,n3=connecting\r\n"));
    bytes_free(&text);
}

static void pending_requests_are_limited(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    for (uint32_t i = 0; i < REQUESTS_MAX; i++)
        assert_non_null(add_read(node));
    assert_null(add_read(node));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REQUEST_TEST(each_read_index_request_has_a_unique_id),
        REQUEST_TEST(a_lost_read_index_request_is_repeated),
        REQUEST_TEST(request_ids_differ_after_a_restart),
        REQUEST_TEST(requests_wait_for_a_connection),
        REQUEST_TEST(an_unsent_message_affects_only_requests_of_its_type),
        REQUEST_TEST(a_rejection_delays_the_retry),
        REQUEST_TEST(a_late_refusal_of_a_former_leader_delays_nothing),
        REQUEST_TEST(writes_wait_for_room_on_the_way_to_the_leader),
        REQUEST_TEST(proposed_bytes_per_turn_are_limited),
        REQUEST_TEST(the_work_option_processes_requests_sequentially),
        REQUEST_TEST(info_reports_peer_connections),
        REQUEST_TEST(pending_requests_are_limited),
    };
    return cmocka_run_group_tests_name("examples/raftkv/request", tests, NULL, NULL);
}
