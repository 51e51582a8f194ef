/* Finds replicas that have stopped replicating, in a store whose client need not report roles.
 *
 * The history shows which nodes are replicas. One that merely lags soon returns some value that the
 * audit has written, and one that has stopped never does. */
#include <stdio.h>
#include <string.h>

#include "chaos/audit/keys.h"
#include "chaos/experiment/type.h"

static bool returns_value(const struct history_operation *operation, const char *node)
{
    return history_reads(operation->function) && operation->outcome == HISTORY_OK &&
           operation->value != HISTORY_NIL && strcmp(operation->node, node) == 0;
}

/* A master fails this test, so it may stay fenced. So does a node that shares no data. */
static bool has_copied(const struct history *history, const char *node, uint64_t until_ns)
{
    const struct history_operation *first = history->operations, *end = first + history->count;
    for (const struct history_operation *read = first; read < end; read++) {
        if (!returns_value(read, node) || read->return_ns > until_ns)
            continue;
        for (const struct history_operation *write = first; write < end; write++)
            if (write->value == read->value && !history_reads(write->function) &&
                strcmp(write->node, node) != 0)
                return true;
    }
    return false;
}

/* A cache that keeps its entries for a long time fails this test. */
static bool has_changed(const struct history *history, const char *node)
{
    int64_t values[UNIQUE_KEYS_HOT + 1] = {0};
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *read = &history->operations[i];
        unsigned key = history_key_number(read->key);
        if (!returns_value(read, node) || key > UNIQUE_KEYS_HOT)
            continue;
        if (values[key] && values[key] != read->value)
            return true;
        values[key] = read->value;
    }
    return false;
}

/* A node that is down may be the master of the others. A built-in driver asks for the state of
 * replication instead (replication.c). */
static node_set find_stopped(const struct keys_search *search)
{
    const struct audit *audit = search->audit;
    node_set stopped = 0;
    if (!search->updated || audit->down ||
        !system_type_of(audit->experiment->cluster.system)->answers_by_program)
        return 0;
    for (node_set left = search->stale & ~search->updated; left; left &= left - 1) {
        const char *name = audit_node_name(audit, node_set_first(left));
        bool may_be_cache =
            !audit->experiment->workload.is_insert_only && !has_changed(audit->setup.history, name);
        node_set_put(&stopped, node_set_first(left),
                     !may_be_cache &&
                         has_copied(audit->setup.history, name, audit->findings->baseline.end_ns));
    }
    return stopped;
}

static bool must_come_back(const struct experiment *experiment)
{
    return experiment_expects(experiment, EXPECT_COME_BACK) ||
           (experiment->audit.is_replicated && experiment_expects(experiment, EXPECT_SERVES_AGAIN));
}

/* Returns the stale nodes that have not received any write of the audit, although they could. */
static node_set find_stuck(const struct keys_search *search)
{
    const struct audit *audit = search->audit;
    node_set stuck = 0;
    if (!search->updated || !keys_is_healed(audit) || keys_must_stop(search) ||
        audit->findings->keys.split_off)
        return 0;
    const char *current = audit_node_name(audit, node_set_first(search->updated));
    for (node_set left = search->stale & ~search->updated & audit->members; left;
         left &= left - 1) {
        size_t node = node_set_first(left);
        node_set_put(&stuck, node,
                     !keys_may_be_shards(audit, current, audit_node_name(audit, node)));
    }
    return stuck;
}

static void note_divergence(const struct keys_search *search)
{
    const struct audit *audit = search->audit;
    struct check_anomaly *found = &audit->findings->keys.anomalies[ANOMALY_DIVERGENCE];
    node_set stuck = find_stuck(search);
    struct text names = {0};
    if (!stuck)
        return;
    audit_append_names(audit, stuck, &names);
    found->count = node_set_count(stuck);
    found->node = node_set_first(stuck);
    found->at_ns = audit->faults_end_ns ?: audit->findings->began_ns;
    snprintf(found->summary, sizeof(found->summary),
             "the replicas disagree: %.200s kept returning old data, and received no new write in "
             "%.0f s",
             text_get(&names), (double)search->awaited_ns / (double)NS_PER_S);
    text_free(&names);
}

void keys_await_replicas(struct keys_search *search)
{
    const struct experiment *experiment = search->audit->experiment;
    uint64_t reunion_ns = keys_find_reunion_ns(search->audit);
    bool must_agree = experiment_expects(experiment, EXPECT_AGREEMENT);
    if (must_agree && search->awaited_ns < reunion_ns && find_stuck(search))
        keys_confirm_divergence(search, reunion_ns - search->awaited_ns);
    if (must_come_back(experiment) && find_stopped(search))
        keys_await_agreement(search, times_extend_ns(&experiment->audit, TIMES_RECONNECTION_NS));
}

void keys_report_replicas(const struct keys_search *search)
{
    const struct audit *audit = search->audit;
    struct check_audit *findings = audit->findings;
    struct text names = {0};
    node_set stopped = keys_must_stop(search) ? 0 : find_stopped(search);
    note_divergence(search);
    if (stopped && must_come_back(audit->experiment)) {
        audit_append_names(audit, stopped, &names);
        findings->stale_replica.node = node_set_first(stopped);
        snprintf(
            findings->stale_replica.reason, sizeof(findings->stale_replica.reason),
            "%.200s had returned other nodes' writes before the faults, but did not do so again",
            text_get(&names));
    } else if (search->stale && !findings->keys.split_off) {
        audit_append_names(audit, search->stale, &names);
        snprintf(findings->warning, sizeof(findings->warning), "at the end, %.200s still %s%s",
                 text_get(&names),
                 audit->experiment->workload.is_insert_only
                     ? "lacked the newest key"
                     : "returned values that had been overwritten",
                 stopped ? "; to make that a failure, expect 'all nodes come back'" : "");
    }
    text_free(&names);
}
