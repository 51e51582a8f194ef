/* Runs three or five nodes of apkv under the random nemesis, on a network of datagrams. The clients
 * use more commands than any workload, and they go on writing on both sides of every partition.
 *
 * Some crashes come in the middle of a write, which has then been sent but not synced. Others lose
 * the node's directory or restore an old copy of it, provided that another node has its data.
 *
 * After the faults, a bare majority has to converge by itself. Then all nodes are checked:
 *
 *   convergence   All nodes have the same digest, report that, and give the same responses.
 *   counters      They hold all acknowledged additions, and some of those that a crash left open.
 *   sets          They hold each member that was added after its last removal. They are empty once
 *                 all members have been removed.
 *   order         Each member follows the one that was the last on the node where it was added.
 *
 * To show that a wrong merge is found, the test changes the messages so that a correct replica does
 * what a wrong one would do.
 *
 *   test_apkv_sim                                   plays all seeds
 *   test_apkv_sim --nodes N --seed S [--broken B]   traces one seed */
#include "tests/sim/examples/sim.h"

#include "chaos/sim/apkv.h"
#include "examples/apkv/core/item.h"
#include "proxy/base/text.h"
#include "tests/unit/examples/apkv/core/run_line.h"

#define WALL_START (UINT64_C(1700000000) * 1000 * MS)

enum {
    NODES_MAX = 5,
    CHAOS_MS = 3000,
    HEAL_MS = 4000,
    SEEDS = 300,
    SEEDS_FOR_A_BUG = 50,
    COUNTERS = 4, /* c0 and c1 are keys, the others fields of a hash */
    MEMBERS = 6,
    LEDGER_MAX = 200
};

/* These are the planted bugs: three wrong merges and a wrong choice of clock. */
enum broken {
    BROKEN_NOT,
    BROKEN_SUM,     /* Shares are summed instead of taking their maximum. */
    BROKEN_ARRIVAL, /* The last write to arrive wins, whatever its timestamp is. */
    BROKEN_REMOVAL, /* Removing a member also removes concurrent additions. */
    BROKEN_CLOCK,   /* Timestamps come from the wall clock. */
    BROKEN_COUNT
};
static const char *const broken_names[BROKEN_COUNT] = {"not", "sum", "arrival", "removal", "clock"};

/* The outcome of a write at the end of its turn. */
enum fate {
    FATE_OPEN, /* It is not on the disk, but peers may have it. */
    FATE_DONE
};

struct node {
    struct world *world;
    unsigned index;
    void *apkv; /* the state of sim_apkv, or NULL while the node is down */
    struct bytes *journal;
    size_t copy;          /* the length of the journal's last backup */
    struct sim_time time; /* the time of its last command or turn */
};

struct world {
    struct sim sim;
    struct sim_system system;
    enum broken broken;
    struct node nodes[NODES_MAX];
    int64_t counted[COUNTERS], open_added[COUNTERS], open_taken[COUNTERS];
    uint64_t added_by[MEMBERS], removed_by[MEMBERS]; /* the number of the last such write */
    bool open[MEMBERS];          /* whether an addition has an unknown outcome */
    unsigned before[LEDGER_MAX]; /* for each entry, the last entry that its writer saw, or 0 */
    unsigned entries;
    uint64_t writes, crashes, directories_lost;
    unsigned count; /* the number of nodes */
    bool calm;      /* The faults are over. */
    bool crashing;  /* The present write is the last one of its process. */
    struct random_stream random;
    struct sim_timer client;
    char violation[256]; /* It is "" until there is one. */
};

#define trace_event(world, ...) sim_trace(sim_now(&(world)->sim.core), __VA_ARGS__)
#define VIOLATION(world, ...)                                                                      \
    ((world)->violation[0]                                                                         \
         ? 0                                                                                       \
         : snprintf((world)->violation, sizeof((world)->violation), __VA_ARGS__))

static uint64_t below(struct world *world, uint64_t bound)
{
    return random_below(random_next(&world->random), bound);
}

static const char *run_on_node(const struct node *node, const char *line)
{
    struct replica_time time = {node->time.now_ns, (uint64_t)node->time.wall_ns};
    return run_line(sim_apkv_replica(node->apkv), time, sim_apkv_output(node->apkv), line);
}

static struct replica_status status_of(const struct world *world, unsigned i)
{
    return replica_get_status(sim_apkv_replica(world->nodes[i].apkv), sim_now(&world->sim.core));
}

/* -------------------------------------------------------------------------- a wrong merge --- */

/* Returns the node's own copy of a share in the item. */
static struct share find_share(const struct node *node, const struct item *item, uint64_t replica)
{
    struct share found = {.replica = replica};
    struct bytes all = {0};
    struct item own;
    const void *place = NULL;
    while (replica_save(sim_apkv_replica(node->apkv), &place, SIZE_MAX / 2, &all))
        continue;
    for (size_t at = 0; at < bytes_length(&all);) {
        at += item_read(bytes_get(&all) + at, bytes_length(&all) - at, &own);
        bool same = own.kind == item->kind && own.key.length == item->key.length &&
                    own.name.length == item->name.length &&
                    memcmp(own.key.bytes, item->key.bytes, own.key.length) == 0 &&
                    (own.name.length == 0 ||
                     memcmp(own.name.bytes, item->name.bytes, own.name.length) == 0);
        for (size_t i = 0; same && i < own.share_count; i++) {
            struct share share = share_read(own.shares + i * ITEM_SHARE_BYTES);
            found = share.replica == replica ? share : found;
        }
    }
    bytes_free(&all);
    return found;
}

static struct share break_share(const struct world *world, const struct node *node,
                                const struct item *item, struct share share)
{
    if (world->calm || (world->broken != BROKEN_SUM && world->broken != BROKEN_REMOVAL))
        return share; /* The nodes can now converge on the wrong value. */
    struct share own = find_share(node, item, share.replica);
    if (world->broken == BROKEN_SUM && item->kind != ITEM_MEMBER) {
        share.added += own.added;
        share.taken += own.taken;
    }
    if (world->broken == BROKEN_REMOVAL && item->kind == ITEM_MEMBER && share.added_gone) {
        share.added = own.added > share.added ? own.added : share.added;
        share.added_gone = share.added;
    }
    return share;
}

/* Rewrites the items from offset `at` on, to imitate a wrong merge. */
static void break_items(const struct world *world, unsigned to, struct bytes *message, size_t at)
{
    struct bytes changed = {0}, shares = {0};
    struct item item;
    bytes_append(&changed, bytes_get(message), at);
    while (at < bytes_length(message)) {
        at += item_read(bytes_get(message) + at, bytes_length(message) - at, &item);
        for (size_t i = 0; i < item.share_count; i++) {
            struct share share = share_read(item.shares + i * ITEM_SHARE_BYTES);
            share = break_share(world, &world->nodes[to], &item, share);
            share_write(&shares, &share);
        }
        item.shares = bytes_get(&shares);
        if (item.stamp && world->broken == BROKEN_ARRIVAL)
            item.stamp = WALL_START * 2 + sim_now(&world->sim.core);
        item_write(&changed, &item);
        bytes_consume(&shares, bytes_length(&shares));
    }
    bytes_free(&shares);
    bytes_free(message);
    *message = changed;
}

/* NEWS and GIVE carry items (core/gossip.c). */
static void break_merge(const struct world *world, unsigned to, struct bytes *message)
{
    uint8_t type = bytes_get(message)[0];
    if (type == 2 || type == 6)
        break_items(world, to, message, type == 2 ? 1 : 6);
}

/* ------------------------------------------------------------------ wrappers for sim_apkv --- */

/* A node logs only when it refuses a message. */
static void note_refusal(void *context, size_t node, uint64_t at_ns, const char *line)
{
    struct world *world = context;
    (void)at_ns;
    VIOLATION(world, "n%zu refuses a message: %s", node + 1, line);
}

static int start(const struct sim_node_setup *setup, void *disk, struct sim_time time,
                 void **started, struct error *error)
{
    struct world *world = (struct world *)sim_of(setup->outlet.context);
    struct node *node = &world->nodes[setup->self];
    node->world = world;
    node->index = (unsigned)setup->self;
    node->journal = sim_apkv_journal(disk);
    node->time = time;
    trace_event(world, "n%u starts with %zu bytes", node->index + 1, bytes_length(node->journal));
    *started = node;
    return sim_apkv.start(setup, disk, time, &node->apkv, error);
}

static void cut_journal(struct node *node, size_t length)
{
    node->journal->end = node->journal->start + length;
}

/* Ends a turn. apkv sends before it syncs, so a crash can come in between. */
static enum fate perform(struct world *world, unsigned i)
{
    struct node *node = &world->nodes[i];
    size_t synced = bytes_length(node->journal);
    int status;
    assert_true(sim_apkv.turn(node->apkv, node->time, &status));
    if (world->crashing) {
        cut_journal(node, synced);
        return FATE_OPEN;
    }
    if (bytes_length(node->journal) > synced && below(world, 20) == 0)
        node->copy = bytes_length(node->journal);
    return FATE_DONE;
}

static uint64_t next_due_ns(const void *context)
{
    return sim_apkv.next_due_ns(((const struct node *)context)->apkv);
}

static bool turn(void *context, struct sim_time time, int *status)
{
    struct node *node = context;
    (void)status;
    node->time = time;
    perform(node->world, node->index);
    return true;
}

static void receive(void *context, size_t from, const void *bytes, size_t length,
                    struct sim_time time)
{
    struct node *node = context;
    if (!node->world->broken || length == 0) {
        sim_apkv.receive(node->apkv, from, bytes, length, time);
        return;
    }
    struct bytes message = {0};
    bytes_append(&message, bytes, length);
    break_merge(node->world, node->index, &message);
    sim_apkv.receive(node->apkv, from, bytes_get(&message), bytes_length(&message), time);
    bytes_free(&message);
}

/* -------------------------------------------------------------------------------- clients --- */

static void write_counter_name(unsigned counter, char *name, size_t size)
{
    snprintf(name, size, counter < 2 ? "c%u" : "cart f%u", counter);
}

static void count_somewhere(struct world *world, unsigned i)
{
    unsigned counter = (unsigned)below(world, COUNTERS);
    int64_t amount = (int64_t)below(world, 11) - 4;
    char name[16], line[64];
    write_counter_name(counter, name, sizeof(name));
    snprintf(line, sizeof(line), "%s %s %d", counter < 2 ? "INCRBY" : "HINCRBY", name, (int)amount);
    const char *answer = run_on_node(&world->nodes[i], line);
    trace_event(world, "n%u: %s -> %s", i + 1, line, answer);
    assert_int_equal(answer[0], ':');
    enum fate fate = perform(world, i);
    if (fate == FATE_DONE)
        world->counted[counter] += amount;
    else if (fate == FATE_OPEN)
        *(amount < 0 ? &world->open_taken[counter] : &world->open_added[counter]) += amount;
}

static void change_set(struct world *world, unsigned i)
{
    unsigned member = (unsigned)below(world, MEMBERS);
    bool adds = below(world, 2);
    char line[32];
    snprintf(line, sizeof(line), "%s set m%u", adds ? "SADD" : "SREM", member);
    const char *answer = run_on_node(&world->nodes[i], line);
    trace_event(world, "n%u: %s -> %s", i + 1, line, answer);
    enum fate fate = perform(world, i);
    world->open[member] |= adds && fate == FATE_OPEN;
    if (fate == FATE_DONE || (fate == FATE_OPEN && !adds))
        *(adds ? &world->added_by[member] : &world->removed_by[member]) = world->writes;
}

/* Reads the ledger and adds an entry to it. */
static void add_entry(struct world *world, unsigned i)
{
    struct node *node = &world->nodes[i];
    if (world->entries + 1 == LEDGER_MAX)
        return;
    const char *answer = run_on_node(node, "SMEMBERS ledger");
    const char *last = strrchr(answer, 'e');
    unsigned entry = ++world->entries;
    world->before[entry] = last ? (unsigned)strtoul(last + 1, NULL, 10) : 0;
    char line[32];
    snprintf(line, sizeof(line), "SADD ledger e%u", entry);
    run_on_node(node, line);
    trace_event(world, "n%u: %s, behind e%u", i + 1, line, world->before[entry]);
    perform(world, i);
}

/* Runs a random write. These keys are checked only for convergence. */
static void change_anything(struct world *world, unsigned i)
{
    static const char *const commands[] = {"SET k%u v%u",      "SET k%u %u",     "INCRBY n%u %u",
                                           "SET n%u %u",       "DEL n%u k%u",    "SADD t%u x%u",
                                           "SREM t%u x%u",     "DEL t%u h%u",    "HSET h%u f %u",
                                           "HINCRBY h%u g %u", "HDEL h%u f g%u", "SET t%u %u"};
    char line[64];
    /* Each format takes two small numbers. */
    const char *format = commands[below(world, sizeof(commands) / sizeof(commands[0]))];
    unsigned key = (unsigned)below(world, 3), value = (unsigned)below(world, 3);
    struct text text = {0};
    for (const char *at = format; *at; at++) {
        if (at[0] == '%')
            text_append(&text, "%u", at == strchr(format, '%') ? key : value);
        else if (at == format || at[-1] != '%')
            text_append_bytes(&text, at, 1);
    }
    snprintf(line, sizeof(line), "%s", text_get(&text));
    text_free(&text);
    const char *answer = run_on_node(&world->nodes[i], line);
    trace_event(world, "n%u: %s -> %s", i + 1, line, answer);
    perform(world, i);
}

static void act_as_client(void *context, unsigned client, const void *bytes, size_t length,
                          struct sim_time time)
{
    struct node *node = context;
    struct world *world = node->world;
    unsigned i = node->index;
    (void)client, (void)bytes, (void)length;
    node->time = time;
    world->writes++;
    uint64_t kind = below(world, 5);
    if (kind == 0)
        count_somewhere(world, i);
    else if (kind == 1)
        change_set(world, i);
    else if (kind == 2)
        add_entry(world, i);
    else
        change_anything(world, i);
}

/* --------------------------------------------------------------------------------- faults --- */

static uint64_t digest_of(const struct world *world, unsigned i)
{
    return status_of(world, i).digest;
}

static bool is_saved_elsewhere(const struct world *world, unsigned i)
{
    for (unsigned other = 0; other < world->count; other++) {
        const struct node *node = &world->nodes[other];
        if (other != i && node->apkv && sim_apkv_is_synced(node->apkv) &&
            digest_of(world, other) == digest_of(world, i))
            return true;
    }
    return false;
}

/* The nemesis decides when a node crashes, and this decides what the crash leaves on its disk. */
static void stop(void *context)
{
    struct node *node = context;
    struct world *world = node->world;
    if (!world->calm && is_saved_elsewhere(world, node->index) && below(world, 2)) {
        node->copy = below(world, 2) ? node->copy : 0;
        cut_journal(node, node->copy);
        world->directories_lost++;
        trace_event(world, "n%u loses its directory, and %zu bytes are restored", node->index + 1,
                    node->copy);
    } else if (!world->calm && below(world, 2)) {
        world->crashing = true;
        act_as_client(node, 0, NULL, 0, node->time);
        world->crashing = false;
    }
    world->crashes += !world->calm;
    sim_apkv.stop(node->apkv);
    node->apkv = NULL;
}

static void on_client(void *object)
{
    struct world *world = object;
    struct sim_world *core = &world->sim.core;
    world->calm = sim_now(core) >= SIM_BEGIN_NS + CHAOS_MS * MS;
    if (world->calm)
        return;
    sim_timer_set(&world->client, sim_now(core) + 1 + below(world, 30 * MS));
    sim_node_take(&core->nodes[below(world, world->count)], SIM_REQUEST, 0, NULL, 0);
}

static struct sim_view view(const void *context, uint64_t now_ns)
{
    return sim_apkv.view(((const struct node *)context)->apkv, now_ns);
}

/* Plays the timeline until its quiet time has begun. */
static void play_faults(struct world *world)
{
    struct sim *sim = &world->sim;
    struct error error;
    for (unsigned i = 0; i < world->count; i++)
        sim_bring_back(&sim->core.nodes[i]);
    sim_timer_init(&world->client, &sim->core.events, on_client, world);
    on_client(world);
    sim->setup.watch.step = trace ? sim_trace_step : NULL;
    sim->experiment.duration_ns = (CHAOS_MS + 30) * MS;
    sim->experiment.nemesis.quiet_ns = 30 * MS;
    sim->result.start_ns = sim_now(&sim->core);
    if (nemesis_play(sim_create_nemesis(&sim->core), &error) < 0 ||
        nemesis_finish(sim->result.nemesis, &error) < 0)
        fail_msg("%s: %s", error.place, error.message);
}

/* ------------------------------------------------------------------------------- the heal --- */

static bool has_converged(struct world *world, unsigned healed)
{
    for (unsigned i = 0; i < healed; i++) {
        struct replica_status status = status_of(world, i);
        if (status.digest != digest_of(world, 0) || status.reached < healed - 1 ||
            status.equal < healed - 1)
            return false;
    }
    return true;
}

/* Runs only the first `healed` nodes, until they have converged. */
static void heal(struct world *world, unsigned healed)
{
    for (unsigned i = 0; i < world->count; i++)
        (i < healed ? sim_bring_back : sim_node_kill)(&world->sim.core.nodes[i]);
    for (unsigned ms = 0; !world->violation[0] && !has_converged(world, healed); ms += 5) {
        if (ms >= HEAL_MS)
            VIOLATION(world, "convergence: %u nodes differ %d ms after their heal", healed,
                      HEAL_MS);
        sim_play_for(&world->sim, 5 * MS);
    }
}

/* --------------------------------------------------------------------------------- checks --- */

/* Requires the same response from every node, and returns it. */
static const char *query_all(struct world *world, const char *line)
{
    static char first[4096];
    for (unsigned i = 0; i < world->count; i++) {
        struct node *node = &world->nodes[i];
        const char *answer = run_on_node(node, line);
        if (i == 0)
            snprintf(first, sizeof(first), "%s", answer);
        else if (strcmp(first, answer) != 0)
            VIOLATION(world, "agreement: %s is %s on n1, and %s on n%u", line, first, answer,
                      i + 1);
    }
    return first;
}

static void check_counters(struct world *world)
{
    for (unsigned counter = 0; counter < COUNTERS; counter++) {
        char name[16], line[32];
        write_counter_name(counter, name, sizeof(name));
        snprintf(line, sizeof(line), "%s %s", counter < 2 ? "GET" : "HGET", name);
        const char *answer = query_all(world, line), *digits = strchr(answer, ' ');
        int64_t value = digits ? strtoll(digits, NULL, 10) : 0;
        int64_t more = value - world->counted[counter];
        if (more < world->open_taken[counter] || more > world->open_added[counter])
            VIOLATION(world, "counters: %s is %lld, and %lld was acknowledged", name,
                      (long long)value, (long long)world->counted[counter]);
    }
}

static void check_sets(struct world *world)
{
    for (unsigned member = 0; member < MEMBERS; member++) {
        char line[32];
        snprintf(line, sizeof(line), "SISMEMBER set m%u", member);
        bool there = strcmp(query_all(world, line), ":1") == 0;
        if (!there && world->added_by[member] > world->removed_by[member])
            VIOLATION(world, "sets: m%u was added last, and is gone", member);
        if (there && !world->added_by[member] && !world->open[member])
            VIOLATION(world, "sets: m%u was never added, and is there", member);
    }
}

static void check_order(struct world *world)
{
    unsigned place[LEDGER_MAX] = {0}, count = 0;
    for (const char *at = strchr(query_all(world, "SMEMBERS ledger"), 'e'); at;
         at = strchr(at, 'e'))
        place[strtoul(++at, NULL, 10)] = ++count;
    for (unsigned entry = 1; entry <= world->entries; entry++)
        if (place[entry] && place[entry] < place[world->before[entry]])
            VIOLATION(world, "order: e%u stands before e%u, which was there already", entry,
                      world->before[entry]);
}

static void check_answers(struct world *world)
{
    static const char *const lines[] = {"GET k",   "GET n",      "TYPE t",
                                        "SCARD t", "HGET h%u f", "HGET h%u g"};
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        for (unsigned key = 0; key < 3; key++) {
            struct text line = {0};
            size_t length = strcspn(lines[i], "%");
            text_append(&line, "%.*s%u", (int)length, lines[i], key);
            text_append(&line, "%s", lines[i][length] ? lines[i] + length + 2 : "");
            query_all(world, text_get(&line));
            text_free(&line);
        }
    }
    query_all(world, "DBSIZE");
}

/* A removal by a node that has seen all additions must take effect on every node. */
static void check_removal(struct world *world)
{
    struct node *node = &world->nodes[0];
    run_on_node(node, "SREM set m0 m1 m2 m3 m4 m5");
    sim_node_wake(&world->sim.core.nodes[0]);
    heal(world, world->count);
    if (!world->violation[0] && strcmp(query_all(world, "SCARD set"), ":0") != 0)
        VIOLATION(world, "sets: something is left after all was removed");
}

/* Runs one seed, and returns true if there was no violation. */
static bool play(unsigned count, uint64_t seed, enum broken broken, struct world **out)
{
    struct world *world = memory_allocate_zeroed(1, sizeof(*world));
    char command[128];
    const char *clock = seed % 2 ? "vector" : "hybrid";
    snprintf(command, sizeof(command),
             "apkv, --id, '{name}', --peers, '{peers}', --data, d, --gossip, 50ms, --clock, %s",
             broken == BROKEN_CLOCK ? "wall" : clock);
    world->broken = broken;
    world->count = count;
    world->random.key = random_key_fold(seed, count);
    world->system = (struct sim_system){.start = start,
                                        .stop = stop,
                                        .receive = receive,
                                        .handle_request = act_as_client,
                                        .turn = turn,
                                        .next_due_ns = next_due_ns,
                                        .view = view,
                                        .disk_create = sim_apkv.disk_create,
                                        .disk_free = sim_apkv.disk_free};
    sim_begin(&world->sim, &world->system, command, count, seed);
    world->sim.setup.log = note_refusal;
    world->sim.setup.context = world;
    play_faults(world);
    heal(world, count / 2 + 1);
    heal(world, count);
    if (!world->violation[0]) {
        check_counters(world);
        check_sets(world);
        check_order(world);
        check_answers(world);
        check_removal(world);
    }
    *out = world;
    return !world->violation[0];
}

static void free_world(struct world *world)
{
    sim_end(&world->sim);
    free(world);
}

/* ---------------------------------------------------------------------------------- tests --- */

static const char *program;

static void all_seeds_hold(unsigned count)
{
    uint64_t seeds = sim_seeds(SEEDS);
    uint64_t writes = 0, crashes = 0, directories = 0;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct world *world;
        if (!play(count, seed, BROKEN_NOT, &world))
            fail_msg("%s\n  to repeat: %s --nodes %u --seed %llu", world->violation, program, count,
                     (unsigned long long)seed);
        writes += world->writes;
        crashes += world->crashes;
        directories += world->directories_lost;
        free_world(world);
    }
    print_message("%u nodes: %llu seeds, %llu writes, %llu crashes, %llu folders lost\n", count,
                  (unsigned long long)seeds, (unsigned long long)writes,
                  (unsigned long long)crashes, (unsigned long long)directories);
    assert_compare(writes, >, 50 * seeds); /* Check that the runs had enough writes and faults. */
    assert_compare(crashes, >, seeds);
    assert_compare(directories, >, seeds / 20);
}

static void three_nodes_converge(void **state)
{
    (void)state;
    all_seeds_hold(3);
}

static void five_nodes_converge(void **state)
{
    (void)state;
    all_seeds_hold(5);
}

static void the_same_seed_gives_the_same_run(void **state)
{
    (void)state;
    struct world *first, *second;
    play(5, 42, BROKEN_NOT, &first);
    play(5, 42, BROKEN_NOT, &second);
    assert_int_equal(sim_now(&first->sim.core), sim_now(&second->sim.core));
    assert_int_equal(first->random.sequence, second->random.sequence);
    assert_int_equal(digest_of(first, 0), digest_of(second, 0));
    free_world(first);
    free_world(second);
}

static void a_broken_merge_is_found(void **state)
{
    (void)state;
    for (enum broken broken = BROKEN_NOT + 1; broken < BROKEN_COUNT; broken++) {
        bool good = true;
        for (uint64_t seed = 1; good && seed <= SEEDS_FOR_A_BUG; seed++) {
            struct world *world;
            good = play(3, seed, broken, &world);
            if (!good)
                print_message("%-8s seed %llu: %s\n", broken_names[broken],
                              (unsigned long long)seed, world->violation);
            free_world(world);
        }
        assert_false(good);
    }
}

static int repeat(char **argv)
{
    enum broken broken = BROKEN_NOT;
    for (unsigned b = 0; b < BROKEN_COUNT; b++)
        if (strcmp(sim_option(argv, "--broken", ""), broken_names[b]) == 0)
            broken = (enum broken)b;
    struct world *world;
    trace = true;
    bool good = play(strcmp(sim_option(argv, "--nodes", "3"), "5") == 0 ? 5 : 3,
                     strtoull(sim_option(argv, "--seed", "1"), NULL, 10), broken, &world);
    puts(good ? "Nothing was violated." : world->violation);
    free_world(world);
    return !good;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_same_seed_gives_the_same_run),
        cmocka_unit_test(three_nodes_converge),
        cmocka_unit_test(five_nodes_converge),
        cmocka_unit_test(a_broken_merge_is_found),
    };
    program = argv[0];
    if (argc > 1)
        return repeat(argv);
    return cmocka_run_group_tests_name("examples/apkv", tests, NULL, NULL);
}
