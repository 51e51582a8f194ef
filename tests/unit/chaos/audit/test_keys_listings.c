/* Audits a slow store in simulated time, whose read has no key and returns a list or a message. */
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/audit/internal.h"
#include "chaos/workload/unique_keys.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

enum { NODES = 3, WRITES = 400, FIRST_KEY = UNIQUE_KEYS_HOT + 1 };
#define END_NS (100 * NS_PER_S)
#define EXPERIMENT                                                                                 \
    "name: t\nduration: 100s\n"                                                                    \
    "cluster: {network: lab, system: client, nodes: 3, command: [server], ports: {client: 80},\n"  \
    "          rehearse: true, client: {calibrate: true, write: 'say {value}', read: list}}\n"     \
    "workload: {kind: unique-keys, clients: 3, timeout: 20s}\n"                                    \
    "audit: {within: 60s}\nexpect: [no acknowledged write lost, serves again]\n"

struct store {
    uint64_t latency_ms;
    size_t lost;          /* It lacks this many of the first writes. */
    uint64_t return_ms;   /* Unless this is 0, they return at that time. */
    size_t page;          /* Unless this is 0, the list ends after this many values. */
    unsigned fails_every; /* One of this many reads fails. */
    uint32_t taken;       /* Reads without a response may have taken this many from its queue. */
    bool is_queue, has_refusing_followers;
    bool is_split; /* Each node lists only those new values that it has received itself. */
    struct hash_table writers; /* This maps each new value to its node. */
    int64_t *values;
    size_t count, reads, writes;
    uint64_t elapsed_ns;
    struct experiment experiment;
    struct history history;
    struct check_period periods[3];
};

static void list_values(const struct store *store, size_t node, struct workload_request *request)
{
    bool have_returned = store->return_ms && store->elapsed_ns >= store->return_ms * NS_PER_MS;
    size_t end = store->page && store->page < store->count ? store->page : store->count;
    struct history_operation *read = &request->operation;
    for (size_t i = have_returned ? 0 : store->lost; i < end; i++) {
        int64_t writer = hash_table_get(&store->writers, store->values[i], (int64_t)node);
        if (store->is_split && writer != (int64_t)node)
            continue;
        ARRAY_APPEND(request->elements, request->count, store->values[i]);
        if (store->values[i] / UNIQUE_KEYS_VERSIONS == read->expected) {
            read->outcome = HISTORY_OK;
            read->value = store->values[i];
        }
    }
    read->listed = (uint32_t)request->count;
    if (store->is_queue && read->outcome == HISTORY_OK) {
        read->listed = 0;
        request->count = 0;
    } else if (store->is_queue) {
        read->taken_unseen = store->taken;
    }
}

static int serve(void *context, size_t node, struct workload_request *request, uint64_t deadline_ns)
{
    struct store *store = context;
    (void)deadline_ns;
    outcome_refuse(&request->operation, "no");
    if (!history_reads(request->operation.function)) {
        store->elapsed_ns += store->latency_ms * NS_PER_MS;
        store->writes++;
        *hash_table_at(&store->writers, request->operation.value, 0) = (int64_t)node;
        ARRAY_APPEND(store->values, store->count, request->operation.value);
        request->operation.outcome = HISTORY_OK;
        return 0;
    }
    bool fails = store->fails_every && (store->reads + 1) % store->fails_every == 0;
    if (!fails && !(store->has_refusing_followers && node > 0))
        list_values(store, node, request);
    if (store->is_queue && request->operation.outcome == HISTORY_OK)
        return 0; /* The driver remembers the message. */
    store->elapsed_ns += store->latency_ms * NS_PER_MS;
    store->reads++;
    return 0;
}

static uint64_t now_ns(void *context)
{
    return END_NS + ((struct store *)context)->elapsed_ns;
}

static int wait_until(void *context, uint64_t until_ns, const char *reason)
{
    struct store *store = context;
    store->elapsed_ns = until_ns - END_NS;
    assert_true(*reason);
    return 0;
}

static node_set find_exits(void *context, node_set *crashed)
{
    (void)context;
    return *crashed = 0;
}

static struct audit_setup create(struct store *store)
{
    static const struct audit_operations operations = {
        .now_ns = now_ns, .wait = wait_until, .find_exits = find_exits, .send = serve};
    struct experiment_workload *workload = &store->experiment.workload;
    struct error error = {0};
    if (experiment_parse(EXPERIMENT, strlen(EXPERIMENT), "t.yaml", &store->experiment, &error) < 0)
        fail_msg("%s", error.message);
    workload->is_insert_only = true;
    workload->is_queue = store->is_queue;
    workload->latency_ns = workload->read_latency_ns = store->latency_ms * NS_PER_MS;
    for (unsigned i = 0; i < WRITES; i++) {
        struct history_operation write = {.invoke_ns = NS_PER_S + i * NS_PER_MS, .node = "n1"};
        write.return_ns = write.settled_ns = write.invoke_ns + 1;
        unique_keys_set_write(workload, FIRST_KEY + i, 0, &write);
        history_add(&store->history, &write);
        ARRAY_APPEND(store->values, store->count, write.value);
    }
    for (size_t i = 0; i < 3; i++) {
        store->periods[i] = (struct check_period){.begin_ns = END_NS * i / 3,
                                                  .end_ns = END_NS * (i + 1) / 3,
                                                  .alive = node_set_all(NODES),
                                                  .faulty = i == 1};
        memset(store->periods[i].membership, CHECK_MEMBER, NODES);
    }
    return (struct audit_setup){.experiment = &store->experiment,
                                .operations = &operations,
                                .context = store,
                                .periods = store->periods,
                                .period_count = 3,
                                .history = &store->history,
                                .has_read_writes = true};
}

static void destroy(struct store *store)
{
    free(store->values);
    hash_table_free(&store->writers);
    history_free(&store->history);
    experiment_free(&store->experiment);
}

/* Returns the number of lost writes, and requires a decision about all of them. */
static size_t audit(struct store *store)
{
    const struct audit_setup setup = create(store);
    struct check_audit findings;
    assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
    assert_int_equal(findings.keys.checked, WRITES);
    assert_int_equal(findings.service, CHECK_SERVICE_RESUMED);
    history_free(&findings.requests);
    destroy(store);
    return findings.keys.lost;
}

static void a_few_reads_find_all_writes(void **state)
{
    (void)state;
    struct store store = {.latency_ms = 1000};
    assert_int_equal(audit(&store), 0);
    assert_in_range(store.reads, 1, 30);
}

static void an_incomplete_list_is_not_quoted_as_an_error(void **state)
{
    (void)state;
    struct store store = {.latency_ms = 1, .lost = 1, .has_refusing_followers = true};
    struct check_audit findings = {0};
    struct audit run = {.setup = create(&store),
                        .experiment = &store.experiment,
                        .findings = &findings,
                        .deadline_ns = 2 * END_NS,
                        .readable_key = FIRST_KEY};
    const struct audit_service reads = {.workload = &store.experiment.workload,
                                        .index = AUDIT_READS};
    struct history_operation outcome;
    assert_false(audit_try_service(&run, &reads, 0, &outcome));
    assert_non_null(strstr(outcome.reason, "its list lacks an acknowledged write"));
    assert_false(audit_try_service(&run, &reads, 1, &outcome));
    assert_string_equal(outcome.reason, "no");
    history_free(&findings.requests);
    destroy(&store);
}

static void a_loss_is_confirmed_in_little_more_than_the_quiet_period(void **state)
{
    (void)state;
    for (int variant = 0; variant < 3; variant++) {
        struct store store = {.latency_ms = 1000,
                              .lost = WRITES - 1,
                              .is_queue = variant == 1,
                              .has_refusing_followers = variant == 2};
        assert_int_equal(audit(&store), WRITES - 1);
        assert_in_range(store.elapsed_ns / NS_PER_S, 30, 120);
    }
}

static void read_queue(struct store store, struct check_keys *keys)
{
    const struct audit_setup setup = create(&store);
    struct check_audit findings;
    experiment_note_queue(&store.experiment);
    assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
    *keys = findings.keys;
    history_free(&findings.requests);
    destroy(&store);
}

static void an_unknown_queue_gets_the_time_of_a_long_lease(void **)
{
    struct store store = {.latency_ms = 100, .lost = 3, .is_queue = true, .return_ms = 300000};
    struct check_keys keys;
    read_queue(store, &keys);
    assert_int_equal(keys.checked, WRITES);
    assert_int_equal(keys.lost, 0);
    store.return_ms = 0;
    read_queue(store, &keys);
    assert_int_equal(keys.lost, 3);
    assert_non_null(strstr(keys.summary, "no node returned them for 360 s"));
}

static void messages_that_failed_reads_may_have_taken_are_not_lost(void **)
{
    struct store store = {.latency_ms = 100, .lost = 3, .is_queue = true, .taken = 3};
    struct check_keys keys;
    read_queue(store, &keys);
    assert_int_equal(keys.lost, 0);
    assert_non_null(strstr(keys.summary, "may have taken them from the queue"));
    store.taken = 2;
    read_queue(store, &keys);
    assert_int_equal(keys.lost, 3);
}

static void a_loss_and_a_split_brain_share_their_wait(void **state)
{
    (void)state;
    struct store store = {.latency_ms = 300, .lost = WRITES / 2, .is_split = true};
    const struct audit_setup setup = create(&store);
    struct check_audit findings;
    for (size_t i = 0; i < WRITES; i++)
        store.history.operations[i].node[1] = (char)('1' + i % NODES);
    for (size_t node = 0; node < NODES; node++) {
        struct history_operation read = store.history.operations[WRITES - 1];
        read.function = HISTORY_READ;
        read.node[1] = (char)('1' + node);
        history_add(&store.history, &read);
    }
    assert_int_equal(audit_run(&setup, &findings, &(struct error){0}), 0);
    assert_int_equal(findings.keys.lost, WRITES / 2);
    assert_true(findings.keys.split_off != 0);
    assert_in_range(store.elapsed_ns / NS_PER_S, 60, 90);
    history_free(&findings.requests);
    destroy(&store);
}

static void an_old_or_a_failed_response_proves_no_loss(void **state)
{
    (void)state;
    for (uint64_t return_ms = 500; return_ms < 30000; return_ms += 1700)
        for (unsigned every = 0; every < 8; every += 2)
            assert_int_equal(audit(&(struct store){.latency_ms = 250,
                                                   .lost = WRITES / 2,
                                                   .return_ms = return_ms,
                                                   .fails_every = every,
                                                   .has_refusing_followers = every == 4}),
                             0);
}

static void a_spot_check_reads_all_recent_writes_at_once(void **state)
{
    (void)state;
    struct store store = {.latency_ms = 1000, .lost = 100};
    const struct audit_setup setup = create(&store);
    struct audit_spot_check result;
    assert_int_equal(audit_spot_check(&setup, 0, &result), 0);
    assert_int_equal(result.checked, WRITES);
    assert_int_equal(result.missing, 100);
    assert_in_range(store.elapsed_ns / NS_PER_S, 5, 25);
    destroy(&store);
}

static size_t find_page_size(struct store *store, enum audit_moment moment)
{
    const struct audit_setup setup = create(store);
    size_t size = audit_find_page_size(&setup, moment);
    destroy(store);
    return size;
}

static void two_slow_writes_show_that_a_list_is_whole(void **state)
{
    (void)state;
    for (enum audit_moment moment = AUDIT_BEFORE_FAULTS; moment <= AUDIT_AT_END; moment++) {
        struct store store = {.latency_ms = 5000};
        assert_int_equal(find_page_size(&store, moment), 0);
        assert_int_equal(store.writes, 2);
        assert_int_equal(find_page_size(&(struct store){.latency_ms = 5000, .page = 50}, moment),
                         50);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_few_reads_find_all_writes),
        cmocka_unit_test(an_incomplete_list_is_not_quoted_as_an_error),
        cmocka_unit_test(a_loss_is_confirmed_in_little_more_than_the_quiet_period),
        cmocka_unit_test(an_unknown_queue_gets_the_time_of_a_long_lease),
        cmocka_unit_test(messages_that_failed_reads_may_have_taken_are_not_lost),
        cmocka_unit_test(a_loss_and_a_split_brain_share_their_wait),
        cmocka_unit_test(an_old_or_a_failed_response_proves_no_loss),
        cmocka_unit_test(a_spot_check_reads_all_recent_writes_at_once),
        cmocka_unit_test(two_slow_writes_show_that_a_list_is_whole),
    };
    return cmocka_run_group_tests_name("audit of listed keys", tests, NULL, NULL);
}
