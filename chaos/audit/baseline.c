/* Compares the cluster at the end with its baseline, one service at a time.
 *
 * Roles may have moved, so a node that has stopped providing a service is excused if another one
 * has begun to. If all nodes provided it, each of them therefore has to do so again. Nodes that
 * were left down, were removed or have exited owe nothing.
 *
 * The baseline of writes comes from the load, because a write of our own would change the data. */
#include <stdio.h>
#include <string.h>

#include "chaos/audit/internal.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/type.h"

/* The services from SERVICE_PROBES on are the probes, in their order. */
enum { SERVICE_RESPONSES, SERVICE_READS, SERVICE_WRITES, SERVICE_PROBES };

/* The nodes whose last request within some time succeeded, and those whose last one failed. */
struct outcomes {
    node_set served, failed;
};

static bool is_request_of(const struct audit *audit, size_t service,
                          const struct history_operation *operation)
{
    const struct history *history = audit->setup.history;
    if (service >= SERVICE_PROBES)
        return !strcmp(operation->key,
                       audit->experiment->probes[service - SERVICE_PROBES].workload.probe);
    if (history_only_reads(history, operation))
        return service == SERVICE_READS;
    /* A replica may answer a comparison that has nothing to write, and a leader may refuse one. */
    bool compares = operation_type_of(operation->function)->is_conditional &&
                    !operation_takes(operation->function, OPERATION_TAKES_OWNER);
    return service == SERVICE_WRITES &&
           (history_is_answered(operation) ? history_is_acknowledged_write(history, operation)
                                           : !compares);
}

/* A fault can take effect just before its period begins, so the last failures do not count. */
static struct outcomes find_outcomes(const struct audit *audit, size_t service, uint64_t from_ns,
                                     uint64_t until_ns)
{
    const struct history *history =
        service < SERVICE_PROBES ? audit->setup.history : audit->setup.probes;
    struct outcomes last = {0};
    for (size_t i = history->count; i-- > 0 && history->operations[i].invoke_ns >= from_ns;) {
        const struct history_operation *operation = &history->operations[i];
        bool is_served = history_is_answered(operation);
        if (operation->settled_ns + (is_served ? 0 : PROGRESS_MARGIN_NS) >= until_ns ||
            !is_request_of(audit, service, operation))
            continue;
        for (size_t node = 0; node < audit->experiment->cluster.node_count; node++)
            if (!node_set_has(last.served | last.failed, node) &&
                strcmp(operation->node, audit_node_name(audit, node)) == 0)
                node_set_put(is_served ? &last.served : &last.failed, node, true);
    }
    return last;
}

/* ---- before the faults ----------------------------------------------------------------------- */

node_set audit_find_readable(const struct audit_setup *setup, node_set nodes)
{
    const struct experiment *experiment = setup->experiment;
    struct audit audit = {.setup = *setup, .experiment = experiment};
    struct history_operation outcome;
    node_set readable = 0;
    for (size_t node = 0; node < experiment->cluster.node_count; node++) {
        audit.deadline_ns = audit_now_ns(&audit) + experiment->workload.timeout_ns;
        if (node_set_has(nodes, node))
            node_set_put(&readable, node, audit_try_read(&audit, node, &outcome));
    }
    return readable;
}

/* The load may show more nodes than were found before it, or that a role has moved. */
static void update(const struct audit *audit, size_t service, node_set *nodes)
{
    struct outcomes last = find_outcomes(audit, service, 0, audit->findings->baseline.end_ns);
    node_set later = (*nodes | last.served) & ~last.failed;
    if (node_set_count(later) >= node_set_count(*nodes))
        *nodes = later;
}

void audit_complete_baseline(struct audit *audit)
{
    struct check_baseline *baseline = &audit->findings->baseline;
    if (audit->setup.baseline)
        *baseline = *audit->setup.baseline;
    baseline->has_leader = audit->experiment->cluster.leader_line; /* The load waited for one. */
    baseline->end_ns = UINT64_MAX;
    for (size_t i = audit->setup.period_count; i-- > 0;)
        if (audit->setup.periods[i].faulty)
            baseline->end_ns = audit->setup.periods[i].begin_ns;
    baseline->reads_own_write = writes_were_read(audit->setup.history, baseline->end_ns);
    update(audit, SERVICE_READS, &baseline->reads);
    update(audit, SERVICE_WRITES, &baseline->writes);
    for (size_t i = 0; i < audit->experiment->probe_count; i++) {
        update(audit, SERVICE_PROBES + i, &baseline->probes[i]);
        audit->has_served |= baseline->probes[i] != 0;
    }
}

/* ---- after them ------------------------------------------------------------------------------ */

static node_set find_obliged(const struct audit *audit)
{
    const struct check_period *last = &audit->setup.periods[audit->setup.period_count - 1];
    node_set nodes = 0;
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++)
        node_set_put(&nodes, node, check_belongs(last->membership[node]));
    return nodes & audit->up & ~audit->down;
}

static bool try_service(struct audit *audit, size_t service, size_t node,
                        struct history_operation *outcome)
{
    if (service >= SERVICE_PROBES)
        return audit_try_probe(audit, service - SERVICE_PROBES, node, outcome);
    if (service == SERVICE_RESPONSES)
        return audit->setup.operations->responds(audit->setup.context, node, outcome);
    if (service == SERVICE_READS)
        return audit_try_read(audit, node, outcome);
    return workload_type_of(audit->experiment->workload.kind)->data == WORKLOAD_DATA_LOCKS
               ? audit_try_lock(audit, node, outcome)
               : audit_try_write(audit, node, outcome);
}

static void describe(const struct audit *audit, size_t service, node_set nodes, const char *error,
                     struct text *out)
{
    static const char *const verbs[] = {"responded", "served reads", "accepted writes"};
    text_clear(out);
    audit_append_names(audit, nodes, out);
    if (service < SERVICE_PROBES)
        text_append(out, " had %s", verbs[service]);
    else
        text_append(out, " had answered the probe %s",
                    audit->experiment->probes[service - SERVICE_PROBES].workload.probe);
    text_append(out, " before the faults, but did not do so again%s%s", *error ? ": " : "", error);
}

/* A request is sent only to nodes for which the load and the audit have shown nothing yet. */
static void await_service(struct audit *audit, size_t service, node_set before, node_set candidates)
{
    node_set now = find_outcomes(audit, service, audit->faults_end_ns, UINT64_MAX).served;
    struct text reason = {0};
    if (service == SERVICE_READS && audit->findings->read)
        now = audit->findings->read;
    while (audit->findings->service == CHECK_SERVICE_RESUMED) {
        node_set obliged = find_obliged(audit), owing = before & obliged;
        struct history_operation example = {0};
        now &= obliged;
        for (size_t node = 0; node < audit->experiment->cluster.node_count &&
                              node_set_count(now) < node_set_count(owing);
             node++) {
            struct history_operation outcome = {0};
            if (!node_set_has((before | candidates) & obliged & ~now, node))
                continue;
            if (try_service(audit, service, node, &outcome))
                now |= node_set_of(node);
            else if (node_set_has(owing, node) && !example.reason[0])
                example = outcome;
        }
        if (node_set_count(now) >= node_set_count(owing))
            break;
        describe(audit, service, owing & ~now, example.reason, &reason);
        if (!audit_retry(audit, audit->deadline_ns, text_get(&reason)))
            audit_report_outage(audit, text_get(&reason));
    }
    text_free(&reason);
}

/* A cluster with nodes that are down may be unable to replace its leader. The time for an election
 * counts from the last fault. */
static void await_leader(struct audit *audit)
{
    static const char reason[] = "no node was the leader, although one was before the faults";
    node_set leaders = 0;
    uint64_t from_ns = audit->faults_end_ns ?: audit->findings->began_ns;
    while (audit->findings->service == CHECK_SERVICE_RESUMED && !audit->down) {
        audit_find_leaders(audit, &leaders, &(struct error){0});
        if (leaders)
            return;
        if (!audit_retry(audit, from_ns + audit->experiment->audit.within_ns, reason))
            audit_report_outage(audit, reason);
    }
}

void audit_await_settled_roles(struct audit *audit)
{
    struct check_audit *findings = audit->findings;
    struct error reason = {0};
    node_set leaders;
    if (!findings->baseline.has_single_leader || !findings->service_is_expected)
        return;
    do {
        if (audit_find_leaders(audit, &leaders, &reason) || node_set_count(leaders) < 2)
            return;
    } while (audit_retry(audit, audit->deadline_ns, reason.message));
    snprintf(findings->warning, sizeof(findings->warning),
             "several nodes still led at the end: expect 'at most one leader' if that is an error");
}

/* Without a baseline, a node that refuses writes may be a replica, or may be broken. It gets the
 * usual time to recover, and then a control run decides. The built-in systems with a leader are
 * known to need only one writer. */
static void await_unknown_writers(struct audit *audit)
{
    const struct experiment_cluster *cluster = &audit->experiment->cluster;
    struct check_audit *findings = audit->findings;
    struct outcomes before = find_outcomes(audit, SERVICE_WRITES, 0, findings->baseline.end_ns);
    struct outcomes after = find_outcomes(audit, SERVICE_WRITES, audit->faults_end_ns, UINT64_MAX);
    node_set unknown = after.failed & ~(before.served | before.failed) & find_obliged(audit);
    bool has_one_writer = findings->baseline.has_leader && node_set_count(after.served) < 2 &&
                          (before.served || !system_type_of(cluster->system)->answers_by_program);
    if (!unknown || has_one_writer || findings->service != CHECK_SERVICE_RESUMED ||
        findings->baseline.end_ns == UINT64_MAX || (before.served && before.failed))
        return;
    if (cluster_type_of(cluster->network)->adopts_nodes || !findings->service_is_expected) {
        if (!findings->warning[0])
            snprintf(findings->warning, sizeof(findings->warning),
                     "%s did not accept writes at the end: begin the faults later, so that Sever "
                     "can tell "
                     "whether it did before them",
                     audit_node_name(audit, node_set_first(unknown)));
        return;
    }
    do {
        struct history_operation outcome;
        for (size_t node = 0; node < cluster->node_count; node++)
            if (node_set_has(find_obliged(audit) & ~after.served, node))
                node_set_put(&after.served, node,
                             try_service(audit, SERVICE_WRITES, node, &outcome));
        if (!(unknown & find_obliged(audit) & ~after.served))
            return;
    } while (
        audit_retry(audit, audit->deadline_ns,
                    "some nodes refuse writes, and the faults began too early for a baseline"));
    findings->accepting = find_obliged(audit) & after.served;
    findings->refusing = find_obliged(audit) & ~after.served;
}

void audit_compare_with_baseline(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    const struct check_baseline *baseline = &audit->findings->baseline;
    if (audit_may_serve_in_part(audit) || audit->findings->found_garbage)
        return;
    if (experiment->workload.is_absent && !audit->up)
        audit_report_outage(audit, "");
    if ((experiment->workload.is_absent || experiment->cluster.is_stack) &&
        audit->setup.operations->responds)
        await_service(audit, SERVICE_RESPONSES, audit->up, 0);
    await_service(audit, SERVICE_READS, baseline->reads,
                  audit->running & ~experiment->cluster.clientless);
    await_service(audit, SERVICE_WRITES, baseline->writes, audit->running);
    for (size_t i = 0; i < experiment->probe_count; i++)
        await_service(audit, SERVICE_PROBES + i, baseline->probes[i],
                      ~experiment->probes[i].workload.skipped_nodes);
    if (baseline->has_leader)
        await_leader(audit);
    await_unknown_writers(audit);
}
