/* Tests that every byte arrives once all links are healed and all peers read.
 *
 * A seed generates a few TCP or Unix connections, whose peers read and write irregularly and
 * half-close early. The plane may be short of memory and table slots. Cuts, latency and rates
 * change at the same points as in a worker: at the start of an iteration, with its events already
 * fetched, and between two callbacks. Unix sockets have no timers, so only the plane can cause a
 * stall on them.
 *
 * A failure prints its seed. `test_liveness SEED [COUNT]` runs COUNT seeds (1 by default) from that
 * one. */
#include "tests/unit/proxy/stream/rig.h"

#include "tests/lib/seeds.h"

#define BOUND_NS (10 * NS_PER_S) /* the time allowed for up to 16 MB after the heal */

enum { SEEDS = 60, PAIRS_MAX = 8, STEPS_MAX = 240 };

struct pair {
    int client, server; /* `server` is -1 until it has been accepted and identified. */
    struct rig_stream streams[2];
    bool reading[2];
    bool waits_for_fin; /* The server starts sending only after the client's FIN. */
};

struct world {
    struct rig rig;
    uint64_t seed, draws;
    bool unix_sockets;
    int pair_count;
    struct pair pairs[PAIRS_MAX];
    int unknown[PAIRS_MAX]; /* sockets that are accepted but not yet identified */
    int unknown_count;
    bool cut[2], latency, rate;
    uint64_t frozen[2]; /* each link's byte count when it was cut */
    int changes_due;
};

static char directory[64];

static uint64_t below(struct world *world, uint64_t limit)
{
    return random_below(random_mix(world->seed * 1000003 + ++world->draws), limit);
}

static bool chance(struct world *world, uint64_t one_in)
{
    return below(world, one_in) == 0;
}

static const char *const link_from[2] = {"a", "b"}, *const link_to[2] = {"b", "a"};

static uint64_t relayed(struct world *world, int way)
{
    return fault_counter_get(&rig_link(&world->rig, link_from[way], link_to[way])->bytes);
}

static void set_cut(struct world *world, int way, bool cut)
{
    static const char *const names[2] = {"up", "down"};
    if (world->cut[way] == cut)
        return;
    if (cut)
        rig_cut(&world->rig, names[way], way == 0, way == 1);
    else
        rig_heal(&world->rig, names[way]);
    world->cut[way] = cut;
    world->frozen[way] = relayed(world, way);
}

static void set_latency(struct world *world, bool latency, uint64_t delay_ns)
{
    if (world->latency == latency)
        return;
    if (latency)
        rig_latency(&world->rig, "slow", delay_ns);
    else
        rig_remove_fault(&world->rig, "slow");
    world->latency = latency;
}

static void set_rate(struct world *world, bool rate, uint64_t bytes_per_s)
{
    if (world->rate == rate)
        return;
    if (rate)
        rig_rate(&world->rig, "narrow", bytes_per_s);
    else
        rig_remove_fault(&world->rig, "narrow");
    world->rate = rate;
}

static void change_something(struct world *world)
{
    static const uint64_t delays_ns[] = {50000, NS_PER_MS, 5 * NS_PER_MS, 3600 * NS_PER_S};
    static const uint64_t rates[] = {20000, 1000000, 30000000, 300000000};
    switch (below(world, 6)) {
    case 0:
        set_cut(world, 0, !world->cut[0]);
        break;
    case 1:
        set_cut(world, 1, !world->cut[1]);
        break;
    case 2:
        set_latency(world, !world->latency, delays_ns[below(world, 4)]);
        break;
    case 3:
        set_rate(world, !world->rate, rates[below(world, 4)]);
        break;
    default: /* Toggle both directions at once. */
        set_cut(world, 0, !world->cut[0]);
        set_cut(world, 1, !world->cut[1]);
        break;
    }
}

/* Applies one change from the loop's hook. Waking the loop makes the hook run again after the next
 * callback. */
static void take_change(void *context)
{
    struct world *world = context;
    if (world->changes_due == 0)
        return;
    change_something(world);
    if (--world->changes_due > 0)
        loop_wake(world->rig.loop);
}

static void shrink_buffer(struct world *world, int fd)
{
    int bytes = 2048 << below(world, 6);
    if (chance(world, 2))
        setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
    /* With a smaller buffer, loopback TCP drops its 64 KiB segments and stalls for seconds. */
    bytes = 256 * 1024;
    if (!world->unix_sockets && chance(world, 2))
        setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof(bytes));
}

static void stream_draw(struct world *world, struct rig_stream *stream, uint64_t id)
{
    static const uint64_t totals[] = {1, 100, 70000, 500000, 4000000};
    static const size_t pieces[] = {10, 3000, 70000, 250000};
    *stream = (struct rig_stream){.id = id, .from = -1, .to = -1};
    stream->total = below(world, totals[below(world, world->pair_count <= 2 ? 5 : 4)]);
    stream->write_max = pieces[stream->total > 100000 ? 1 + below(world, 3) : below(world, 4)];
    stream->read_max = pieces[stream->total > 100000 ? 1 + below(world, 3) : below(world, 4)];
}

static void pair_connect(struct world *world, int index)
{
    struct pair *pair = &world->pairs[index];
    unsigned char name = (unsigned char)index;
    pair->client = rig_connect(&world->rig);
    pair->server = -1;
    pair->waits_for_fin = chance(world, 3);
    shrink_buffer(world, pair->client);
    stream_draw(world, &pair->streams[0], 2 * (uint64_t)index);
    stream_draw(world, &pair->streams[1], 2 * (uint64_t)index + 1);
    pair->streams[0].from = pair->streams[1].to = pair->client;
    if (send(pair->client, &name, 1, MSG_NOSIGNAL) != 1)
        fail_msg("send of a first byte: %s", strerror(errno));
}

/* The first byte identifies each connection, because they may be dialled in a different order. */
static void accept_some(struct world *world)
{
    int fd;
    if (world->unknown_count < PAIRS_MAX && rig_try_accept(&world->rig, &fd)) {
        shrink_buffer(world, fd);
        world->unknown[world->unknown_count++] = fd;
    }
    for (int i = 0; i < world->unknown_count; i++) {
        unsigned char name;
        fd = world->unknown[i];
        if (recv(fd, &name, 1, MSG_DONTWAIT) != 1)
            continue;
        assert_compare(name, <, world->pair_count);
        assert_compare(world->pairs[name].server, <, 0);
        struct pair *pair = &world->pairs[name];
        pair->server = pair->streams[0].to = pair->streams[1].from = fd;
        world->unknown[i--] = world->unknown[--world->unknown_count];
    }
}

static void pair_step(struct world *world, struct pair *pair)
{
    if (pair->server < 0)
        return;
    for (int way = 0; way < 2; way++)
        if (way == 0 || !pair->waits_for_fin || pair->streams[0].finished)
            rig_stream_step(&pair->streams[way], &world->draws, pair->reading[way]);
}

/* Checks that the relayed byte count lies between the bytes received and sent, and stays constant
 * during a cut. */
static void check_counters(struct world *world)
{
    for (int way = 0; way < 2; way++) {
        uint64_t least = 0, most = way == 0 ? (uint64_t)world->pair_count : 0;
        for (int i = 0; i < world->pair_count; i++) {
            least += world->pairs[i].streams[way].received;
            most += world->pairs[i].streams[way].sent;
        }
        assert_in_range(relayed(world, way), least, most);
        if (world->cut[way])
            assert_int_equal(relayed(world, way), world->frozen[way]);
    }
}

static void step(struct world *world, uint64_t wait_ns)
{
    accept_some(world);
    for (int i = 0; i < world->pair_count; i++)
        pair_step(world, &world->pairs[i]);
    uint64_t deadline_ns = wait_ns ? monotonic_now_ns() + wait_ns : 0;
    assert_int_equal(loop_turn(world->rig.loop, deadline_ns), 0);
    check_counters(world);
}

static void open_world(struct world *world, uint64_t seed)
{
    static const uint64_t flow_bytes[] = {0, 70000, 300000};
    char listen[96], upstream[96];
    *world = (struct world){.seed = seed};
    world->unix_sockets = chance(world, 2);
    world->pair_count = 1 + (int)below(world, PAIRS_MAX);
    struct rig_options options = {.pool_bytes = chance(world, 2) ? 1 : 64 << 20};
    options.connections_max = chance(world, 3) ? 1 + (uint32_t)below(world, 4) : PAIRS_MAX;
    options.flow_bytes_max = flow_bytes[below(world, 3)];
    if (world->unix_sockets) {
        snprintf(listen, sizeof(listen), "unix:%s/listen", directory);
        snprintf(upstream, sizeof(upstream), "unix:%s/upstream", directory);
        options.listen = listen;
        options.upstream = upstream;
    }
    rig_open_with(&world->rig, &options);
    loop_set_turn_start(world->rig.loop, take_change, world);
}

static void remove_sockets(void)
{
    char path[96];
    snprintf(path, sizeof(path), "%s/listen", directory);
    unlink(path);
    snprintf(path, sizeof(path), "%s/upstream", directory);
    unlink(path);
}

static void inject_faults(struct world *world)
{
    /* Some runs make hardly any changes, because a change would hide a missed wake-up. */
    uint64_t change_rate = 2 + (chance(world, 3) ? 300 : below(world, 20));
    uint64_t read_rate = 1 + below(world, 10);
    uint64_t steps = 20 + below(world, STEPS_MAX);
    if (chance(world, 2))
        change_something(world); /* Some runs start with a fault. */
    for (int i = 0; i < world->pair_count; i++)
        pair_connect(world, i);
    for (uint64_t i = 0; i < steps; i++) {
        if (chance(world, change_rate)) {
            world->changes_due += 1 + (int)below(world, 3);
            loop_wake(world->rig.loop);
        }
        for (int k = 0; k < world->pair_count; k++)
            for (int way = 0; way < 2; way++)
                if (chance(world, 8))
                    world->pairs[k].reading[way] = chance(world, read_rate);
        step(world, chance(world, 2) ? 0 : NS_PER_MS / 10);
    }
}

static bool all_finished(const struct world *world)
{
    for (int i = 0; i < world->pair_count; i++)
        if (!world->pairs[i].streams[0].finished || !world->pairs[i].streams[1].finished)
            return false;
    return true;
}

static void describe(struct world *world)
{
    for (int i = 0; i < world->pair_count; i++)
        for (int way = 0; way < 2; way++) {
            const struct rig_stream *stream = &world->pairs[i].streams[way];
            print_error("  connection %d %s: sent %llu of %llu%s, received %llu%s\n", i,
                        way ? "down" : "up", (unsigned long long)stream->sent,
                        (unsigned long long)stream->total, stream->shut ? " and FIN" : "",
                        (unsigned long long)stream->received, stream->finished ? " and FIN" : "");
        }
}

/* Removes the faults in a random order. A short latency may remain. */
static void heal(struct world *world)
{
    int first = (int)below(world, 2);
    world->changes_due = 0;
    if (chance(world, 2))
        set_rate(world, false, 0);
    set_cut(world, first, false);
    if (chance(world, 2))
        step(world, 0);
    set_cut(world, !first, false);
    set_rate(world, false, 0);
    set_latency(world, false, 0);
    if (chance(world, 2))
        set_latency(world, true, NS_PER_MS);
    for (int i = 0; i < world->pair_count; i++)
        for (int way = 0; way < 2; way++) {
            struct rig_stream *stream = &world->pairs[i].streams[way];
            stream->write_max = 250000;
            stream->read_max = chance(world, 2) ? 30000 : 250000;
        }
}

static void expect_all_bytes(struct world *world)
{
    uint64_t deadline_ns = monotonic_now_ns() + BOUND_NS;
    while (!all_finished(world) || stream_plane_open(world->rig.plane) > 0) {
        if (monotonic_now_ns() > deadline_ns) {
            describe(world);
            fail_msg("data is still missing after the heal");
        }
        /* The readers often pause, so that their sockets fill up and only EPOLLOUT can wake the
         * flow. */
        for (int i = 0; i < world->pair_count; i++)
            for (int way = 0; way < 2; way++)
                world->pairs[i].reading[way] = chance(world, 2);
        step(world, NS_PER_MS / 20);
    }
    for (int way = 0; way < 2; way++) {
        const struct fault_link_counters *link =
            rig_link(&world->rig, link_from[way], link_to[way]);
        uint64_t total = way == 0 ? (uint64_t)world->pair_count : 0;
        for (int i = 0; i < world->pair_count; i++)
            total += world->pairs[i].streams[way].total;
        assert_int_equal(fault_counter_get(&link->bytes), total);
        assert_int_equal(fault_counter_get(&link->connections), way ? 0 : world->pair_count);
        assert_int_equal(fault_counter_get(&link->refused), 0);
        for (int cause = 0; cause < FAULT_CAUSES; cause++)
            assert_int_equal(fault_counter_get(&link->dropped[cause]), 0);
    }
    assert_int_equal(stream_plane_total(world->rig.plane), world->pair_count);
}

static void run_seed(uint64_t seed)
{
    struct world world;
    open_world(&world, seed);
    inject_faults(&world);
    heal(&world);
    expect_all_bytes(&world);
    for (int i = 0; i < world.pair_count; i++) {
        close(world.pairs[i].client);
        close(world.pairs[i].server);
    }
    rig_close(&world.rig);
    remove_sockets();
}

static void every_byte_arrives_after_a_heal(void **state)
{
    (void)state;
    seeds_run(run_seed);
}

static int make_directory(void **state)
{
    (void)state;
    snprintf(directory, sizeof(directory), "/tmp/sever-liveness-XXXXXX");
    return mkdtemp(directory) ? 0 : -1;
}

static int remove_directory(void **state)
{
    remove_sockets();
    rmdir(directory);
    return seeds_print_failure(state);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(
        every_byte_arrives_after_a_heal, make_directory, remove_directory)};
    seeds_read(argc, argv, SEEDS);
    return cmocka_run_group_tests_name("proxy/stream liveness", tests, NULL, NULL);
}
