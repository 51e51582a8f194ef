/* Measures how often the rules for silent links are wrong. Each seed draws the pace of a worker and
 * the time of a fault. The real audit then judges a run and its control run in virtual time. The
 * right verdict follows from the behaviour alone. FIRST_SEED selects other cases. */
#include "tests/lib/test.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/audit/audit.h"
#include "chaos/check/liveness/resumption.h"
#include "chaos/verdict/shortfalls.h"
#include "proxy/base/random.h"

constexpr int ALL_SEEDS = 500;
/* A seed gives the same result in every build, so the slow sanitizer runs only the first ones. */
#ifdef __SANITIZE_ADDRESS__
enum { SEEDS = ALL_SEEDS / 5 };
#else
enum { SEEDS = ALL_SEEDS };
#endif
enum { WORKER, SERVER, OTHER, TWIN, NODES, NEVER = 9999 };
enum request {
    NOTHING,
    POST_JOB = 0x11,
    POST_OTHER = 0x12,
    GET_HEALTH = 0x21,
    QUERY = 0x31,
    FAREWELL = 0x41
};
enum rhythm { REGULAR, RANDOM, BATCHES, RHYTHMS };

/* The worker sends POST_JOB to the server until the fault. */
static struct behaviour {
    const char *name;
    bool is_broken;
    unsigned backoff_s;  /* It returns to the server this long after the fault, unless this is 0. */
    enum request beside; /* It always sends this to the other server, at a pace of its own. */
    enum request instead; /* From the fault on, it sends this to the other server for each job. */
    bool fails_if_strict; /* It is healthy, but a strict audit refuses its fallback. */
    unsigned leftovers;   /* Its kernel retransmits this many requests after the heal. */
    bool has_peer;
    bool has_twin, twin_takes_over; /* A second worker uses the same server. */
    bool is_behind_twin; /* The twin sends it the jobs, and then fails over to the other server. */
    bool ends_later;     /* Without faults, its work would end during the audit. */
    bool finishes;       /* Its work ends near the time of the fault in any case. */
    unsigned wrong_percent; /* Sever is known to misjudge at most this share. */
} behaviours[] = {
    {"reconnects", .backoff_s = 1},
    {"has a circuit breaker", .backoff_s = 30},
    {"backs off for a minute", .backoff_s = 60},
    {"finishes its work", .finishes = true},
    {"finishes its work sooner", .finishes = true, .ends_later = true},
    {"is bypassed by its load balancer", .is_behind_twin = true, .wrong_percent = 2},
    {"moves to a replica", .instead = POST_JOB, .has_peer = true},
    {"moves to a new server", .instead = POST_JOB},
    {"moves to a new server with another protocol", .instead = QUERY, .fails_if_strict = true,
     .wrong_percent = 3},
    {"moves to a server that it has checked", .beside = GET_HEALTH, .instead = POST_JOB,
     .wrong_percent = 1},
    {"moves to another API that it has checked", .beside = GET_HEALTH, .instead = POST_OTHER,
     .fails_if_strict = true, .wrong_percent = 3},
    {"moves to a server that has shared the work", .beside = POST_JOB, .instead = POST_JOB,
     .wrong_percent = 2},
    {"leaves its work to a twin", .has_twin = true, .twin_takes_over = true, .wrong_percent = 2},
    {"reports errors until it reconnects", .backoff_s = 30, .instead = POST_OTHER},
    {"never reconnects", .is_broken = true, .wrong_percent = 3},
    {"never reconnects, but uses another API", .is_broken = true, .beside = POST_OTHER,
     .wrong_percent = 3},
    {"never reconnects beside a twin", .is_broken = true, .has_twin = true, .wrong_percent = 10},
    {"goes on without its cache", .is_broken = true, .beside = QUERY, .instead = QUERY,
     .wrong_percent = 3},
    {"goes on without a cache beside its database", .is_broken = true, .beside = QUERY,
     .instead = QUERY, .has_peer = true, .wrong_percent = 4},
    {"only reports errors", .is_broken = true, .instead = POST_OTHER, .wrong_percent = 3},
    {"only retransmits", .is_broken = true, .leftovers = 5},
};

struct world {
    const struct behaviour *behaviour;
    enum rhythm rhythm;
    double period_s, fault_s, healed_s, end_s, finish_s;
    bool has_fault;
    struct random_stream random;
    struct source {
        double next_s;
        unsigned count;
    } jobs, side;
    uint64_t now_ns, leftovers, farewells, totals[NODES][NODES];
    enum request latest[NODES][NODES][4];
    struct silence_link links[NODES * NODES];
    struct silence_network network;
    struct check_silent_links silent;
};

static double draw(struct world *world, double least, double most)
{
    return least + (most - least) * (double)random_below(random_next(&world->random), 1000) / 1000;
}

static uint64_t to_ns(double time_s)
{
    return NS_PER_S + (uint64_t)(time_s * 1e9);
}

static void exchange(struct world *world, size_t client, size_t server, enum request request)
{
    if (!request)
        return;
    world->latest[client][server][world->totals[client][server]++ % 4] = request;
    world->totals[server][client]++;
}

static void act(struct world *world, const struct source *source)
{
    const struct behaviour *does = world->behaviour;
    double now_s = source->next_s;
    bool is_hit = world->has_fault && now_s > world->fault_s;
    if (does->is_behind_twin && source == &world->side)
        exchange(world, TWIN, WORKER, GET_HEALTH);
    else if (does->is_behind_twin)
        exchange(world, TWIN, is_hit ? OTHER : WORKER, POST_OTHER);
    if (source == &world->side) {
        exchange(world, WORKER, OTHER, does->beside);
        if (does->has_twin && (!is_hit || now_s > world->healed_s))
            exchange(world, TWIN, SERVER, POST_JOB);
    } else if (is_hit && now_s < world->healed_s + (does->backoff_s ?: NEVER)) {
        exchange(world, WORKER, OTHER, does->instead);
        if (does->beside == QUERY &&
            now_s > world->end_s + 4 * world->period_s) /* Its pool closes a connection. */
            exchange(world, WORKER, OTHER, world->farewells++ ? NOTHING : FAREWELL);
        if (does->twin_takes_over && now_s > world->healed_s)
            exchange(world, TWIN, SERVER, POST_JOB);
    } else if (!does->finishes || now_s < world->finish_s) {
        exchange(world, WORKER, SERVER, POST_JOB);
    }
}

static node_set sample_traffic(void *context)
{
    struct world *world = context;
    for (;;) {
        struct source *next = world->jobs.next_s < world->side.next_s ? &world->jobs : &world->side;
        if (to_ns(next->next_s) > world->now_ns)
            break;
        act(world, next);
        next->next_s += world->period_s * draw(world, 0.95, 1.05) *
                        (world->rhythm == REGULAR  ? 1
                         : world->rhythm == RANDOM ? -log(draw(world, 0.001, 1))
                         : ++next->count % 10      ? 0.04
                                                   : 0.64);
    }
    double leftover_s =
        world->healed_s + (world->healed_s - world->fault_s) * (double)world->leftovers / 5;
    if (world->leftovers < world->behaviour->leftovers && world->now_ns > to_ns(leftover_s)) {
        world->leftovers++;
        exchange(world, WORKER, SERVER, POST_JOB);
    }
    for (size_t i = 0; i < (size_t)NODES * NODES; i++) {
        const enum request *latest = world->latest[i / NODES][i % NODES];
        silence_note(&world->links[i], world->now_ns, world->totals[i / NODES][i % NODES]);
        for (size_t k = 0; k < 4 && latest[k]; k++)
            silence_note_kind(&world->links[i], latest[k] >> 4, latest[k]);
    }
    return 0;
}

static uint64_t now_ns(void *context)
{
    return ((struct world *)context)->now_ns;
}

static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    assert_true(reason[0]);
    ((struct world *)context)->now_ns = until_ns;
    return 0;
}

static node_set find_exits(void *context, node_set *crashed)
{
    (void)context;
    return *crashed = 0;
}

static void find_peers(void *context, node_set *peers)
{
    for (size_t i = 0; i < NODES; i++)
        peers[i] = node_set_of(i);
    if (((struct world *)context)->behaviour->has_twin)
        peers[WORKER] = peers[TWIN] |= peers[WORKER];
    if (((struct world *)context)->behaviour->has_peer)
        peers[SERVER] = peers[OTHER] |= peers[SERVER];
}

/* Returns the state of the first expectation, if that is about traffic. */
static enum resumption_state run(const struct experiment *experiment, struct world world,
                                 struct check_audit *found)
{
    static const struct audit_operations operations = {.now_ns = now_ns,
                                                       .wait = wait_until,
                                                       .find_exits = find_exits,
                                                       .sample_traffic = sample_traffic,
                                                       .find_peers = find_peers};
    const double times[] = {0, world.has_fault ? world.fault_s : world.end_s, world.healed_s,
                            world.end_s};
    struct check_period periods[3];
    struct history history = {0};
    for (size_t i = 0; i < 3; i++) {
        periods[i] =
            (struct check_period){to_ns(times[i]), to_ns(times[i + 1]), node_set_all(NODES),
                                  .faulty = i == 1, .only_nodes = i != 1};
        memset(periods[i].membership, CHECK_MEMBER, NODES);
    }
    world.random.key += world.has_fault;
    world.jobs.next_s = draw(&world, 0, world.period_s);
    world.side.next_s = draw(&world, 0, world.period_s);
    for (world.now_ns = to_ns(0); world.now_ns < to_ns(world.end_s); sample_traffic(&world))
        world.now_ns += SILENCE_SAMPLE_NS;
    world.network = (struct silence_network){world.links, NODES, .end_ns = world.now_ns};
    const struct audit_setup setup = {.experiment = experiment,
                                      .operations = &operations,
                                      .context = &world,
                                      .periods = periods,
                                      .period_count = world.has_fault ? 3 : 1,
                                      .history = &history,
                                      .traffic = &world.network,
                                      .silent = &world.silent};
    assert_int_equal(audit_run(&setup, found, &(struct error){0}), 0);
    assert_int_equal(found->service, CHECK_SERVICE_RESUMED);
    const struct check_timeline timeline = {
        .audit = found,
        .periods = periods,
        .count = setup.period_count,
        .nodes = (const char (*)[RULESET_NAME_MAX])experiment->cluster.nodes,
        .node_count = NODES};
    enum resumption_state state = resumption_find(experiment->expectations, &timeline).state;
    for (size_t i = 0; i < (size_t)NODES * NODES; i++)
        free(world.links[i].samples);
    return state;
}

static bool is_blamed(const struct experiment *experiment, struct world world)
{
    static struct check_audit found;
    run(experiment, world, &found);
    if (!found.silences.count)
        return false;
    struct result_expectation item = {
        .shortfalls =
            shortfalls_encode(experiment, &(struct check_result){.shortfalls = found.silences})};
    world.has_fault = false;
    shortfalls_add_silent_links(experiment, &item, &world.silent);
    run(experiment, world, &found);
    json_t *nodes = json_object(), *baseline = json_pack("{s:o}", "nodes", nodes);
    for (size_t i = 0; i < NODES; i++)
        json_object_set_new(nodes, experiment->cluster.nodes[i],
                            shortfalls_encode_links(experiment, &found.baseline, i));
    shortfalls_decide(&item, baseline);
    json_decref(baseline);
    json_decref(item.shortfalls);
    text_free(&item.summary);
    return item.verdict != CHECK_PASS;
}

/* A worker counts as steadily busy after three periods, or after eight if they are random. */
static struct world draw_world(const struct behaviour *behaviour, uint64_t index)
{
    static const double periods_s[] = {0.05, 0.2, 0.5, 1, 2, 5, 10};
    uint64_t seed = index + strtoull(getenv("FIRST_SEED") ?: "0", NULL, 10);
    struct world world = {behaviour, seed % RHYTHMS, periods_s[seed % 7], .has_fault = true,
                          .random.key = 2 * seed};
    world.fault_s = draw(&world, 1, 5) + world.period_s * (world.rhythm == RANDOM ? 8 : 3);
    world.healed_s = world.fault_s + draw(&world, 0.2, 5);
    world.finish_s = world.fault_s + draw(&world, -1, 0.2);
    world.end_s = world.healed_s + draw(&world, 1, 15);
    if (behaviour->ends_later)
        world.finish_s = world.end_s + draw(&world, 0, 30);
    return world;
}

static void parse(const char *keys, struct experiment *experiment)
{
    struct text text = {0};
    struct error error = {0};
    text_append(&text,
                "name: t\nduration: 10s\nworkload: {}\n"
                "cluster: {network: lab, nodes: 4, command: [a], ports: {client: 80}}\n%s",
                keys);
    if (experiment_parse(text.data, text.length, "t.yaml", experiment, &error) < 0)
        fail_msg("%s", error.message);
    text_free(&text);
}

static void report(const char *rule, const unsigned wrong[RHYTHMS], unsigned most_percent)
{
    print_message("%s, of %d: %3u regular, %3u random and %3u in batches\n", rule, SEEDS,
                  wrong[REGULAR], wrong[RANDOM], wrong[BATCHES]);
    if (SEEDS == ALL_SEEDS && !getenv("FIRST_SEED")) /* The limits are those of the usual seeds. */
        assert_compare(100 * (wrong[REGULAR] + wrong[RANDOM] + wrong[BATCHES]), <=,
                       most_percent * SEEDS);
}

static void check_that_the_default_only_warns(const struct behaviour *behaviour)
{
    static struct check_audit found;
    struct experiment experiment;
    parse("expect: [serves again]", &experiment);
    for (uint64_t i = 0; i < SEEDS / 5; i++) {
        struct world world = draw_world(behaviour, i);
        world.end_s += 8 + 8 * world.period_s;
        run(&experiment, world, &found);
        assert_int_equal(found.silences.count, 0);
        assert_int_equal(found.ended_ns, found.began_ns);
        if (world.rhythm == REGULAR && behaviour->is_broken)
            assert_non_null(strstr(found.silence_warning, "'traffic resumes from n1 to n2 within"));
        if (world.rhythm == REGULAR && behaviour->backoff_s == 1)
            assert_string_equal(found.silence_warning, "");
    }
    experiment_free(&experiment);
}

/* Whatever else the worker sends, only its return to the server counts. */
static void measure_expectation(const struct behaviour *behaviour)
{
    static struct check_audit found;
    unsigned wrong[RHYTHMS] = {0}, unknown[RHYTHMS] = {0};
    struct experiment experiment;
    parse("audit: {within: 1s}\nexpect: [traffic resumes from n1 to n2 within 1s, serves again]",
          &experiment);
    for (uint64_t i = 0; i < SEEDS; i++) {
        struct world world = draw_world(behaviour, i);
        bool is_late = behaviour->backoff_s >= 30 && i % 2;
        double within_s = is_late ? 10 : behaviour->backoff_s + 2 + 10 * world.period_s;
        experiment.expectations->within_ns = (uint64_t)(within_s * 1e9);
        enum resumption_state right =
            behaviour->backoff_s && !is_late ? RESUMPTION_IN_TIME : RESUMPTION_MISSED;
        enum resumption_state state = run(&experiment, world, &found);
        if (state == RESUMPTION_IDLE)
            unknown[world.rhythm]++;
        else if (state != right)
            wrong[world.rhythm]++;
    }
    experiment_free(&experiment);
    report("traffic resumes is unknown", unknown, behaviour->finishes ? 8 : 1);
    report("traffic resumes is wrong", wrong, behaviour->leftovers ? 2 : 0);
}

static void measure_strict_audit(const struct behaviour *behaviour)
{
    unsigned wrong[RHYTHMS] = {0};
    struct experiment experiment;
    parse("expect: [serves again]\naudit: {strict: true}", &experiment);
    for (uint64_t i = 0; i < SEEDS; i++) {
        struct world world = draw_world(behaviour, i);
        experiment.audit.states_limit = i % 2 && !behaviour->ends_later;
        experiment.audit.within_ns = (behaviour->backoff_s + 5) * NS_PER_S;
        wrong[world.rhythm] +=
            is_blamed(&experiment, world) != (behaviour->is_broken || behaviour->fails_if_strict);
    }
    experiment_free(&experiment);
    report("the strict audit is wrong", wrong, behaviour->wrong_percent);
}

static void measure(void **state)
{
    const struct behaviour *behaviour = *state;
    check_that_the_default_only_warns(behaviour);
    measure_expectation(behaviour);
    if (!behaviour->leftovers) /* A strict audit takes late retransmissions for new work. */
        measure_strict_audit(behaviour);
}

int main(void)
{
    struct CMUnitTest tests[sizeof(behaviours) / sizeof(*behaviours)];
    for (size_t i = 0; i < sizeof(tests) / sizeof(*tests); i++)
        tests[i] =
            (struct CMUnitTest){behaviours[i].name, measure, .initial_state = &behaviours[i]};
    return cmocka_run_group_tests_name("run/silent_links", tests, NULL, NULL);
}
