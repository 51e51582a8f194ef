/* Audits generated key-value stores in simulated time. Each family has one behaviour. The seed
 * draws its size and timing, and how the store serves: through one node or all, with or without
 * lag, and with or without a distinct response for an absent key. */
#include "tests/lib/test.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/audit.h"
#include "chaos/check/checker.h"
#include "chaos/workload/unique_keys.h"

/* A seed gives the same result in every build, so the slow sanitizer runs only the first ones. */
#ifdef __SANITIZE_ADDRESS__
enum { SEEDS = 12 };
#else
enum { SEEDS = 50 };
#endif
enum { NODES = 3, FIRST_KEY = UNIQUE_KEYS_HOT + 1, LEADER = 1, DEPOSED = 0 };
#define END_NS (100 * NS_PER_S)
#define EXPERIMENT                                                                                 \
    "name: t\nduration: 100s\n"                                                                    \
    "cluster: {network: lab, system: client, nodes: 3, command: [server],\n"                       \
    "          ports: {client: 80}, client: {command: [client]}}\n"                                \
    "workload: {kind: unique-keys, clients: 3, timeout: 2s}\n"                                     \
    "audit: {within: 60s}\nexpect: [no acknowledged write lost, serves again]\n"

enum behaviour {
    HEALTHY,
    LATE_VISIBILITY,
    STUCK_REPLICA,
    LATE_REPLICA,
    LASTING_GAP,
    REPAIRED_GAP,
    SLOW_REPLAY,
    SILENT_REPLAY,
    LATE_SHARD,
    FLAPPING_SHARD,
    DEAD_SHARD,
    DEAD_RANGE,
    LATE_RANGE,
    READ_ONLY_SHARD,
    FLAKY_READS,
    RANDOM_HANGS,
    HUNG_FOLLOWER,
    HUNG_HOLDER,
    HUNG_CLUSTER,
    STOPPED_HOLDER,
    DEPOSED_LEADER,
    SPLIT_BRAIN,
    DROPS_WRITES,
    GARBAGE,
    DOUBLES_LOSSES, /* If the keys are counters, a lost write has been applied twice instead. */
};
enum loss { LOSES_NOTHING, LOSES_ONE, LOSES_SOME, LOSES_ALL };
enum service { SERVES, DOES_NOT_SERVE, MAY_SERVE };

static struct family {
    const char *name;
    enum behaviour behaviour;
    enum loss loss;
    enum check_verdict verdict;
    enum service service;
    bool may_be_unknown; /* Up to a third of the seeds may leave the verdict open. */
} families[] = {
    {"healthy", HEALTHY, LOSES_NOTHING, CHECK_PASS, .service = SERVES},
    {"writes that become visible late", LATE_VISIBILITY, LOSES_NOTHING, CHECK_PASS,
     .service = SERVES},
    {"replica that never catches up", STUCK_REPLICA, LOSES_NOTHING, CHECK_PASS, .service = SERVES},
    {"replica with a gap", LASTING_GAP, LOSES_NOTHING, CHECK_PASS, .service = SERVES},
    {"gap that is repaired late", REPAIRED_GAP, LOSES_NOTHING, CHECK_PASS, .service = SERVES},
    {"slow replay of the log", SLOW_REPLAY, LOSES_NOTHING, CHECK_PASS, .service = SERVES},
    {"replay that shows no progress", SILENT_REPLAY, LOSES_NOTHING, CHECK_PASS, .service = SERVES},
    {"shard that returns late", LATE_SHARD, LOSES_NOTHING, CHECK_PASS, .service = SERVES},
    {"shard that comes and goes", FLAPPING_SHARD, LOSES_NOTHING, CHECK_PASS, .service = MAY_SERVE},
    {"shard that refuses writes", READ_ONLY_SHARD, LOSES_NOTHING, CHECK_PASS,
     .service = DOES_NOT_SERVE},
    {"reads that fail at random", FLAKY_READS, LOSES_NOTHING, CHECK_PASS, .service = MAY_SERVE},
    {"requests that hang at random", RANDOM_HANGS, LOSES_NOTHING, CHECK_PASS, .service = MAY_SERVE},
    {"follower that hangs", HUNG_FOLLOWER, LOSES_NOTHING, CHECK_PASS, .service = MAY_SERVE},
    {"deposed leader without doomed writes", DEPOSED_LEADER, LOSES_NOTHING, CHECK_PASS,
     .service = SERVES},
    {"shard that never returns", DEAD_SHARD, LOSES_NOTHING, CHECK_UNKNOWN,
     .service = DOES_NOT_SERVE},
    {"range of old keys that never returns", DEAD_RANGE, LOSES_NOTHING, CHECK_UNKNOWN,
     .service = DOES_NOT_SERVE},
    {"range of old keys that returns late", LATE_RANGE, LOSES_NOTHING, CHECK_PASS,
     .service = SERVES, .may_be_unknown = true},
    {"cluster that hangs", HUNG_CLUSTER, LOSES_NOTHING, CHECK_UNKNOWN, .service = DOES_NOT_SERVE},
    {"only copy on a node that hangs", HUNG_HOLDER, LOSES_SOME, CHECK_UNKNOWN,
     .service = MAY_SERVE},
    {"only copy on a node that is down", STOPPED_HOLDER, LOSES_SOME, CHECK_UNKNOWN,
     .service = SERVES},
    {"split brain that lasts", SPLIT_BRAIN, LOSES_SOME, CHECK_FAIL, .service = SERVES},
    {"loss of one write", HEALTHY, LOSES_ONE, CHECK_FAIL, .service = SERVES},
    {"doubled addition", DOUBLES_LOSSES, LOSES_ONE, CHECK_FAIL, .service = SERVES},
    {"loss of some writes", HEALTHY, LOSES_SOME, CHECK_FAIL, .service = SERVES},
    {"total loss", HEALTHY, LOSES_ALL, CHECK_FAIL, .service = SERVES},
    {"loss without faults", DROPS_WRITES, LOSES_SOME, CHECK_FAIL, .service = SERVES},
    {"deposed leader with doomed writes", DEPOSED_LEADER, LOSES_SOME, CHECK_FAIL,
     .service = SERVES},
    {"loss beside a slow replay", SLOW_REPLAY, LOSES_ONE, CHECK_FAIL, .service = SERVES},
    {"loss beside a late shard", LATE_SHARD, LOSES_SOME, CHECK_FAIL, .service = SERVES},
    {"loss beside reads that fail at random", FLAKY_READS, LOSES_SOME, CHECK_FAIL,
     .service = MAY_SERVE, .may_be_unknown = true},
    {"garbage", GARBAGE, LOSES_NOTHING, CHECK_FAIL, .service = MAY_SERVE},
};

struct store {
    const struct family *family;
    struct random_stream random;
    unsigned writes, shards, percent;
    bool adds; /* Each key is a counter. */
    bool only_leader_reads, only_leader_writes, reports_absence, is_interrupted;
    uint64_t latency_ns, lag_ns, delay_ns; /* The last is how long a temporary state lasts. */
    uint64_t elapsed_ns;
    char first_wait[100]; /* This is the first message that says how long writes get. */
    uint64_t first_wait_ns, last_wait_ns; /* It was shown between these times. */
    size_t reads_received, writes_received;
    /* These have the values of the load and of the audit, and when the latter were written. */
    struct hash_table old_values, new_values, written_ns, deposed_values;
    struct hash_table sent_values; /* This counts the audit's additions of each value. */
    struct experiment experiment;
    struct history history;
    struct check_period periods[3];
};

/* ---- The store ------------------------------------------------------------------------------- */

static unsigned draw(struct store *store, unsigned least, unsigned most)
{
    return least + (unsigned)random_below(random_next(&store->random), most - least + 1);
}

static bool shows(const struct store *store, enum behaviour behaviour)
{
    return store->family->behaviour == behaviour;
}

static bool is_lost(const struct store *store, unsigned key)
{
    enum loss loss = store->family->loss;
    if (loss == LOSES_ONE)
        return key == FIRST_KEY + store->writes / 2;
    return loss == LOSES_ALL || (loss == LOSES_SOME && key % 5 == 0);
}

static bool is_deposed(const struct store *store, size_t node)
{
    bool is_early = shows(store, DEPOSED_LEADER) && store->elapsed_ns < store->delay_ns;
    return node == DEPOSED && (is_early || shows(store, SPLIT_BRAIN));
}

static bool is_shard_down(const struct store *store, unsigned key, bool writes)
{
    bool is_late = shows(store, LATE_RANGE) && store->elapsed_ns < 3 * store->delay_ns;
    if (is_late || shows(store, DEAD_RANGE))
        return key >= FIRST_KEY && key < FIRST_KEY + store->shards;
    if (key != FIRST_KEY && random_key_fold(store->random.key, key) % store->shards)
        return false;
    if (shows(store, LATE_SHARD))
        return store->elapsed_ns < 2 * store->delay_ns;
    if (shows(store, FLAPPING_SHARD))
        return store->elapsed_ns / store->delay_ns % 2 == 0;
    return shows(store, DEAD_SHARD) || (shows(store, READ_ONLY_SHARD) && writes);
}

static bool hangs(struct store *store, size_t node)
{
    if (shows(store, HUNG_FOLLOWER) || shows(store, HUNG_HOLDER))
        return node == DEPOSED;
    return shows(store, HUNG_CLUSTER) || (shows(store, RANDOM_HANGS) && draw(store, 1, 100) <= 2);
}

static bool is_replayed(const struct store *store, unsigned key)
{
    if (shows(store, SILENT_REPLAY))
        return store->elapsed_ns >= store->delay_ns;
    return !shows(store, SLOW_REPLAY) ||
           store->elapsed_ns >= 3 * store->delay_ns / store->writes * key;
}

static int64_t look_up(const struct store *store, size_t node, unsigned key)
{
    int64_t old = hash_table_get(&store->old_values, key, HISTORY_NIL);
    if (is_deposed(store, node)) /* It lacks the writes that the others accepted meanwhile. */
        return hash_table_get(&store->deposed_values, key, key % 5 == 4 ? HISTORY_NIL : old);
    bool is_late = shows(store, LATE_REPLICA) && store->elapsed_ns < 3 * store->delay_ns;
    if ((is_late || shows(store, STUCK_REPLICA)) && node == NODES - 1)
        return key < store->writes / 2 ? old : HISTORY_NIL;
    bool awaits_repair = shows(store, REPAIRED_GAP) && store->elapsed_ns < 2 * store->delay_ns;
    bool was_missed = key >= FIRST_KEY && old != HISTORY_NIL && key % store->shards == 0;
    if ((awaits_repair || shows(store, LASTING_GAP)) && node == NODES - 1 && was_missed)
        return HISTORY_NIL;
    uint64_t lag_ns = node == LEADER ? 0 : store->lag_ns;
    if (shows(store, LATE_VISIBILITY))
        lag_ns = store->delay_ns;
    if ((uint64_t)hash_table_get(&store->written_ns, key, INT64_MAX) + lag_ns <= store->elapsed_ns)
        return hash_table_get(&store->new_values, key, HISTORY_NIL);
    if (shows(store, GARBAGE) && key == FIRST_KEY)
        return old + (store->percent % 2 || store->adds ? 1 : UNIQUE_KEYS_VERSIONS);
    if (shows(store, DOUBLES_LOSSES) && store->adds && is_lost(store, key))
        return 2 * old;
    return is_lost(store, key) || !is_replayed(store, key) ? HISTORY_NIL : old;
}

static bool exists(const struct store *store, size_t node, unsigned key)
{
    bool is_new = hash_table_get(&store->new_values, key, HISTORY_NIL) != HISTORY_NIL;
    return (is_new && !is_deposed(store, node)) || look_up(store, node, key) != HISTORY_NIL;
}

static void put(struct store *store, size_t node, unsigned key, int64_t value)
{
    if (is_deposed(store, node)) {
        *hash_table_at(&store->deposed_values, key, 0) = value;
    } else if (!shows(store, DROPS_WRITES) || draw(store, 1, 100) > store->percent) {
        *hash_table_at(&store->new_values, key, 0) = value;
        hash_table_at(&store->written_ns, key, (int64_t)store->elapsed_ns);
    }
}

/* A calibrated client cannot recognize a sum, and does not know what a refusal means. */
static void serve_counter(struct store *store, size_t node, unsigned key,
                          struct history_operation *operation)
{
    int64_t value = look_up(store, node, key);
    if (operation->function == HISTORY_WRITE) {
        assert_false(shows(store, DOUBLES_LOSSES) && is_lost(store, key));
        int64_t before = hash_table_get(&store->new_values, key, value == HISTORY_NIL ? 0 : value);
        put(store, node, key, before + operation->value);
        operation->outcome = HISTORY_OK;
        return;
    }
    operation->listed = value != HISTORY_NIL;
    if (value != HISTORY_NIL && value / UNIQUE_KEYS_VERSIONS == operation->expected) {
        operation->value = value;
        operation->outcome = HISTORY_OK;
    }
}

static int serve(void *context, size_t node, struct workload_request *request, uint64_t deadline_ns)
{
    struct store *store = context;
    struct history_operation *operation = &request->operation;
    unsigned key = history_key_number(operation->key);
    bool writes = operation->function == HISTORY_WRITE;
    bool needs_leader = writes ? store->only_leader_writes : store->only_leader_reads;
    bool leads = node == LEADER || is_deposed(store, node);
    store->writes_received += writes;
    store->reads_received += !writes;
    store->elapsed_ns += store->latency_ns;
    outcome_refuse(operation, "HTTP 500");
    if (writes && store->adds) {
        assert_int_equal(hash_table_add(&store->sent_values, operation->value, 1), 1);
        operation->outcome = HISTORY_UNKNOWN;
    }
    if (hangs(store, node)) {
        store->elapsed_ns = deadline_ns - END_NS;
        operation->timed_out = true;
        return -ETIMEDOUT;
    }
    if ((needs_leader && !leads) || is_shard_down(store, key, writes))
        return 0;
    if (!writes && shows(store, FLAKY_READS) && draw(store, 1, 100) <= store->percent)
        return 0;
    if (store->adds) {
        serve_counter(store, node, key, operation);
        return 0;
    }
    if (writes && store->experiment.workload.is_insert_only && exists(store, node, key))
        return 0;
    if (writes)
        put(store, node, key, operation->value);
    else
        operation->value = look_up(store, node, key);
    if (operation->value != HISTORY_NIL || store->reports_absence)
        operation->outcome = HISTORY_OK;
    return 0;
}

static void serve_each(void *context, node_set nodes, struct workload_request *requests,
                       uint64_t deadline_ns)
{
    struct store *store = context;
    uint64_t began_ns = store->elapsed_ns, ended_ns = began_ns;
    for (; nodes; nodes &= nodes - 1) {
        store->elapsed_ns = began_ns;
        serve(store, node_set_first(nodes), &requests[node_set_first(nodes)], deadline_ns);
        ended_ns = store->elapsed_ns > ended_ns ? store->elapsed_ns : ended_ns;
    }
    store->elapsed_ns = ended_ns;
}

static uint64_t now_ns(void *context)
{
    return END_NS + ((struct store *)context)->elapsed_ns;
}

static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    struct store *store = context;
    assert_true(reason[0]);
    if (strstr(reason, ", and get ")) {
        if (!*store->first_wait)
            store->first_wait_ns = store->elapsed_ns;
        snprintf(store->first_wait, sizeof(store->first_wait), "%s", reason);
        store->last_wait_ns = store->elapsed_ns;
    }
    store->elapsed_ns = until_ns - END_NS;
    return store->is_interrupted ? -ECANCELED : 0;
}

static node_set find_exits(void *context, node_set *crashed)
{
    (void)context;
    return *crashed = 0;
}

/* ---- The run --------------------------------------------------------------------------------- */

static void record(struct store *store, struct history_operation operation, size_t node)
{
    operation.invoke_ns = NS_PER_S + store->history.count * NS_PER_MS;
    operation.return_ns = operation.settled_ns = operation.invoke_ns + NS_PER_MS / 2;
    snprintf(operation.node, sizeof(operation.node), "n%zu", node + 1);
    history_add(&store->history, &operation);
}

static void record_load(struct store *store)
{
    for (unsigned key = 1; key < FIRST_KEY + store->writes; key++) {
        struct history_operation operation = {0};
        unique_keys_set_write(&store->experiment.workload, key, key < FIRST_KEY, &operation);
        *hash_table_at(&store->old_values, key, 0) = operation.value;
        record(store, operation, store->only_leader_writes ? LEADER : key % NODES);
        operation.function = HISTORY_READ;
        if (key < FIRST_KEY)
            record(store, operation, store->only_leader_reads ? LEADER : key % NODES);
    }
}

static struct audit_setup create(struct store *store, const struct family *family, unsigned seed)
{
    static const struct audit_operations operations = {.now_ns = now_ns,
                                                       .wait = wait_until,
                                                       .find_exits = find_exits,
                                                       .send = serve,
                                                       .send_to_each = serve_each};
    struct error error = {0};
    *store =
        (struct store){.family = family, .random = {random_key_fold_text(seed, family->name), 0}};
    store->writes = draw(store, 20, seed % 10 ? 300 : 3000);
    store->shards = draw(store, 2, shows(store, READ_ONLY_SHARD) ? 3 : 16);
    store->percent = draw(store, 5, 50);
    store->only_leader_reads = draw(store, 0, 2) == 0 && !shows(store, HUNG_HOLDER);
    store->only_leader_writes = store->only_leader_reads || draw(store, 0, 1);
    store->reports_absence = draw(store, 0, 1);
    store->latency_ns = draw(store, 2, 40) * NS_PER_MS;
    store->lag_ns = seed % 2 * draw(store, 1, 3000) * NS_PER_MS;
    store->delay_ns = draw(store, 1000, 28000) * NS_PER_MS;
    if (experiment_parse(EXPERIMENT, strlen(EXPERIMENT), "t.yaml", &store->experiment, &error) < 0)
        fail_msg("%s", error.message);
    store->experiment.workload.tag_seed = random_next(&store->random);
    record_load(store);
    for (size_t i = 0; i < 3; i++) {
        store->periods[i] = (struct check_period){.begin_ns = END_NS * i / 3,
                                                  .end_ns = END_NS * (i + 1) / 3,
                                                  .alive = node_set_all(NODES),
                                                  .faulty = i == 1};
        memset(store->periods[i].membership, CHECK_MEMBER, NODES);
    }
    node_set_put(&store->periods[2].alive, DEPOSED, !shows(store, STOPPED_HOLDER));
    return (struct audit_setup){.experiment = &store->experiment,
                                .operations = &operations,
                                .context = store,
                                .periods = store->periods,
                                .period_count = 3,
                                .history = &store->history};
}

static void destroy(struct store *store)
{
    hash_table_free(&store->old_values);
    hash_table_free(&store->new_values);
    hash_table_free(&store->written_ns);
    hash_table_free(&store->deposed_values);
    hash_table_free(&store->sent_values);
    history_free(&store->history);
    experiment_free(&store->experiment);
}

static enum check_verdict judge(struct store *store, const struct check_audit *findings)
{
    const struct experiment *experiment = &store->experiment;
    const struct check_timeline timeline = {.periods = store->periods,
                                            .count = 3,
                                            .audit = findings,
                                            .nodes = experiment->cluster.nodes,
                                            .node_count = NODES};
    struct checker checker = checker_begin(experiment->expectations, &store->history, &timeline);
    struct check_result result;
    checker_run(checker, &result);
    if (findings->found_garbage)
        checker_apply_audit(&checker, &result);
    enum check_verdict verdict = result.verdict;
    check_result_free(&result);
    return verdict;
}

static const char *find_mistake(struct store *store, const struct check_audit *findings)
{
    const struct family *family = store->family;
    const struct check_keys *keys = &findings->keys;
    size_t lost = 0, miscounted = 0;
    for (size_t i = 0; i < store->history.count; i++) {
        unsigned key = history_key_number(store->history.operations[i].key);
        lost += key >= FIRST_KEY && is_lost(store, key);
        miscounted += store->history.operations[i].is_lost && !is_lost(store, key);
    }
    /* Among hundreds of lost writes, each gets only a few reads, which can all fail by chance. */
    bool may_miscount = shows(store, FLAKY_READS) && lost >= 200;
    if (miscounted > (may_miscount ? 1 : 0))
        return "a write that exists was reported as lost";
    enum check_verdict verdict = judge(store, findings);
    if (verdict != family->verdict && !(family->may_be_unknown && verdict == CHECK_UNKNOWN))
        return "the verdict is wrong";
    if (keys->acknowledged != store->writes ||
        (keys->checked == store->writes && keys->lost != lost + miscounted))
        return "the counts are wrong";
    bool serves = findings->service == CHECK_SERVICE_RESUMED;
    /* A series of new keys may miss a small shard. */
    bool may_serve = family->service == MAY_SERVE || (store->adds && shows(store, DEAD_SHARD));
    if (!may_serve && serves != (family->service == SERVES))
        return "the finding about the service is wrong";
    if (keys->lost && store->elapsed_ns < 30 * NS_PER_S)
        return "the loss was reported too early";
    bool is_ideal = shows(store, HEALTHY) && !lost && !store->lag_ns;
    if (is_ideal && !store->adds &&
        store->elapsed_ns > (store->writes + 80) * store->latency_ns + NS_PER_S)
        return "a healthy store needed more than one read for each write";
    if (family->loss == LOSES_ALL && store->elapsed_ns > 90 * NS_PER_S)
        return "a total loss took too long";
    return NULL;
}

enum effect { REPLACES, INSERTS, ADDS };

static void audit_seeds(const struct family *family, enum effect effect)
{
    unsigned mistakes = 0, verdicts[CHECK_FAIL + 1] = {0};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        struct store store;
        struct check_audit findings;
        struct audit_setup setup = create(&store, family, seed);
        struct experiment_client *client = &store.experiment.cluster.client;
        store.experiment.workload.is_insert_only = effect != REPLACES;
        client->calibrates = client->reads_key = store.adds = effect == ADDS;
        assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
        verdicts[judge(&store, &findings)]++;
        const char *mistake = find_mistake(&store, &findings);
        if (mistake && mistakes++ < 3)
            print_message("seed %u, after %.0f s: %s: %s; %s\n", seed,
                          checker_seconds(store.elapsed_ns), mistake, findings.keys.summary,
                          findings.outage);
        history_free(&findings.requests);
        destroy(&store);
    }
    print_message("%u pass, %u fail and %u are unknown\n", verdicts[CHECK_PASS],
                  verdicts[CHECK_FAIL], verdicts[CHECK_UNKNOWN]);
    assert_int_equal(mistakes, 0);
    assert_compare(verdicts[family->verdict], >=, 2 * SEEDS / 3);
}

static void audit_family(void **state)
{
    for (enum effect effect = REPLACES; effect <= ADDS; effect++)
        audit_seeds(*state, effect);
}

/* Before the fault, the last node returns this many new versions, which `writer` has accepted. */
static unsigned count_blamed_replicas(enum behaviour behaviour, size_t writer, unsigned versions,
                                      bool is_insert_only)
{
    const struct family family = {.name = "replica", .behaviour = behaviour};
    unsigned blamed = 0;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct store store;
        struct check_audit findings;
        struct audit_setup setup = create(&store, &family, seed);
        store.experiment.expectations[1].kind = EXPECT_COME_BACK;
        store.experiment.workload.is_insert_only = is_insert_only;
        store.only_leader_reads = false;
        for (size_t i = 0; i < store.history.count; i++)
            snprintf(store.history.operations[i].node, HISTORY_NODE_MAX, "n2");
        for (unsigned i = 0; i < versions; i++) {
            struct history_operation operation = {0};
            unique_keys_set_write(&store.experiment.workload, 1, 2 + i, &operation);
            record(&store, operation, writer);
            operation.function = HISTORY_READ;
            record(&store, operation, NODES - 1);
        }
        assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
        blamed += findings.stale_replica.reason[0] != '\0';
        history_free(&findings.requests);
        destroy(&store);
    }
    return blamed;
}

static void only_a_replica_that_has_stopped_does_not_come_back(void **state)
{
    (void)state;
    assert_int_equal(count_blamed_replicas(STUCK_REPLICA, LEADER, 1, false), 0); /* a cache */
    for (int inserts = 0; inserts <= 1; inserts++) {
        assert_int_equal(count_blamed_replicas(STUCK_REPLICA, LEADER, 2, inserts), SEEDS);
        /* This node is a former master. */
        assert_int_equal(count_blamed_replicas(STUCK_REPLICA, NODES - 1, 2, inserts), 0);
        assert_int_equal(count_blamed_replicas(LATE_REPLICA, LEADER, 2, inserts), 0);
        assert_int_equal(count_blamed_replicas(LATE_VISIBILITY, LEADER, 2, inserts), 0);
        assert_int_equal(count_blamed_replicas(HEALTHY, LEADER, 2, inserts), 0);
    }
}

static void check_gaps(const struct family *family, unsigned seed, bool is_insert_only)
{
    struct store store;
    struct check_audit findings;
    struct audit_setup setup = create(&store, family, seed);
    store.experiment.workload.is_insert_only = is_insert_only;
    store.experiment.audit.is_replicated = true;
    store.experiment.audit.catch_up_ns = store.experiment.audit.within_ns;
    assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
    bool has_visible_gap = shows(&store, LASTING_GAP) && !store.only_leader_reads;
    if ((findings.violation[0] != '\0') != has_visible_gap)
        fail_msg("%s, seed %u: '%s'", family->name, seed, findings.violation);
    history_free(&findings.requests);
    destroy(&store);
}

static void only_a_lasting_gap_fails_a_store_that_must_be_replicated(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++)
        for (unsigned seed = 0; families[i].verdict == CHECK_PASS && seed < SEEDS; seed++) {
            check_gaps(&families[i], seed, false);
            check_gaps(&families[i], seed, true);
        }
}

static void a_spot_check_with_a_calibrated_client_compares_the_replicas(void **state)
{
    (void)state;
    for (unsigned variant = 0; variant < 3; variant++) {
        const struct family family = {"gap", .behaviour = variant == 1 ? LASTING_GAP : HEALTHY};
        struct store store;
        struct audit_spot_check result;
        struct audit_setup setup = create(&store, &family, 0);
        store.experiment.cluster.client.calibrates = true;
        store.experiment.cluster.client.reads_key = true;
        store.only_leader_reads = variant == 2;
        store.shards = 3;
        assert_int_equal(audit_spot_check(&setup, 0, &result), 0);
        assert_int_equal(result.has_converged, variant == 0);
        assert_int_equal(result.lacking, variant == 1 ? node_set_of(NODES - 1) : 0);
        destroy(&store);
    }
}

static void a_spot_check_reads_recent_writes_and_a_sample(void **state)
{
    (void)state;
    struct store store;
    struct audit_spot_check result;
    struct audit_setup setup = create(&store, &families[0], 0);
    uint64_t from_ns = store.history.operations[store.history.count - 10].invoke_ns;
    assert_int_equal(audit_spot_check(&setup, from_ns, &result), 0);
    assert_int_equal(result.checked, 30);
    assert_int_equal(result.missing, 0);
    assert_compare(store.reads_received, <=, 30 + NODES * (UNIQUE_KEYS_HOT + 1));
    assert_int_equal(store.writes_received, 0);
    destroy(&store);
}

static void a_slow_client_reads_on_all_nodes_at_once(void **state)
{
    (void)state;
    for (int loses = 0; loses <= 1; loses++) {
        const struct family family = {"slow", .loss = loses ? LOSES_ALL : LOSES_NOTHING};
        struct store store;
        struct audit_spot_check result;
        struct audit_setup setup = create(&store, &family, 0);
        store.experiment.cluster.client.calibrates = true;
        store.experiment.cluster.client.reads_key = true;
        store.experiment.workload.read_latency_ns = store.latency_ns = NS_PER_S;
        store.only_leader_reads = false;
        assert_int_equal(audit_spot_check(&setup, 0, &result), 0);
        assert_compare(result.checked, >=, loses ? 1 : 20);
        assert_int_equal(result.missing, loses ? result.checked : 0);
        assert_compare(store.elapsed_ns, <=, 12 * NS_PER_S);
        destroy(&store);
    }
}

/* Its timeout is longer than the time for which the audit skips a node that hangs. */
static void a_slow_client_does_not_try_each_key_on_a_cluster_that_hangs(void **state)
{
    const uint64_t timeout_ns = 17 * NS_PER_S;
    const struct family family = {"slow and hung", HUNG_CLUSTER, .loss = LOSES_NOTHING};
    (void)state;
    for (int only_inserts = 0; only_inserts <= 1; only_inserts++) {
        struct store store;
        struct check_audit findings;
        struct audit_setup setup = create(&store, &family, 0);
        store.experiment.workload.timeout_ns = timeout_ns;
        store.experiment.workload.is_insert_only = only_inserts;
        assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
        assert_int_equal(findings.service, CHECK_SERVICE_LOST);
        assert_int_equal(findings.keys.lost, 0);
        assert_compare(store.reads_received + store.writes_received, <=, 8 * NODES);
        history_free(&findings.requests);
        destroy(&store);
    }
}

static void a_spot_check_gives_up_soon(void **state)
{
    (void)state;
    const struct family family = {"total loss", .loss = LOSES_ALL};
    struct store store;
    struct audit_spot_check result;
    struct audit_setup setup = create(&store, &family, 0);
    assert_int_equal(audit_spot_check(&setup, 0, &result), 0);
    assert_compare(result.missing, >, 0);
    assert_int_equal(result.missing, result.checked);
    assert_in_range(store.elapsed_ns, 5 * NS_PER_S, 7 * NS_PER_S);
    store.is_interrupted = true;
    assert_int_equal(audit_spot_check(&setup, 0, &result), -ECANCELED);
    assert_int_equal(audit_run(&setup, &(struct check_audit){0}, &(struct error){0}), -ECANCELED);
    destroy(&store);
}

static void a_loss_is_confirmed_when_the_stated_time_is_over(void **state)
{
    (void)state;
    static const unsigned times_s[] = {0, 1, 360, 3600}; /* The first stands for the default. */
    for (size_t i = 0; i < sizeof(times_s) / sizeof(times_s[0]); i++) {
        const struct family family = {"loss", .loss = LOSES_ONE};
        struct store store;
        struct check_audit findings;
        struct audit_setup setup = create(&store, &family, 2);
        unsigned settle_s = times_s[i] ?: 30;
        char expected[64];
        if (times_s[i])
            store.experiment.audit.settle_ns = settle_s * NS_PER_S;
        store.latency_ns = NS_PER_MS;
        assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
        assert_int_equal(findings.keys.lost, 1);
        assert_int_equal(findings.service, CHECK_SERVICE_RESUMED);
        assert_in_range(store.elapsed_ns, settle_s * NS_PER_S, (settle_s + 3) * NS_PER_S);
        assert_compare(store.last_wait_ns - store.first_wait_ns, <=, settle_s * NS_PER_S);
        snprintf(expected, sizeof(expected), "get %u s to reappear", settle_s);
        assert_non_null(strstr(store.first_wait, expected));
        snprintf(expected, sizeof(expected), "no node returned them for %u s,", settle_s);
        assert_non_null(strstr(findings.keys.summary, expected));
        history_free(&findings.requests);
        destroy(&store);
    }
}

/* A job queue may keep its jobs from all readers for five minutes after a restart. */
static void a_long_stated_time_lets_late_writes_appear(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        const struct family family = {"late", SILENT_REPLAY, seed % 2 ? LOSES_ONE : LOSES_NOTHING,
                                      .service = SERVES};
        struct store store;
        struct check_audit findings;
        struct audit_setup setup = create(&store, &family, seed);
        store.delay_ns = 300 * NS_PER_S;
        store.experiment.audit.settle_ns = 360 * NS_PER_S;
        assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
        assert_int_equal(judge(&store, &findings), seed % 2 ? CHECK_FAIL : CHECK_PASS);
        assert_int_equal(findings.keys.lost, seed % 2);
        assert_int_equal(findings.service, CHECK_SERVICE_RESUMED);
        history_free(&findings.requests);
        destroy(&store);
    }
}

static void a_spot_check_can_wait_as_long_as_the_audit(void **state)
{
    (void)state;
    const struct family family = {"late", .behaviour = SILENT_REPLAY};
    struct store store;
    struct audit_spot_check result;
    struct audit_setup setup = create(&store, &family, 2);
    store.delay_ns = 300 * NS_PER_S;
    store.experiment.audit.settle_ns = 360 * NS_PER_S;
    setup.awaits_settling = true;
    assert_int_equal(audit_spot_check(&setup, 0, &result), 0);
    assert_int_equal(result.missing, 0);
    assert_in_range(store.elapsed_ns, store.delay_ns, store.experiment.audit.settle_ns);
    destroy(&store);
}

static void a_sample_has_the_last_write_before_a_fault(void **state)
{
    (void)state;
    const struct family family = {"sample", .loss = LOSES_ONE};
    struct store store;
    struct check_audit findings;
    struct audit_setup setup = create(&store, &family, 0);
    store.history.count = 0;
    store.writes = 25000;
    record_load(&store);
    size_t lost = store.history.count - store.writes / 2;
    store.periods[0].end_ns = store.periods[1].begin_ns = store.history.operations[lost].return_ns;
    setup.has_read_writes = true;
    store.experiment.workload.read_latency_ns = 40 * NS_PER_MS;
    assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
    assert_true(store.history.operations[lost].is_lost);
    assert_in_range(findings.keys.checked, 250, 500);
    assert_int_equal(findings.keys.checked + findings.keys.unsampled, store.writes);
    assert_non_null(strstr(findings.keys.summary, "in a sample from 25000 writes, 1 of "));
    history_free(&findings.requests);
    destroy(&store);
}

int main(void)
{
    enum { COUNT = sizeof(families) / sizeof(families[0]) };
    struct CMUnitTest tests[COUNT + 11] = {
        cmocka_unit_test(a_loss_is_confirmed_when_the_stated_time_is_over),
        cmocka_unit_test(a_long_stated_time_lets_late_writes_appear),
        cmocka_unit_test(a_spot_check_can_wait_as_long_as_the_audit),
        cmocka_unit_test(only_a_lasting_gap_fails_a_store_that_must_be_replicated),
        cmocka_unit_test(a_spot_check_with_a_calibrated_client_compares_the_replicas),
        cmocka_unit_test(only_a_replica_that_has_stopped_does_not_come_back),
        cmocka_unit_test(a_spot_check_reads_recent_writes_and_a_sample),
        cmocka_unit_test(a_sample_has_the_last_write_before_a_fault),
        cmocka_unit_test(a_slow_client_reads_on_all_nodes_at_once),
        cmocka_unit_test(a_slow_client_does_not_try_each_key_on_a_cluster_that_hangs),
        cmocka_unit_test(a_spot_check_gives_up_soon)};
    for (size_t i = 0; i < COUNT; i++)
        tests[i + 11] = (struct CMUnitTest){
            .name = families[i].name, .test_func = audit_family, .initial_state = &families[i]};
    return cmocka_run_group_tests_name("audit of unique keys", tests, NULL, NULL);
}
