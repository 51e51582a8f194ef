/* Tests the search for duplicates and undone deletes against a model of two nodes. The client
 * writes one key a second through n1, and n2 is down from 4 s to 6 s. */
#include "tests/lib/test.h"

#include "chaos/audit/internal.h"
#include "chaos/try/checks/stages.h"
#include "chaos/workload/unique_keys.h"

#define S(seconds) ((uint64_t)(seconds) * NS_PER_S)
enum { KEYS = 10, HARMED = 5, DELETED = 20, SILENT = -1 };

/* Returns how often the node lists the key's value now, or SILENT. */
typedef int store_fn(size_t node, unsigned key);

static struct experiment experiment;
static uint64_t now_ns;
static store_fn *store;
static size_t usual_copies, skew_count;
static unsigned settle_s; /* Unless this is 0, the user has stated it. */

static uint64_t read_clock(void *context)
{
    (void)context;
    return now_ns;
}

static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    (void)context, (void)reason;
    now_ns = until_ns;
    return 0;
}

static node_set find_exits(void *context, node_set *crashed)
{
    (void)context;
    return *crashed = 0;
}

static int send_read(void *context, size_t node, struct workload_request *request,
                     uint64_t deadline_ns)
{
    (void)context, (void)deadline_ns;
    struct history_operation *read = &request->operation, write;
    now_ns += NS_PER_MS;
    request->elements = memory_allocate_zeroed((size_t)DELETED * 4, sizeof(int64_t));
    for (unsigned key = 1; key <= DELETED; key++) {
        if (experiment.cluster.client.reads_key && key != history_key_number(read->key))
            continue;
        unique_keys_set_write(&experiment.workload, key, 0, &write);
        for (int left = store(node, key); left > 0; left--)
            request->elements[request->count++] = write.value;
    }
    read->finds_absence = store(node, 1) != SILENT;
    return 0;
}

static void add(struct history *history, enum history_function function, unsigned key,
                uint64_t at_ns)
{
    struct history_operation operation = {
        .node = "n1", .invoke_ns = at_ns, .return_ns = at_ns + 1, .settled_ns = at_ns + 1};
    unique_keys_set_write(&experiment.workload, key, 0, &operation);
    operation.function = function;
    operation.is_removable = key == DELETED;
    history_add(history, &operation);
}

static struct check_surplus search(enum check_surplus_kind kind, store_fn *model, bool reads_key)
{
    static const struct audit_operations operations = {
        .now_ns = read_clock, .wait = wait_until, .find_exits = find_exits, .send = send_read};
    static const struct check_period periods[] = {
        {.end_ns = S(4), .alive = 3},
        {.begin_ns = S(4), .end_ns = S(6), .alive = 1, .faulty = true},
        {.begin_ns = S(6), .end_ns = S(12), .alive = 3}};
    static struct experiment_expectation expectations[] = {{.kind = EXPECT_APPEAR_ONCE},
                                                           {.kind = EXPECT_DELETES_LAST}};
    static char names[][RULESET_NAME_MAX] = {"n1", "n2"};
    static struct check_audit findings;
    struct history history = {0};
    struct audit_notes notes = {.usual_copies = usual_copies};
    experiment.expectations = expectations;
    experiment.expectation_count = 2;
    experiment.cluster.node_count = 2;
    experiment.cluster.nodes = names;
    experiment.cluster.client.calibrates = experiment.workload.removes_keys = true;
    experiment.cluster.client.reads_key = reads_key;
    experiment.audit = (struct experiment_audit){
        .settle_ns = S(settle_s ?: 30), .states_settle = settle_s > 0, .watch_ns = S(70)};
    for (unsigned key = 1; key <= KEYS; key++) {
        add(&history, HISTORY_WRITE, key, S(key));
        if (key == 2 || key == HARMED)
            add(&history, key == 2 ? HISTORY_WRITE : HISTORY_REMOVE, DELETED, S(key) + 2);
    }
    struct audit audit = {.setup = {.operations = &operations,
                                    .stages = checks_find_stages(&experiment),
                                    .periods = periods,
                                    .period_count = 3,
                                    .history = &history,
                                    .notes = &notes,
                                    .skews = &(struct check_skew){0, S(1), S(3)},
                                    .skew_count = skew_count},
                          .experiment = &experiment,
                          .findings = &findings,
                          .running = 3,
                          .is_final = true};
    findings = (struct check_audit){0};
    now_ns = S(12);
    store = model;
    audit_surplus(&audit);
    audit_notes_free(&notes);
    history_free(&history);
    return findings.keys.surplus[kind];
}

/* A read with a key and one that lists must come to the same result. */
static void expect(enum check_surplus_kind kind, store_fn *model, size_t lasting, size_t passing)
{
    for (unsigned reads_key = 0; reads_key < 2; reads_key++) {
        struct check_surplus found = search(kind, model, reads_key);
        assert_int_equal(found.checked, kind == SURPLUS_DUPLICATE ? KEYS : 1);
        assert_int_equal(found.lasting, lasting);
        assert_int_equal(found.passing, passing);
        assert_int_equal(found.open, 0);
    }
}

#define STORE(name, copies)                                                                        \
    static int name(size_t node, unsigned key)                                                     \
    {                                                                                              \
        (void)node;                                                                                \
        return copies;                                                                             \
    }
STORE(is_correct, key <= KEYS)
STORE(prints_twice, 2 * (key <= KEYS))
STORE(charges_late, (key <= KEYS) + (key == HARMED && now_ns > S(65)))
STORE(merges_later, (key <= KEYS) + (key == HARMED && now_ns < S(25)))
STORE(merges_after_minutes, (key <= KEYS) + (key == HARMED && now_ns < S(200)))
STORE(replays_old_writes, (key <= KEYS) + (key <= HARMED))
STORE(adds_a_slow_step, (key <= KEYS) * (1 + (now_ns > S(key + 8))))
STORE(falls_silent, now_ns > S(20) ? SILENT : (key <= KEYS) + (key == HARMED))
STORE(revives, key <= KEYS || key == DELETED)
STORE(revives_briefly, key <= KEYS || (key == DELETED && now_ns < S(35)))
STORE(caches_for_a_minute, key <= KEYS || (key == DELETED && now_ns < S(65)))
STORE(revives_in_its_shard, node == 0 && (key <= KEYS || key == DELETED))
STORE(has_stale_replica, key <= KEYS || (key == DELETED && node == 1))
STORE(forwards_and_lags, node == 0 ? key < HARMED || key == DELETED : key <= KEYS)

static void only_a_lasting_extra_copy_is_a_duplicate(void **state)
{
    (void)state;
    usual_copies = 1;
    expect(SURPLUS_DUPLICATE, is_correct, 0, 0);
    assert_in_range(now_ns, S(76), S(77));
    expect(SURPLUS_DUPLICATE, charges_late, 1, 0);
    expect(SURPLUS_DUPLICATE, merges_later, 0, 1);
    expect(SURPLUS_DUPLICATE, replays_old_writes, HARMED, 0);
    assert_int_equal(search(SURPLUS_DUPLICATE, adds_a_slow_step, false).lasting, 0);
    assert_int_equal(search(SURPLUS_DUPLICATE, adds_a_slow_step, true).lasting, 0);
    assert_int_equal(search(SURPLUS_DUPLICATE, falls_silent, false).open, 1);
    usual_copies = 0;
    expect(SURPLUS_DUPLICATE, prints_twice, 0, 0);
}

static void only_a_lasting_return_undoes_a_delete(void **state)
{
    (void)state;
    expect(SURPLUS_UNDELETED, is_correct, 0, 0);
    expect(SURPLUS_UNDELETED, revives, 1, 0);
    expect(SURPLUS_UNDELETED, revives_in_its_shard, 1, 0);
    expect(SURPLUS_UNDELETED, revives_briefly, 0, 1);
    expect(SURPLUS_UNDELETED, has_stale_replica, 0, 1);
    expect(SURPLUS_UNDELETED, forwards_and_lags, 0, 1);
    experiment.workload.has_cold_keys = true;
    expect(SURPLUS_UNDELETED, caches_for_a_minute, 0, 1);
    experiment.workload.has_cold_keys = false;
    skew_count = 1;
    expect(SURPLUS_UNDELETED, revives, 0, 1);
    skew_count = 0;
}

static void a_stated_time_applies_to_duplicates_and_deletes(void **)
{
    usual_copies = 1;
    expect(SURPLUS_DUPLICATE, merges_after_minutes, 1, 0);
    expect(SURPLUS_UNDELETED, caches_for_a_minute, 1, 0);
    settle_s = 300;
    expect(SURPLUS_DUPLICATE, merges_after_minutes, 0, 1);
    expect(SURPLUS_UNDELETED, caches_for_a_minute, 0, 1);
    expect(SURPLUS_DUPLICATE, replays_old_writes, HARMED, 0);
    assert_in_range(now_ns, S(312), S(314));
    settle_s = 2;
    expect(SURPLUS_DUPLICATE, merges_later, 1, 0);
    expect(SURPLUS_UNDELETED, revives_briefly, 1, 0);
    settle_s = 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_lasting_extra_copy_is_a_duplicate),
        cmocka_unit_test(only_a_lasting_return_undoes_a_delete),
        cmocka_unit_test(a_stated_time_applies_to_duplicates_and_deletes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
