/* Checks that large entries on slow links neither cause an election nor block reads.
 *
 * Three simulated nodes are connected at 10 Mbit/s, so 1 MB takes 0.8 s, which is nearly three
 * election timeouts. The senders imitate the server. An in_order message is sent in parts of 16
 * KiB, and other messages go between the parts. Each delivered part shows both ends that the other
 * is alive. */
#include "tests/sim/examples/sim.h"

#include "chaos/sim/raft_disk.h"
#include "proxy/base/text.h"

enum {
    NODES = 3,
    QUEUE_MAX = 256,
    BYTES_PER_S = 1250000,
    PART_BYTES = 16 << 10,
    LARGE = 1000000,
    TIMEOUT_MS = 300,
    HEARTBEAT_MS = 50
};

struct queue {
    struct raft_message messages[QUEUE_MAX];
    size_t count;
};

/* The messages from one node to another. The network carries the same number of bytes, in parts. */
struct outbox {
    struct queue quick, ordered;
    struct queue *now; /* the queue that has a part in flight, or NULL */
    size_t gone;       /* the bytes sent so far of the first ordered message */
};

struct world {
    struct sim sim;
    struct raft *rafts[NODES];
    struct raft_actions actions;
    struct outbox outboxes[NODES][NODES];
    unsigned elections;
    struct raft_read read; /* the last read that was granted */
};

static size_t size_of(const struct raft_message *message)
{
    size_t size = 80;
    for (uint32_t i = 0; i < message->entry_count; i++)
        size += message->entries[i].payload ? message->entries[i].payload->length : 0;
    return size;
}

static void send_next_part(struct world *world, size_t from, size_t to)
{
    static const char part[PART_BYTES];
    struct outbox *outbox = &world->outboxes[from][to];
    if (outbox->now || outbox->quick.count + outbox->ordered.count == 0)
        return;
    outbox->now = outbox->quick.count ? &outbox->quick : &outbox->ordered;
    size_t size = size_of(&outbox->now->messages[0]) - (outbox->quick.count ? 0 : outbox->gone);
    sim_send(&world->sim.core.network, from, to, "part", part,
             size < PART_BYTES ? size : PART_BYTES);
}

/* Copies a message with its entries. The payloads are shared. */
static void copy_message(struct raft_message *to, const struct raft_message *from)
{
    *to = *from;
    to->entries = memory_copy(from->entries, from->entry_count, sizeof(*to->entries));
    for (uint32_t i = 0; i < to->entry_count; i++)
        raft_payload_hold(to->entries[i].payload);
}

static void step(struct world *world, size_t node, const struct raft_event *event)
{
    struct raft_actions *actions = &world->actions;
    struct raft_event tick = {.type = RAFT_EVENT_TICK};
    raft_step(world->rafts[node], event, sim_now(&world->sim.core), actions);
    if (event->type != RAFT_EVENT_TICK)
        raft_step(world->rafts[node], &tick, sim_now(&world->sim.core), actions);
    for (size_t i = 0; i < actions->message_count; i++) {
        const struct raft_message *message = &actions->messages[i];
        struct outbox *outbox = &world->outboxes[node][message->to];
        struct queue *queue = message->in_order ? &outbox->ordered : &outbox->quick;
        assert_compare(queue->count, <, QUEUE_MAX);
        copy_message(&queue->messages[queue->count++], message);
        send_next_part(world, node, message->to);
    }
    for (size_t i = 0; i < actions->read_count; i++)
        if (actions->reads[i].granted)
            world->read = actions->reads[i];
    for (size_t i = 0; i < actions->transition_count; i++)
        world->elections += actions->transitions[i].to == RAFT_LEADER;
    raft_actions_clear(actions);
}

static void deliver(struct world *world, struct queue *queue)
{
    struct raft_message message = queue->messages[0];
    struct raft_event event = {.type = RAFT_EVENT_RECEIVE, .message = &message};
    memmove(&queue->messages[0], &queue->messages[1], --queue->count * sizeof(message));
    step(world, message.to, &event);
    raft_message_release(&message);
}

static void show_life(struct world *world, size_t to, size_t from)
{
    struct raft_event event = {.type = RAFT_EVENT_ALIVE, .node = (uint8_t)from};
    step(world, to, &event);
}

/* -------------------- the Raft core as a simulated system, with a sim_node as its context --- */

static struct world *world_of(const struct sim_node *node)
{
    return (struct world *)sim_of(node);
}

static int start(const struct sim_node_setup *setup, void *disk, struct sim_time time,
                 void **started, struct error *error)
{
    struct raft_config config = {.self = (uint8_t)setup->self,
                                 .node_count = NODES,
                                 .seed = 7,
                                 .election_timeout_ns = TIMEOUT_MS * MS,
                                 .heartbeat_ns = HEARTBEAT_MS * MS};
    (void)disk, (void)error;
    *started = setup->outlet.context;
    return raft_create(&world_of(*started)->rafts[setup->self], &config, time.now_ns);
}

static void stop(void *context)
{
    const struct sim_node *node = context;
    raft_destroy(world_of(node)->rafts[node->index]);
}

static void receive(void *context, size_t from, const void *bytes, size_t length,
                    struct sim_time time)
{
    const struct sim_node *node = context;
    struct world *world = world_of(node);
    struct outbox *outbox = &world->outboxes[from][node->index];
    size_t size = size_of(&outbox->now->messages[0]);
    bool large = size > PART_BYTES;
    (void)bytes, (void)time;
    if (large) {
        outbox->gone = (outbox->gone + length) % size;
        show_life(world, node->index, from);
        show_life(world, from, node->index);
    }
    if (!large || outbox->gone == 0)
        deliver(world, outbox->now);
    outbox->now = NULL;
    send_next_part(world, from, node->index);
}

static bool turn(void *context, struct sim_time time, int *status)
{
    const struct sim_node *node = context;
    (void)time, (void)status;
    step(world_of(node), node->index, &(struct raft_event){.type = RAFT_EVENT_TICK});
    return true;
}

static uint64_t next_due_ns(const void *context)
{
    const struct sim_node *node = context;
    return raft_next_due_ns(world_of(node)->rafts[node->index]);
}

static const struct sim_system raft_core = {
    .start = start,
    .stop = stop,
    .receive = receive,
    .turn = turn,
    .next_due_ns = next_due_ns,
    .disk_create = sim_raft_disk_create,
    .disk_free = sim_raft_disk_free,
};

/* ---- tests ---- */

static void run(struct world *world, uint64_t for_ms)
{
    sim_play_for(&world->sim, for_ms * MS);
}

static int set_up(void **state)
{
    struct world *world = memory_allocate_zeroed(1, sizeof(*world));
    sim_begin(&world->sim, &raft_core, "raftkv", NODES, 1);
    sim_add_fault(&world->sim,
                  (struct ruleset_fault){.type = RULESET_RATE, .rate.bytes_per_s = BYTES_PER_S});
    sim_apply_faults(&world->sim);
    for (unsigned i = 0; i < NODES; i++)
        sim_bring_back(&world->sim.core.nodes[i]);
    run(world, 3 * TIMEOUT_MS);
    assert_int_equal(world->elections, 1);
    *state = world;
    return 0;
}

static int tear_down(void **state)
{
    struct world *world = *state;
    for (unsigned i = 0; i < NODES * NODES; i++) {
        struct outbox *outbox = &world->outboxes[i / NODES][i % NODES];
        while (outbox->quick.count)
            raft_message_release(&outbox->quick.messages[--outbox->quick.count]);
        while (outbox->ordered.count)
            raft_message_release(&outbox->ordered.messages[--outbox->ordered.count]);
    }
    sim_end(&world->sim);
    raft_actions_free(&world->actions);
    free(world);
    return 0;
}

static uint8_t leader_of(const struct world *world)
{
    return raft_get_status(world->rafts[0], sim_now(&world->sim.core)).leader;
}

static void propose(struct world *world, unsigned node)
{
    uint8_t *bytes = memory_allocate_zeroed(1, LARGE);
    struct raft_event event = {.type = RAFT_EVENT_PROPOSE,
                               .payload = raft_payload_create(bytes, LARGE)};
    free(bytes);
    step(world, node, &event);
    raft_payload_release(event.payload);
}

/* The nodes take turns to propose an entry. A follower first has to forward it to the leader. */
static void large_entries_cause_no_election(void **state)
{
    struct world *world = *state;
    for (unsigned i = 0; i < 2 * NODES; i++) {
        uint64_t before = raft_commit_index(world->rafts[leader_of(world)]);
        unsigned node = i % NODES;
        propose(world, node);
        run(world, node == leader_of(world) ? 1000 : 2000);
        assert_int_equal(raft_commit_index(world->rafts[leader_of(world)]), before + 1);
    }
    assert_int_equal(world->elections, 1);
}

static void many_large_entries_arrive_once(void **state)
{
    enum { COUNT = 20 };
    struct world *world = *state;
    uint64_t before = raft_commit_index(world->rafts[leader_of(world)]);
    for (unsigned i = 0; i < COUNT; i++)
        propose(world, leader_of(world));
    run(world, COUNT * 800); /* The link needs this long for the payloads alone. */
    assert_compare(raft_commit_index(world->rafts[leader_of(world)]), <, before + COUNT);
    run(world, COUNT * 50);
    assert_int_equal(raft_commit_index(world->rafts[leader_of(world)]), before + COUNT);
    assert_int_equal(world->elections, 1);
}

static void reads_do_not_wait_for_large_entries(void **state)
{
    struct world *world = *state;
    propose(world, leader_of(world));
    for (uint64_t i = 1; i <= 6; i++) {
        struct raft_event event = {.type = RAFT_EVENT_READ, .request = i};
        step(world, (unsigned)i % NODES, &event);
        run(world, 2 * HEARTBEAT_MS);
        assert_int_equal(world->read.request, i);
    }
}

#define LINK_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        LINK_TEST(large_entries_cause_no_election),
        LINK_TEST(many_large_entries_arrive_once),
        LINK_TEST(reads_do_not_wait_for_large_entries),
    };
    return cmocka_run_group_tests_name("examples/raftkv/slow_link", tests, NULL, NULL);
}
