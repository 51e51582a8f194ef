/* One follower's requests, with the other nodes played by the test: what it asks its leader for,
 * and what it takes for an answer. n1 is the node under test, n2 its leader. */
#include "tests/lib/test.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "examples/raftkv/node/request.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/text.h"

enum { ROOM = 8 << 20 /* bytes on the way to a node */ };
#define START_NS (1000 * NS_PER_S)

struct fixture {
    bool connected;
    size_t queued; /* bytes of what was sent */
    struct raftkv_options options;
    struct node node;
};

/* ------------------------------------------------------------------------------ its outlet --- */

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

/* --------------------------------------------------------------------------------- its part --- */

/* A message from n2, in its term. */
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

/* Submits what waits; the request number of the message of that type, 0 without one. */
static uint64_t submit(struct node *node, enum raft_message_type type)
{
    raft_actions_clear(&node->actions);
    requests_submit(node, &node->actions);
    const struct raft_message *message = find_message(node, type);
    return message ? message->request : 0;
}

/* ------------------------------------------------------------------------ what an answer is --- */

/* The answer to the first ask may be older than a read that came before the second. */
static void each_ask_for_a_read_index_has_its_own_name(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    follow(node, 1);
    struct request *first = add_read(node);
    uint64_t asked = submit(node, RAFT_MESSAGE_READ_INDEX);
    assert_int_not_equal(asked, 0);
    follow(node, 2);
    assert_int_equal(first->state, REQUEST_WAITING);
    struct request *second = add_read(node);
    uint64_t asked_again = submit(node, RAFT_MESSAGE_READ_INDEX);
    assert_int_not_equal(asked_again, 0);
    assert_int_not_equal(asked_again, asked);
    struct raft_read answer = {.request = asked, .granted = true, .index = 1};
    requests_note_read(node, &answer);
    assert_int_equal(first->state, REQUEST_ASKED);
    assert_int_equal(second->state, REQUEST_ASKED);
    answer.request = asked_again;
    requests_note_read(node, &answer);
    assert_int_equal(first->state, REQUEST_GRANTED);
    assert_int_equal(second->state, REQUEST_GRANTED);
}

/* It costs its readers two heartbeats, not the time that a request has. */
static void a_lost_ask_is_repeated(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    follow(node, 1);
    struct request *first = add_read(node);
    uint64_t asked = submit(node, RAFT_MESSAGE_READ_INDEX);
    for (unsigned turn = 0; turn < 3; turn++) {
        assert_int_equal(submit(node, RAFT_MESSAGE_READ_INDEX), 0);
        node_set_time(node, node->now_ns + 2 * node->options->heartbeat_ns);
        assert_int_equal(submit(node, RAFT_MESSAGE_READ_INDEX), asked);
    }
    struct request *second = add_read(node); /* may want to see more than the first */
    assert_int_not_equal(submit(node, RAFT_MESSAGE_READ_INDEX), asked);
    struct raft_read answer = {.request = asked, .granted = true, .index = 1};
    requests_note_read(node, &answer);
    assert_int_equal(first->state, REQUEST_GRANTED);
    assert_int_equal(second->state, REQUEST_ASKED);
}

/* An answer to the process that ran here before must find nothing. */
static void another_start_uses_other_names(void **state)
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
        assert_int_equal(write->state, REQUEST_ASKED);
        if (life == 0) {
            node_close(node);
            open_node(fixture, UINT64_C(1) << 40);
        }
    }
    assert_int_not_equal(writes[0], writes[1]);
    assert_int_not_equal(reads[0], reads[1]);
}

/* ------------------------------------------------------------------- when nobody can be asked ---
 */

static unsigned count_state(const struct node *node, enum request_state state)
{
    unsigned count = 0;
    for (const struct request *request = node->first_request; request; request = request->next)
        count += request->state == state;
    return count;
}

static void nothing_is_asked_without_a_connection(void **state)
{
    struct fixture *fixture = *state;
    struct node *node = &fixture->node;
    follow(node, 1); /* heard, but not dialled */
    fixture->connected = false;
    struct request *write = add_write(node, 1);
    struct request *read = add_read(node);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), 0);
    assert_int_equal(node->actions.message_count + node->actions.proposal_count, 0);
    assert_int_equal(write->state, REQUEST_WAITING);
    assert_int_equal(read->state, REQUEST_WAITING);
    assert_false(requests_can_go_on(node));
    fixture->connected = true;
    assert_true(requests_can_go_on(node));
    assert_int_not_equal(submit(node, RAFT_MESSAGE_PROPOSE), 0);
    assert_int_equal(write->state, REQUEST_ASKED);
    assert_int_equal(read->state, REQUEST_ASKED);
}

static void an_unsent_message_is_of_its_type_only(void **state)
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
    assert_int_equal(read->state, REQUEST_ASKED);
    assert_int_equal(write->state, REQUEST_ASKED);
    message.type = RAFT_MESSAGE_PROPOSE;
    requests_note_unsent(node, &message);
    assert_int_equal(write->state, REQUEST_WAITING);
    message = (struct raft_message){.type = RAFT_MESSAGE_READ_INDEX, .request = batch};
    requests_note_unsent(node, &message);
    assert_int_equal(read->state, REQUEST_WAITING);
}

/* Whoever refused is asked again after a heartbeat or a change of leader, not in every turn. */
static void a_refusal_holds_back(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    follow(node, 1);
    struct request *write = add_write(node, 1);
    submit(node, RAFT_MESSAGE_PROPOSE);
    struct raft_proposal refusal = {.request = write->id, .result = RAFT_PROPOSAL_NO_LEADER};
    requests_note_proposal(node, &refusal);
    assert_int_equal(submit(node, RAFT_MESSAGE_PROPOSE), 0);
    assert_false(requests_can_go_on(node));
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

/* ----------------------------------------------------------------------------- in portions --- */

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
    assert_int_equal(count_state(node, REQUEST_ASKED), ROOM / LENGTH);
    assert_int_equal(count_state(node, REQUEST_WAITING), WRITES - ROOM / LENGTH);
    struct request *read = add_read(node); /* it needs none */
    assert_int_not_equal(submit(node, RAFT_MESSAGE_READ_INDEX), 0);
    assert_int_equal(read->state, REQUEST_ASKED);
}

static void a_leader_proposes_so_much_in_a_turn(void **state)
{
    enum { WRITES = 70, LENGTH = 1 << 20 };
    struct node *node = &((struct fixture *)*state)->node;
    node->status.leader = node->options->self; /* who has the lead is not what this is about */
    for (unsigned i = 0; i < WRITES; i++)
        add_write(node, LENGTH);
    submit(node, RAFT_MESSAGE_PROPOSE);
    assert_in_range(node->actions.proposal_count, 60, TURN_PROPOSALS_MAX / LENGTH);
    assert_int_equal(count_state(node, REQUEST_WAITING), WRITES - node->actions.proposal_count);
    assert_true(requests_can_go_on(node));
    submit(node, RAFT_MESSAGE_PROPOSE);
    assert_int_equal(count_state(node, REQUEST_WAITING), 0);
    assert_false(requests_can_go_on(node));
}

/* --------------------------------------------------------------------------------- --work --- */

/* However late a turn is: what was worked on is a question of time alone. */
static void requests_are_worked_on_one_after_the_other(void **state)
{
    enum { REQUESTS = 6, WORK_MS = 5 };
    struct fixture *fixture = *state;
    struct node *node = &fixture->node;
    fixture->options.work_ns = WORK_MS * NS_PER_MS;
    node->status.leader = RAFT_NONE; /* they wait for one then */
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

static void info_says_which_nodes_it_reaches(void **state)
{
    struct fixture *fixture = *state;
    struct bytes text = {0};
    fixture->connected = true;
    node_describe(&fixture->node, &text);
    fixture->connected = false;
    node_describe(&fixture->node, &text);
    bytes_append(&text, "", 1);
    const char *said = (const char *)bytes_get(&text);
    assert_non_null(strstr(said, "\r\npeers:n2=connected,n3=connected\r\n"));
    assert_non_null(strstr(said, "\r\npeers:n2=connecting,n3=connecting\r\n"));
    bytes_free(&text);
}

static void requests_have_a_limit(void **state)
{
    struct node *node = &((struct fixture *)*state)->node;
    for (uint32_t i = 0; i < REQUESTS_MAX; i++)
        assert_non_null(add_read(node));
    assert_null(add_read(node));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REQUEST_TEST(each_ask_for_a_read_index_has_its_own_name),
        REQUEST_TEST(a_lost_ask_is_repeated),
        REQUEST_TEST(another_start_uses_other_names),
        REQUEST_TEST(nothing_is_asked_without_a_connection),
        REQUEST_TEST(an_unsent_message_is_of_its_type_only),
        REQUEST_TEST(a_refusal_holds_back),
        REQUEST_TEST(a_late_refusal_of_a_former_leader_delays_nothing),
        REQUEST_TEST(writes_wait_for_room_on_the_way_to_the_leader),
        REQUEST_TEST(a_leader_proposes_so_much_in_a_turn),
        REQUEST_TEST(requests_are_worked_on_one_after_the_other),
        REQUEST_TEST(info_says_which_nodes_it_reaches),
        REQUEST_TEST(requests_have_a_limit),
    };
    return cmocka_run_group_tests_name("examples/raftkv/request", tests, NULL, NULL);
}
