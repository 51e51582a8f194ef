/* Runs the stages of the audit. They wait through waiting.h, and all build on context.c. */
#include <errno.h>
#include <string.h>

#include "chaos/audit/anomalies.h"
#include "chaos/audit/settling.h"
#include "chaos/audit/workloads.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"

static void study_periods(struct audit *audit)
{
    const struct experiment_cluster *cluster = &audit->experiment->cluster;
    const struct check_period *last = &audit->setup.periods[audit->setup.period_count - 1];
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++) {
        bool runs = node_set_has(last->alive | last->restarting, node);
        if (runs && last->membership[node] != CHECK_NO_MEMBER)
            audit->running |= node_set_of(node);
        if (last->membership[node] == CHECK_MEMBER)
            audit->members |= node_set_of(node);
        node_set_put(&audit->crashed, node, last->exit[node] == CHECK_EXIT_UNEXPECTED);
        bool is_whole = runs && !node_set_has(last->incomplete, node);
        node_set_put(&audit->down, node, !is_whole && last->membership[node] != CHECK_NO_MEMBER);
        for (const struct check_period *period = audit->setup.periods; period <= last; period++)
            audit->had_restarts |= node_set_has(period->restarting & ~cluster->unqueried, node);
    }
    audit->up = audit->running;
    audit->running &= ~cluster->unqueried;
    audit->members &= ~(cluster->clientless | last->incomplete);
}

static node_set find_serving_nodes(const struct audit *audit, const struct history *history)
{
    node_set nodes = 0;
    for (size_t node = 0; history && node < audit->experiment->cluster.node_count; node++)
        for (size_t i = 0; i < history->count && !node_set_has(nodes, node); i++)
            if (history_is_answered(&history->operations[i]) &&
                strcmp(history->operations[i].node, audit_node_name(audit, node)) == 0)
                nodes |= node_set_of(node);
    return nodes;
}

static void examine_workload(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    const struct workload_type *type = workload_type_of(experiment->workload.kind);
    const struct audit_workload *own = audit->workload;
    bool has_data = type->reads_final ||
                    (audit->writes.count && experiment_workload_has_reads(&experiment->workload));
    for (size_t node = 0; node < experiment->cluster.node_count; node++)
        audit->copies[node].presence = memory_allocate_zeroed(audit->writes.count + 1, 1);
    if (!experiment->workload.has_opening_total)
        audit_mark_invented_values(audit);
    settling_run_stages(audit, SETTLING_BEFORE_WRITES);
    if (type->drains)
        audit_drain_queue(audit);
    else if (own->read_data)
        own->read_data(audit);
    else if (has_data && !settling_replaces_replicas(audit))
        audit_replicas(audit);
    audit_find_vanished_data(audit);
    if (own->find_surplus)
        own->find_surplus(audit);
    if (own->await_change)
        own->await_change(audit);
    else
        audit_writes(audit, has_data);
}

/* Audits a run whose only load is a command, so that Sever has no requests to send. It reports an
 * outage if the nemesis waited for restarted nodes and no node became ready. */
static void audit_readiness(struct audit *audit)
{
    const struct check_period *last = &audit->setup.periods[audit->setup.period_count - 1];
    if (last->alive || !last->restarting ||
        last->end_ns - last->begin_ns < audit->experiment->cluster.ready_within_ns) {
        *audit->findings = (struct check_audit){.baseline = audit->findings->baseline,
                                                .stale_replica = audit->findings->stale_replica,
                                                .invariant = audit->findings->invariant,
                                                .traffic = audit->findings->traffic,
                                                .watched_ns = audit->findings->watched_ns};
        return;
    }
    audit_report_outage(audit, "no node had become ready again");
}

static void run_all_stages(struct audit *audit, bool sends_requests)
{
    if (experiment_workload_has_clients(&audit->experiment->workload))
        examine_workload(audit);
    audit_probes(audit);
    if (sends_requests || audit->findings->service_is_expected)
        audit_compare_with_baseline(audit);
    audit_traffic(audit);
    audit_replication(audit);
    settling_run_stages(audit, SETTLING_AFTER_SERVICE);
}

int audit_run(const struct audit_setup *setup, struct check_audit *findings, struct error *error)
{
    const struct experiment *experiment = setup->experiment;
    struct audit audit = {.setup = *setup,
                          .experiment = experiment,
                          .workload = audit_workload_of(&experiment->workload),
                          .findings = findings,
                          .is_final = true};
    *findings = (struct check_audit){0};
    findings->service = CHECK_SERVICE_RESUMED;
    findings->service_is_expected = expectation_any_demands(experiment, DEMAND_EVENTUAL_SERVICE);
    findings->began_ns = audit_now_ns(&audit);
    audit.served = find_serving_nodes(&audit, setup->history);
    bool sends_requests =
        experiment_workload_has_clients(&experiment->workload) || experiment->probe_count;
    audit.has_served = !sends_requests || audit.served || find_serving_nodes(&audit, setup->probes);
    audit_complete_baseline(&audit);
    study_periods(&audit);
    audit_set_deadline(&audit);
    audit_await_settled_roles(&audit);
    writes_collect(&audit.writes, setup->history);
    run_all_stages(&audit, sends_requests);
    if (!findings->keys.is_audited && experiment_expects(experiment, EXPECT_MAJORITY_SERVES))
        findings->keys.anomalies[ANOMALY_MAJORITY_OUTAGE] = anomalies_find_majority_outages(&audit);
    findings->ended_ns = audit_now_ns(&audit);
    if (!sends_requests && !findings->service_is_expected)
        audit_readiness(&audit);
    audit_free_baseline(&audit);
    workload_client_free(&audit.writer.client);
    txn_history_free(&audit.writer.txns);
    for (size_t node = 0; node < experiment->cluster.node_count; node++) {
        free(audit.copies[node].presence);
        free(audit.copies[node].elements.items);
    }
    writes_free(&audit.writes);
    if (!audit.is_interrupted)
        return 0;
    history_free(&findings->requests);
    *findings = (struct check_audit){0};
    return error_set(error, -ECANCELED, "interrupted");
}
