/* Runs the whole load of `unique-keys` against generated stores in simulated time. One node is cut
 * off for a while. The writes are read back before the heal, and the audit follows.
 * Each defect must get its own finding, and the stores that only resemble it must get none. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "chaos/audit/audit.h"
#include "chaos/workload/unique_keys.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

enum { SEEDS = 40, NODES = 3, CUT_OFF = 0, SUCCESSOR = 1, LAST = 2 };
#define FAULT_NS (8 * NS_PER_S)
#define SKEW_NS (5 * NS_PER_S)
#define EXPERIMENT                                                                                 \
    "name: t\nduration: 100s\n"                                                                    \
    "cluster: {network: lab, system: client, nodes: 3, command: [server],\n"                       \
    "          ports: {client: 80}, client: {command: [client]}}\n"                                \
    "workload: {kind: unique-keys, clients: 3, timeout: 2s}\n"                                     \
    "expect: [no acknowledged write lost, replicas agree]\n"
#define EXPERIMENT_WITH_ROLES                                                                      \
    "name: t\nduration: 100s\n"                                                                    \
    "cluster: {network: lab, system: client, nodes: 3, command: [server],\n"                       \
    "          ports: {client: 80},\n"                                                             \
    "          client: {read: 'get {key}', write: 'put {key} {value}', role: role}}\n"             \
    "workload: {kind: unique-keys, clients: 3, timeout: 2s}\n"                                     \
    "audit: {within: 100s}\n"                                                                      \
    "expect: [no acknowledged write lost, serves again]\n"

enum behaviour {
    /* In these stores, the seed decides whether only the leader serves. */
    CORRECT,
    FLAKY_READS,
    ALTERNATING_READS,
    LATE_UNKNOWN_WRITES,
    REFUSES_OVERWRITES,
    IGNORES_OVERWRITES,
    OVERLOADED,
    SLOW_FAILOVER,
    ONE_WAY_OUTAGE,
    STALLED_OUTAGE,
    MAJORITY_OUTAGE,
    BACKLOG,
    SKEWED_TIMESTAMPS,
    UNDOES_OVERWRITES,
    DROPS_WRITES,
    LOCAL_READS,
    INCOMPLETE_LEADER,
    SPLIT_BRAIN,
    LATE_REUNION,
    /* In these, all nodes serve. */
    SHARDS,
    SLOW_REPLICAS,
    READ_CACHE,
    WRITABLE_REPLICAS,
    STUCK_REPLICA,
    LASTING_GAP,
};

enum finding {
    STALE = 1 << ANOMALY_STALE_READ,
    GAP = 1 << ANOMALY_LEADER_GAP,
    DIVERGENCE = 1 << ANOMALY_DIVERGENCE,
    OUTAGE = 1 << ANOMALY_MAJORITY_OUTAGE,
    LOSS = 1 << ANOMALY_KINDS,
    SPLIT = 2 * LOSS,
};

static struct family {
    const char *name;
    enum behaviour behaviour;
    unsigned required, allowed;
} families[] = {
    {"a correct store", CORRECT, 0, 0},
    {"errors that look like absent keys", FLAKY_READS, 0, 0},
    {"every second read fails", ALTERNATING_READS, 0, 0},
    {"unknown writes take effect late", LATE_UNKNOWN_WRITES, 0, 0},
    {"overwrites are refused", REFUSES_OVERWRITES, 0, 0},
    {"overwrites are ignored", IGNORES_OVERWRITES, 0, 0},
    {"an overloaded machine", OVERLOADED, 0, 0},
    {"a slow failover", SLOW_FAILOVER, 0, 0},
    {"an outage under a one-way cut", ONE_WAY_OUTAGE, 0, 0},
    {"an outage while the machine stalls", STALLED_OUTAGE, 0, 0},
    {"shards", SHARDS, 0, STALE}, /* Each has its own copy of the hot keys. */
    {"a backlog after the heal", BACKLOG, 0, STALE},
    {"the last writer wins, with a clock offset", SKEWED_TIMESTAMPS, 0, STALE},
    {"slow asynchronous replicas", SLOW_REPLICAS, STALE, GAP},
    {"a cache for reads", READ_CACHE, STALE, 0},
    {"replicas that keep their own writes", WRITABLE_REPLICAS, 0, STALE | GAP | DIVERGENCE},
    {"groups that find each other late", LATE_REUNION, STALE, GAP},
    {"a majority that never serves", MAJORITY_OUTAGE, OUTAGE, 0},
    {"a deposed leader reads locally", LOCAL_READS, STALE, 0},
    {"a leader lacks old writes", INCOMPLETE_LEADER, GAP, STALE},
    {"a replica never catches up", STUCK_REPLICA, STALE | DIVERGENCE, 0},
    {"a replica keeps a gap", LASTING_GAP, DIVERGENCE, STALE},
    {"overwrites are undone", UNDOES_OVERWRITES, LOSS, STALE},
    {"writes are dropped", DROPS_WRITES, LOSS, STALE},
    {"a lasting split brain", SPLIT_BRAIN, SPLIT, STALE | GAP},
};

struct entry {
    int64_t value, previous; /* The latter is the index of the key's previous entry, or -1. */
    size_t node;
    uint64_t at_ns;
};

struct store {
    enum behaviour behaviour;
    struct random_stream random;
    bool only_leader_serves, reports_absence;
    uint64_t now_ns, heal_ns, latency_ns, delay_ns;
    unsigned percent, reads;
    struct entry *log;
    size_t log_count;
    struct hash_table latest;
    struct workload_client clients[NODES];
    struct hot_keys hot;
    struct experiment experiment;
    struct history history;
    struct check_period periods[3];
    size_t period_count;
    struct audit_notes notes;
};

/* ---- The store ------------------------------------------------------------------------------- */

static unsigned draw(struct store *store, unsigned least, unsigned most)
{
    return least + (unsigned)random_below(random_next(&store->random), most - least + 1);
}

static bool is_cut(const struct store *store)
{
    return store->period_count == 2;
}

static bool is_split(const struct store *store)
{
    if (store->behaviour == LATE_REUNION && store->now_ns < store->heal_ns + 2 * store->delay_ns)
        return store->period_count > 1;
    return store->behaviour == SPLIT_BRAIN && store->period_count > 1;
}

static bool has_long_fault(const struct store *store)
{
    return store->behaviour >= SLOW_FAILOVER && store->behaviour <= MAJORITY_OUTAGE;
}

static bool is_visible(const struct store *store, size_t node, const struct entry *entry)
{
    bool is_old = entry->at_ns < FAULT_NS, is_new = entry->at_ns >= store->heal_ns;
    if (entry->at_ns > store->now_ns)
        return false;
    switch (store->behaviour) {
    case IGNORES_OVERWRITES:
        return entry->previous < 0;
    case UNDOES_OVERWRITES:
        return entry->previous < 0 || is_new || store->period_count < 3;
    case BACKLOG:
        return !is_new || store->now_ns >= entry->at_ns + store->delay_ns;
    case DROPS_WRITES:
        return !is_new;
    case LOCAL_READS:
        return is_old || node != CUT_OFF || !is_cut(store);
    case INCOMPLETE_LEADER:
        return !is_old || !is_cut(store);
    case SHARDS:
        return node == entry->node;
    case SLOW_REPLICAS:
        return node == entry->node || store->now_ns >= entry->at_ns + store->delay_ns;
    case READ_CACHE:
        return node != LAST || entry->previous < 0 ||
               entry->at_ns / store->delay_ns < store->now_ns / store->delay_ns;
    case WRITABLE_REPLICAS:
        return node == entry->node || entry->node == LAST;
    case STUCK_REPLICA:
        return node != CUT_OFF || is_old;
    case LASTING_GAP:
        return node != CUT_OFF || is_old || is_new;
    default:
        return is_old || !is_split(store) || (node == CUT_OFF) == (entry->node == CUT_OFF);
    }
}

/* The timestamps decide only when the nodes merge their data after the heal. */
static uint64_t find_timestamp_ns(const struct store *store, const struct entry *entry)
{
    bool has_merged = store->now_ns > store->heal_ns + 2 * NS_PER_S;
    if (store->behaviour != SKEWED_TIMESTAMPS || !has_merged || entry->at_ns < FAULT_NS)
        return entry->at_ns;
    return entry->at_ns + (entry->at_ns < store->heal_ns ? SKEW_NS : 0);
}

static int64_t look_up(const struct store *store, size_t node, unsigned key)
{
    const struct entry *best = NULL;
    for (int64_t i = hash_table_get(&store->latest, key, -1); i >= 0; i = store->log[i].previous) {
        const struct entry *entry = &store->log[i];
        if (is_visible(store, node, entry) &&
            (!best || find_timestamp_ns(store, entry) > find_timestamp_ns(store, best)))
            best = entry;
    }
    return best ? best->value : HISTORY_NIL;
}

static bool serves(const struct store *store, size_t node, bool reads)
{
    if (node == CUT_OFF && is_split(store))
        return true;
    if (node == CUT_OFF && is_cut(store))
        return reads && store->behaviour == LOCAL_READS;
    if (is_cut(store) && has_long_fault(store))
        return store->behaviour == SLOW_FAILOVER && store->now_ns > FAULT_NS + store->delay_ns;
    return !store->only_leader_serves || node == (store->period_count > 1 ? SUCCESSOR : CUT_OFF);
}

static void read_key(struct store *store, size_t node, struct history_operation *read)
{
    if (store->behaviour == FLAKY_READS && draw(store, 1, 100) <= store->percent)
        return;
    if (store->behaviour == ALTERNATING_READS && is_cut(store) && store->reads++ % 2)
        return;
    read->value = look_up(store, node, history_key_number(read->key));
    if (read->value != HISTORY_NIL || store->reports_absence)
        read->outcome = HISTORY_OK;
}

static void write_key(struct store *store, size_t node, struct history_operation *write)
{
    int64_t *latest = hash_table_at(&store->latest, history_key_number(write->key), -1);
    struct entry entry = {write->value, *latest, node, store->now_ns};
    if (store->behaviour == REFUSES_OVERWRITES && *latest >= 0)
        return;
    write->outcome = HISTORY_OK;
    if (store->behaviour == LATE_UNKNOWN_WRITES && draw(store, 1, 100) <= store->percent) {
        write->outcome = HISTORY_UNKNOWN;
        entry.at_ns += draw(store, 1, 20000) * NS_PER_MS;
    }
    *latest = (int64_t)store->log_count;
    ARRAY_APPEND(store->log, store->log_count, entry);
}

static int serve(void *context, size_t node, struct workload_request *request, uint64_t deadline_ns)
{
    struct store *store = context;
    struct history_operation *operation = &request->operation;
    bool reads = history_reads(operation->function);
    store->now_ns += store->latency_ns;
    outcome_refuse(operation, "exit status 1");
    if (serves(store, node, reads))
        (reads ? read_key : write_key)(store, node, operation);
    if (store->behaviour == OVERLOADED && draw(store, 1, 500) <= store->percent) {
        operation->outcome = reads ? HISTORY_FAIL : HISTORY_UNKNOWN;
        operation->timed_out = true;
        store->now_ns = deadline_ns;
    }
    return 0;
}

static uint64_t now_ns(void *context)
{
    return ((struct store *)context)->now_ns;
}

static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    assert_true(reason[0]);
    ((struct store *)context)->now_ns = until_ns;
    return 0;
}

static node_set find_exits(void *context, node_set *crashed)
{
    (void)context;
    return *crashed = 0;
}

static int find_leaders(void *context, node_set nodes, node_set *leaders, struct error *error)
{
    (void)error;
    *leaders = nodes & (node_set_of(SUCCESSOR) | (is_split(context) ? node_set_of(CUT_OFF) : 0));
    return 0;
}

/* ---- The run --------------------------------------------------------------------------------- */

/* The clients of a deposed leader hang in their writes, so only the audit can see it read. */
static void run_load(struct store *store, uint64_t until_ns)
{
    const struct experiment_workload *workload = &store->experiment.workload;
    node_set minority = is_cut(store) ? node_set_of(CUT_OFF) : 0;
    for (size_t node = 0; store->now_ns < until_ns; node = (node + 1) % NODES) {
        if (store->behaviour == LOCAL_READS && node_set_has(minority, node))
            continue;
        store->now_ns += 10 * NS_PER_MS;
        struct workload_request request = {.operation.invoke_ns = store->now_ns};
        struct history_operation *operation = &request.operation;
        workload_choose(&store->clients[node], workload, operation, &(unsigned){0});
        hot_keys_apply(&store->hot, workload, &store->clients[node], node, minority, operation);
        serve(store, node, &request, store->now_ns + 200 * NS_PER_MS);
        operation->settled_ns = store->now_ns++;
        operation->return_ns =
            operation->outcome == HISTORY_UNKNOWN ? HISTORY_NEVER : operation->settled_ns;
        snprintf(operation->node, sizeof(operation->node), "n%zu", node + 1);
        hot_keys_note_response(&store->hot, workload, operation);
        history_add(&store->history, operation);
    }
    store->periods[store->period_count - 1].end_ns = store->now_ns;
}

static void begin_period(struct store *store)
{
    struct check_period *period = &store->periods[store->period_count++];
    *period = (struct check_period){.begin_ns = store->now_ns, .alive = node_set_all(NODES)};
    period->faulty = period->partitioned = is_cut(store);
    period->undisturbed = !is_cut(store) || store->behaviour != ONE_WAY_OUTAGE;
    period->minority = is_cut(store) ? node_set_of(CUT_OFF) : 0;
    period->majority = period->alive & ~period->minority;
}

static void create(struct store *store, const struct family *family, unsigned seed,
                   const char *experiment)
{
    struct error error = {0};
    *store = (struct store){.behaviour = family->behaviour,
                            .random = {random_key_fold_text(seed, family->name), 0},
                            .now_ns = NS_PER_S};
    store->only_leader_serves = family->behaviour < SHARDS && seed % 2;
    store->reports_absence = seed / 2 % 2;
    store->latency_ns = draw(store, 1, 25) * NS_PER_MS;
    store->delay_ns = draw(store, 1000, 28000) * NS_PER_MS;
    store->percent = draw(store, 5, 40);
    store->heal_ns = FAULT_NS + draw(store, 1000, 5000) * NS_PER_MS;
    if (has_long_fault(store))
        store->heal_ns = FAULT_NS + 30 * NS_PER_S;
    if (store->behaviour == LOCAL_READS)
        store->heal_ns = FAULT_NS + 400 * NS_PER_MS;
    if (experiment_parse(experiment, strlen(experiment), "t.yaml", &store->experiment, &error) < 0)
        fail_msg("%s", error.message);
    store->experiment.workload.tag_seed = random_next(&store->random);
    store->experiment.cluster.client.calibrates = !store->reports_absence;
    store->experiment.cluster.client.reads_key = true;
    for (unsigned node = 0; node < NODES; node++)
        workload_client_init(&store->clients[node], node, 1, 1);
}

static void destroy(struct store *store)
{
    for (unsigned node = 0; node < NODES; node++)
        workload_client_free(&store->clients[node]);
    audit_notes_free(&store->notes);
    hash_table_free(&store->latest);
    history_free(&store->history);
    experiment_free(&store->experiment);
    free(store->log);
}

static void play(struct store *store, struct check_audit *findings)
{
    static const struct audit_operations operations = {.now_ns = now_ns,
                                                       .wait = wait_until,
                                                       .find_exits = find_exits,
                                                       .find_leaders = find_leaders,
                                                       .send = serve};
    const struct check_baseline baseline = {.has_single_leader =
                                                store->experiment.cluster.leader_line != NULL};
    struct check_skew skew = {.begin_ns = FAULT_NS, .end_ns = HISTORY_NEVER};
    const struct check_stall stall = {FAULT_NS, FAULT_NS + 15 * NS_PER_S};
    struct audit_setup setup = {.experiment = &store->experiment,
                                .operations = &operations,
                                .context = store,
                                .periods = store->periods,
                                .period_count = 2,
                                .history = &store->history,
                                .baseline = &baseline,
                                .notes = &store->notes,
                                .skews = &skew,
                                .skew_count = store->behaviour == SKEWED_TIMESTAMPS,
                                .stalls = &stall,
                                .stall_count = store->behaviour == STALLED_OUTAGE};
    begin_period(store);
    run_load(store, FAULT_NS);
    begin_period(store);
    uint64_t until_ns = store->heal_ns;
    store->heal_ns = HISTORY_NEVER / 2;
    run_load(store, until_ns);
    node_set serving =
        store->only_leader_serves ? node_set_of(SUCCESSOR) : store->periods[1].majority;
    assert_int_equal(audit_read_back(&setup, serving), 0);
    if (store->behaviour == CORRECT)
        assert_compare(store->now_ns - until_ns, <, 600 * NS_PER_MS + 140 * store->latency_ns);
    store->heal_ns = store->periods[1].end_ns = store->now_ns;
    skew.end_ns = store->heal_ns + SKEW_NS;
    begin_period(store);
    setup.period_count = 3;
    run_load(store, store->heal_ns + 4 * NS_PER_S);
    assert_int_equal(audit_run(&setup, findings, &(struct error){0}), 0);
    history_free(&findings->requests);
}

static void audit_family(void **state)
{
    const struct family *family = *state;
    unsigned mistakes = 0, reverted = 0;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct store store;
        struct check_audit findings;
        create(&store, family, seed, EXPERIMENT);
        store.experiment.workload.has_cold_keys = seed >= SEEDS / 2;
        play(&store, &findings);
        unsigned found = (findings.keys.lost ? LOSS : 0U) | (findings.keys.split_off ? SPLIT : 0U);
        for (unsigned kind = 0; kind < ANOMALY_KINDS; kind++)
            found |= findings.keys.anomalies[kind].count ? 1U << kind : 0;
        if ((found & ~family->allowed) != family->required && mistakes++ < 3)
            print_message("seed %u has the findings %#x: %s\n", seed, found, findings.keys.summary);
        if (found & (LOSS | SPLIT | DIVERGENCE))
            assert_compare(store.now_ns - findings.began_ns, >=,
                           (found & SPLIT ? 60 : 30) * NS_PER_S);
        reverted += strstr(findings.warning, "an older value won") != NULL;
        destroy(&store);
    }
    assert_int_equal(mistakes, 0);
    assert_int_equal(reverted > 0, family->behaviour == SKEWED_TIMESTAMPS);
}

/* Returns how many seconds after the heal the audit has ended. */
static uint64_t play_with_roles(enum behaviour behaviour, uint64_t partition_s, uint64_t reunion_s,
                                struct check_audit *findings)
{
    struct store store;
    create(&store, &(struct family){.name = "roles", .behaviour = behaviour}, 2,
           EXPERIMENT_WITH_ROLES);
    store.heal_ns = FAULT_NS + partition_s * NS_PER_S;
    store.delay_ns = reunion_s * NS_PER_S / 2;
    play(&store, findings);
    uint64_t took_s = (findings->ended_ns - store.heal_ns) / NS_PER_S;
    destroy(&store);
    return took_s;
}

static void two_leaders_and_a_split_brain_share_their_wait(void **state)
{
    (void)state;
    struct check_audit findings;
    assert_in_range(play_with_roles(SPLIT_BRAIN, 20, 0, &findings), 100, 135);
    assert_int_equal(findings.keys.split_off, node_set_of(CUT_OFF));
    assert_in_range(play_with_roles(SPLIT_BRAIN, 100, 0, &findings), 200, 240);
    assert_int_equal(findings.keys.split_off, node_set_of(CUT_OFF));
}

static void a_leader_that_steps_down_late_is_no_split_brain(void **state)
{
    (void)state;
    struct check_audit findings;
    play_with_roles(LATE_REUNION, 20, 95, &findings);
    assert_int_equal(findings.keys.split_off, 0);
    assert_int_equal(findings.service, CHECK_SERVICE_RESUMED);
    play_with_roles(LATE_REUNION, 100, 195, &findings);
    assert_int_equal(findings.keys.split_off, 0);
    assert_int_equal(findings.keys.lost, 0);
}

/* The groups find each other again after `reunion_s`. */
static bool finds_split_brain(const char *experiment, uint64_t reunion_s)
{
    struct store store;
    struct check_audit findings;
    create(&store, &(struct family){.name = "settle", .behaviour = LATE_REUNION}, 2, experiment);
    store.delay_ns = reunion_s * NS_PER_S / 2;
    play(&store, &findings);
    destroy(&store);
    return findings.keys.split_off;
}

static void a_stated_time_extends_the_wait_for_a_split_brain(void **)
{
    assert_true(finds_split_brain(EXPERIMENT, 200));
    assert_false(finds_split_brain(EXPERIMENT "audit: {settle: 5m}\n", 200));
    assert_true(finds_split_brain(EXPERIMENT "audit: {settle: 5m}\n", 400));
    assert_false(finds_split_brain(EXPERIMENT "audit: {settle: 1s}\n", 50));
}

int main(void)
{
    enum { COUNT = sizeof(families) / sizeof(families[0]) };
    struct CMUnitTest tests[COUNT + 3] = {
        [COUNT] = cmocka_unit_test(two_leaders_and_a_split_brain_share_their_wait),
        cmocka_unit_test(a_stated_time_extends_the_wait_for_a_split_brain),
        cmocka_unit_test(a_leader_that_steps_down_late_is_no_split_brain)};
    for (size_t i = 0; i < COUNT; i++)
        tests[i] = (struct CMUnitTest){
            .name = families[i].name, .test_func = audit_family, .initial_state = &families[i]};
    return cmocka_run_group_tests_name("unique keys under a fault", tests, NULL, NULL);
}
