/* The expectation "recovers within DURATION".
 *
 * A node has recovered when it acknowledges a write again. A node that is never sent a write only
 * has to answer. In a cluster with read-only replicas, each node has to answer and some node has to
 * acknowledge a write, because a failover may move the writable role.
 *
 * Writes can also be rare. A node that was sent none in time, and let none fail or hang, is
 * treated like a replica.
 *
 * The cluster has to recover after every heal that leaves no fault active. The last heal decides
 * whether the expectation was tested. An earlier one can only fail, and only if the next fault
 * came later than the deadline.
 *
 * The cluster is blamed only for operations that were sent to it. If the deadline passed while no
 * operation was in flight, for example while a client's program restarted, the verdict is unknown.
 */
#include <stdio.h>
#include <string.h>

#include "chaos/check/data/collections.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/limits.h"

enum { REPLICA_REFUSALS_MIN = 3 };

struct service {      /* what is expected to recover */
    const char *node; /* NULL stands for any node. */
    bool writes;      /* Only acknowledged writes count, rather than any response. */
};

struct calm { /* a time without faults that follows a heal */
    uint64_t healed_ns, end_ns;
    const struct check_period *last;
    bool is_final;
    char name[40]; /* such as "the last heal" */
};

struct recovery {
    struct service service;
    size_t failed;     /* operations after the heal that did not succeed */
    size_t refused;    /* those of them that certainly had no effect */
    size_t tried;      /* operations that began after the heal */
    uint64_t first_ns; /* when the first one succeeded, or HISTORY_NEVER */
    uint64_t last_ns;  /* when the latest one did */
    uint64_t failing_from_ns,
        failing_until_ns; /* the failures since last_ns; 0 if there are none */
    /* The worst relapse: a gap between two successes that was longer than allowed and had failures
     * in it. It is proven if the failures alone span more than the allowed time. */
    uint64_t gap_ns, gap_from_ns;
    bool gap_proven;
    bool may_be_standby; /* It refused writes, which may be correct, and was sent no reads. */
    bool overdue; /* before the first success, an operation waited or failed past the deadline */
};

static bool is_attempt(const struct checker *checker, struct service service,
                       const struct history_operation *operation)
{
    if (service.node && strcmp(operation->node, service.node) != 0)
        return false;
    /* A comparison that found another value is neither an acknowledged write nor a failure.
 * A busy lock is a success, however, because a client may have to wait long for its turn. */
    return !service.writes || operation_takes(operation->function, OPERATION_TAKES_OWNER) ||
           history_is_acknowledged_write(checker->history, operation) ||
           (!history_only_reads(checker->history, operation) && !history_is_answered(operation));
}

static void note_success(struct recovery *recovery, uint64_t now_ns, uint64_t within_ns)
{
    uint64_t gap_ns = now_ns > recovery->last_ns ? now_ns - recovery->last_ns : 0;
    bool proven = recovery->failing_until_ns - recovery->failing_from_ns > within_ns;
    if (recovery->last_ns && recovery->failing_from_ns && gap_ns > within_ns &&
        (proven == recovery->gap_proven ? gap_ns > recovery->gap_ns : proven)) {
        recovery->gap_ns = gap_ns;
        recovery->gap_from_ns = recovery->last_ns;
        recovery->gap_proven = proven;
    }
    recovery->failing_from_ns = recovery->failing_until_ns = 0;
    recovery->last_ns += gap_ns;
}

static void note_failure(struct recovery *recovery, const struct history_operation *operation,
                         uint64_t end_ns)
{
    uint64_t settled_ns = operation->settled_ns < end_ns ? operation->settled_ns : end_ns;
    if (operation->invoke_ns <= recovery->last_ns || operation->invoke_ns > end_ns)
        return;
    if (!recovery->failing_from_ns)
        recovery->failing_from_ns = operation->invoke_ns;
    if (settled_ns > recovery->failing_until_ns)
        recovery->failing_until_ns = settled_ns;
}

static struct recovery find_recovery(const struct checker *checker, struct service service,
                                     const struct calm *calm)
{
    uint64_t healed_ns = calm->healed_ns, end_ns = calm->end_ns;
    uint64_t within_ns = checker->expectation->within_ns, deadline_ns = healed_ns + within_ns;
    struct recovery recovery = {.service = service, .first_ns = HISTORY_NEVER};
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        if (operation->invoke_ns < healed_ns || !is_attempt(checker, service, operation))
            continue;
        /* The next fault may have hit the operation, unless it had already waited for long. */
        bool is_cut_short = !calm->is_final && operation->settled_ns > end_ns;
        if (is_cut_short && operation->invoke_ns + within_ns / 2 > end_ns)
            continue;
        bool succeeded = history_is_answered(operation) && !is_cut_short;
        recovery.tried++;
        recovery.overdue |= operation->invoke_ns < recovery.first_ns &&
                            operation->settled_ns > deadline_ns &&
                            (!succeeded || operation->invoke_ns <= deadline_ns);
        if (!succeeded) {
            recovery.failed++;
            recovery.refused += operation->outcome == HISTORY_FAIL;
            note_failure(&recovery, operation, end_ns);
            continue;
        }
        if (operation->return_ns < recovery.first_ns)
            recovery.first_ns = operation->return_ns;
        note_success(&recovery, operation->return_ns, within_ns);
    }
    note_success(&recovery, end_ns, within_ns);
    return recovery;
}

/* ---- what has to recover --------------------------------------------------------------------- */

struct node_writes {
    size_t sent, ever_acknowledged;        /* in the whole run */
    size_t answered, acknowledged, failed; /* before the first fault */
    bool has_just_read;                    /* Its latest operation was an answered read. */
    size_t refusals; /* writes that failed right after such a read, before it acknowledged any */
};

/* Random faults can begin before a replica has received any request. It then shows itself by
 * refusing writes between the reads that it answers. */
static void note_refusal(struct node_writes *node, const struct history_operation *operation,
                         bool writes)
{
    bool is_answered = history_is_answered(operation);
    node->refusals += node->has_just_read && writes && !is_answered &&
                      operation->outcome == HISTORY_FAIL && !node->ever_acknowledged;
    node->has_just_read = !writes && is_answered;
}

/* Returns how many services it filled in: one for each live member, and perhaps one for the
 * cluster. */
static size_t list_services(const struct checker *checker, const struct calm *calm,
                            struct service *services, size_t *live)
{
    const struct check_timeline *timeline = checker->timeline;
    struct node_writes nodes[EXPERIMENT_NODES_MAX] = {0};
    bool has_replica = false;
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        size_t node = checker_node_index(checker, operation->node);
        if (node == CHECKER_NO_NODE)
            continue;
        bool writes = !history_only_reads(checker->history, operation);
        nodes[node].sent += writes;
        note_refusal(&nodes[node], operation, writes);
        has_replica |= fault_policy_of(checker->expectation)->faults_overlap &&
                       nodes[node].refusals >= REPLICA_REFUSALS_MIN;
        nodes[node].ever_acknowledged += history_is_acknowledged_write(checker->history, operation);
        if (operation->settled_ns >= checker->begin_ns)
            continue;
        nodes[node].answered += history_is_answered(operation);
        nodes[node].acknowledged += history_is_acknowledged_write(checker->history, operation);
        nodes[node].failed += writes && !history_is_answered(operation);
    }
    for (size_t node = 0; node < timeline->node_count; node++)
        has_replica |=
            nodes[node].answered > 0 && nodes[node].acknowledged == 0 &&
            nodes[node].failed >= (nodes[node].ever_acknowledged ? REPLICA_REFUSALS_MIN : 1);
    *live = 0;
    for (size_t node = 0; node < timeline->node_count; node++)
        if ((node_set_has(calm->last->alive, node) || node_set_has(calm->last->restarting, node)) &&
            !node_set_has(timeline->clientless, node) &&
            progress_is_member(timeline, node, calm->healed_ns, calm->end_ns))
            services[(*live)++] = (struct service){.node = timeline->nodes[node],
                                                   .writes = !has_replica && nodes[node].sent > 0};
    services[*live] = (struct service){.writes = true};
    return *live + has_replica;
}

/* Whether the workload only writes, and some node refused its writes from the beginning. No read
 * then shows whether a node that refuses writes is a healthy standby or is broken. */
static bool may_have_unread_standby(const struct checker *checker)
{
    struct node_writes nodes[EXPERIMENT_NODES_MAX] = {0};
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        size_t node = checker_node_index(checker, operation->node);
        if (node == CHECKER_NO_NODE || operation->replaces_write)
            continue;
        if (history_only_reads(checker->history, operation))
            return false;
        bool is_early = operation->settled_ns < checker->begin_ns;
        nodes[node].ever_acknowledged += history_is_answered(operation);
        nodes[node].acknowledged += is_early && history_is_answered(operation);
        nodes[node].failed += is_early && operation->outcome == HISTORY_FAIL;
        nodes[node].refusals += operation->outcome == HISTORY_FAIL;
    }
    for (size_t i = 0; i < checker->timeline->node_count; i++) {
        const struct node_writes *node = &nodes[i];
        size_t refusals =
            fault_policy_of(checker->expectation)->faults_overlap ? node->refusals : node->failed;
        if (node->ever_acknowledged ? !node->acknowledged && node->failed >= REPLICA_REFUSALS_MIN
                                    : refusals > 0)
            return true;
    }
    return false;
}

/* Whether the node missed the deadline only because it was sent no write in time. That excuse does
 * not hold if a write hung there from before the heal until past the deadline, and none
 * succeeded. */
static bool had_rare_writes(const struct checker *checker, const struct recovery *recovery,
                            uint64_t healed_ns)
{
    uint64_t deadline_ns = healed_ns + checker->expectation->within_ns;
    for (size_t i = 0; recovery->first_ns == HISTORY_NEVER && i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        if (operation->invoke_ns < healed_ns && operation->settled_ns > deadline_ns &&
            is_attempt(checker, recovery->service, operation))
            return false;
    }
    return !recovery->failed && !recovery->overdue && recovery->first_ns > deadline_ns;
}

/* ---- the verdict ----------------------------------------------------------------------------- */

static const char *name_of(const struct recovery *recovery)
{
    return recovery->service.node ? recovery->service.node : "the cluster";
}

static void add_failures(struct checker *checker, struct service service, uint64_t from_ns,
                         uint64_t for_ns)
{
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        if (operation->invoke_ns >= from_ns && operation->invoke_ns - from_ns < for_ns &&
            !history_is_answered(operation) && is_attempt(checker, service, operation))
            checker_add_example(checker, i);
    }
}

/* Concludes with a failure and returns true if the run proves one. */
static bool blame(struct checker *checker, const struct recovery *recovery, const struct calm *calm)
{
    if (recovery->may_be_standby)
        return false;
    uint64_t within_ns = checker->expectation->within_ns;
    uint64_t healed_ns = calm->healed_ns, end_ns = calm->end_ns;
    bool writes = recovery->service.writes, never = recovery->first_ns == HISTORY_NEVER;
    bool overdue =
        recovery->overdue &&
        !progress_stalls_explain(checker, healed_ns, never ? end_ns : recovery->first_ns);
    const char *served = writes ? "acknowledged writes" : "served";
    if (overdue && never) {
        add_failures(checker, recovery->service, healed_ns, end_ns - healed_ns);
        checker_conclude(checker, CAUSE_VIOLATION, "%s %s in the %.2f s after %s",
                         name_of(recovery), writes ? "acknowledged no write" : "served nothing",
                         checker_seconds(end_ns - healed_ns), calm->name);
    } else if (overdue && recovery->first_ns - healed_ns > within_ns) {
        add_failures(checker, recovery->service, healed_ns, recovery->first_ns - healed_ns);
        checker_conclude(checker, CAUSE_VIOLATION, "%s %s again %.2f s after %s (%.3g s allowed)",
                         name_of(recovery), served, checker_seconds(recovery->first_ns - healed_ns),
                         calm->name, checker_seconds(within_ns));
    } else if (recovery->gap_proven &&
               !progress_stalls_explain(checker, recovery->gap_from_ns,
                                        recovery->gap_from_ns + recovery->gap_ns)) {
        add_failures(checker, recovery->service, recovery->gap_from_ns, recovery->gap_ns);
        checker_conclude(
            checker, CAUSE_VIOLATION,
            "%s %s again, but then stopped for %.2f s, beginning %.2f s after %s (%.3g s allowed)",
            name_of(recovery), served, checker_seconds(recovery->gap_ns),
            checker_seconds(recovery->gap_from_ns - healed_ns), calm->name,
            checker_seconds(within_ns));
    }
    return checker->result->verdict == CHECK_FAIL;
}

/* A node that hangs keeps its clients waiting for reads, so it may be sent too few writes. */
static bool blame_reads(struct checker *checker, const struct recovery *writes,
                        const struct calm *calm)
{
    if (!writes->service.writes || writes->may_be_standby)
        return false;
    struct recovery all =
        find_recovery(checker, (struct service){.node = writes->service.node}, calm);
    return all.gap_proven && blame(checker, &all, calm);
}

/* Concludes with unknown and returns true unless the run proves a recovery. */
static bool doubt(struct checker *checker, const struct recovery *recovery, uint64_t healed_ns,
                  uint64_t end_ns)
{
    uint64_t within_ns = checker->expectation->within_ns;
    const char *kind = recovery->service.writes ? "write" : "operation";
    static const char advice[] = "raise the workload's 'rate' or shorten its 'timeout'";
    if (recovery->first_ns == HISTORY_NEVER && end_ns - healed_ns <= within_ns)
        checker_untested(checker, CAUSE_NO_SERVICE,
                         "%s had not recovered when the run ended %.2f s after the last "
                         "heal; make the 'duration' longer",
                         name_of(recovery), checker_seconds(end_ns - healed_ns));
    else if (recovery->may_be_standby &&
             (recovery->first_ns - healed_ns > within_ns || recovery->gap_ns))
        checker_untested(checker, CAUSE_NO_SERVICE,
                         "%s refused writes after the heal, but it may be a healthy standby; "
                         "use a workload that also reads",
                         name_of(recovery));
    else if (recovery->tried == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no %s was sent to %s after the heal; give every node a client, "
                         "%s",
                         kind, name_of(recovery), advice);
    else if (recovery->first_ns - healed_ns > within_ns)
        checker_untested(
            checker, recovery->first_ns == HISTORY_NEVER ? CAUSE_NO_SERVICE : CAUSE_DRAWN_FAULTS,
            "%s may have recovered in time, but no %s was pending there "
            "when the %.3g s ran out; %s",
            name_of(recovery), kind, checker_seconds(within_ns), advice);
    else if (recovery->gap_ns)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no %s succeeded on %s for %.2f s after it had recovered, but "
                         "too few were sent to blame it; %s",
                         kind, name_of(recovery), checker_seconds(recovery->gap_ns), advice);
    else
        return false;
    return true;
}

/* Only live nodes are checked, so the summary names the others. */
static void name_absent_nodes(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct check_period *last = &timeline->periods[timeline->count - 1];
    struct text names = {0};
    size_t count = 0, length = strlen(checker->result->summary);
    for (size_t node = 0; node < timeline->node_count; node++)
        if (last->exit[node] == CHECK_EXIT_SHUTDOWN && last->membership[node] == CHECK_MEMBER)
            text_append(&names, "%s%s", count++ ? ", " : "", timeline->nodes[node]);
    if (count > 0)
        snprintf(checker->result->summary + length, sizeof(checker->result->summary) - length,
                 "; %s shut down and %s never restarted", text_get(&names),
                 count == 1 ? "was" : "were");
    text_free(&names);
}

static void check_services(struct checker *checker, const struct calm *calm)
{
    uint64_t healed_ns = calm->healed_ns, end_ns = calm->end_ns;
    struct service services[EXPERIMENT_NODES_MAX + 1];
    struct recovery recoveries[EXPERIMENT_NODES_MAX + 1] = {0};
    size_t live, count = list_services(checker, calm, services, &live), slowest = 0;
    if (live == 0) {
        checker_untested(checker, CAUSE_NO_SERVICE,
                         "no node was running at the end; add a 'restart' step");
        return;
    }
    bool has_standby = may_have_unread_standby(checker);
    for (size_t i = 0; i < count; i++) {
        recoveries[i] = find_recovery(checker, services[i], calm);
        if (i < live && services[i].writes && had_rare_writes(checker, &recoveries[i], healed_ns)) {
            services[i].writes = false;
            recoveries[i] = find_recovery(checker, services[i], calm);
            count = live + 1; /* Some node must acknowledge a write instead. */
        }
        if (i < live && has_standby && recoveries[i].refused > 0) {
            recoveries[i].may_be_standby = true;
            count = live + 1;
        }
        if (recoveries[i].first_ns >= recoveries[slowest].first_ns)
            slowest = i;
    }
    if (blame(checker, &recoveries[slowest], calm))
        return;
    for (size_t i = 0; i < count; i++)
        if (blame(checker, &recoveries[i], calm) || blame_reads(checker, &recoveries[i], calm))
            return;
    /* A definite failure of one node takes precedence over an unknown result for another. */
    for (size_t i = 0; i < count; i++)
        if (doubt(checker, &recoveries[i], healed_ns, end_ns) &&
            checker->result->cause == CAUSE_NO_SERVICE)
            return;
    for (size_t i = 0; i < count; i++)
        if (doubt(checker, &recoveries[i], healed_ns, end_ns))
            return;
    checker_conclude(checker, CAUSE_NONE,
                     "all %zu live nodes served again within %.2f s, %s last (%.3g s allowed)",
                     live, checker_seconds(recoveries[slowest].first_ns - healed_ns),
                     services[slowest].node ? services[slowest].node : "writes",
                     checker_seconds(checker->expectation->within_ns));
}

static bool is_calm(const struct check_period *period)
{
    return !period->faulty || period->only_restarting;
}

uint64_t checker_last_heal_ns(const struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    size_t after = timeline->count; /* the first period after the last faulty one */
    while (after > 0 && is_calm(&timeline->periods[after - 1]))
        after--;
    return after == 0                 ? 0
           : after == timeline->count ? HISTORY_NEVER
                                      : timeline->periods[after].begin_ns;
}

/* Returns when the cluster first served, or HISTORY_NEVER. Recovery is not required before then. */
static uint64_t first_service_ns(const struct checker *checker)
{
    uint64_t answered_ns = HISTORY_NEVER;
    bool has_writes = false;
    for (size_t i = 0; i < checker->history->count; i++) {
        const struct history_operation *operation = &checker->history->operations[i];
        if (history_is_acknowledged_write(checker->history, operation))
            return operation->return_ns;
        has_writes |= !history_only_reads(checker->history, operation);
        if (history_is_answered(operation) && answered_ns == HISTORY_NEVER)
            answered_ns = operation->return_ns;
    }
    return has_writes ? HISTORY_NEVER : answered_ns;
}

/* Stops at the first failure. Returns how often the cluster had recovered in time until then. */
static size_t check_earlier_heals(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    uint64_t served_ns = first_service_ns(checker), healed_ns = 0;
    size_t recoveries = 0;
    for (size_t i = 1; i < timeline->count && checker->result->verdict != CHECK_FAIL; i++) {
        const struct check_period *period = &timeline->periods[i], *before = period - 1;
        if (is_calm(period) && !is_calm(before))
            healed_ns = period->begin_ns;
        if (is_calm(period) || !is_calm(before) || healed_ns <= served_ns ||
            period->begin_ns <= healed_ns + checker->expectation->within_ns + PROGRESS_MARGIN_NS)
            continue;
        struct calm calm = {healed_ns, period->begin_ns - PROGRESS_MARGIN_NS, .last = before};
        snprintf(calm.name, sizeof(calm.name), "the heal at %.2f s",
                 checker_time(checker, healed_ns));
        check_services(checker, &calm);
        recoveries += checker->result->verdict == CHECK_PASS;
    }
    return recoveries;
}

void checker_recovers(struct checker *checker)
{
    struct check_result *result = checker->result;
    uint64_t healed_ns = checker_last_heal_ns(checker);
    size_t earlier = check_earlier_heals(checker);
    if (result->verdict == CHECK_FAIL)
        return;
    if (healed_ns == 0) {
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "the run had no fault; add one to the timeline");
    } else if (healed_ns == HISTORY_NEVER) {
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "faults were active until the end of the run; end them with "
                         "'heal', 'clear', 'resume' or 'restart'");
    } else {
        const struct check_period *last = &checker->timeline->periods[checker->timeline->count - 1];
        check_services(checker,
                       &(struct calm){healed_ns, last->end_ns, last, true, "the last heal"});
        name_absent_nodes(checker);
    }
    size_t length = strlen(result->summary);
    if (result->verdict == CHECK_PASS && earlier > 0)
        snprintf(result->summary + length, sizeof(result->summary) - length,
                 "; they also recovered after %zu earlier heal%s", CHECK_PLURAL(earlier));
}
