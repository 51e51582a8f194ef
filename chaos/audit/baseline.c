/* Finds out what the cluster did before the faults. The baseline of writes comes only from the
 * load, because a write of our own would change the data. */
#include <stdlib.h>

#include "chaos/audit/internal.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/expect/type.h"

enum { TIMEOUTS_MIN = 2 };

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

bool audit_is_recent(const struct audit *audit, const struct history_operation *operation)
{
    return operation->invoke_ns >= audit->faults_end_ns &&
           operation->invoke_ns + TIMES_JITTER_NS >= audit->findings->began_ns;
}

/* The load may show more nodes than were found before it, or that a role has moved. */
static void add_service(struct audit *audit, size_t index, node_set *nodes,
                        struct check_usual *rates)
{
    struct audit_service *service = &audit->services[index];
    const struct experiment *experiment = audit->experiment;
    bool is_probe = index >= AUDIT_PROBES;
    size_t timeouts[EXPERIMENT_NODES_MAX] = {0};
    uint64_t middle_ns = audit->faults_end_ns / 2 + audit->findings->began_ns / 2;
    service->index = index;
    service->workload =
        is_probe ? &experiment->probes[index - AUDIT_PROBES].workload : &experiment->workload;
    uint64_t slow_ns = times_prompt_ns(service->workload->latency_ns);
    service->account = account_create(is_probe ? audit->setup.probes : audit->setup.history,
                                      &audit->timeline, is_probe ? service->workload->probe : NULL);
    duty_find(&service->account, index == AUDIT_WRITES ? ACCOUNT_WRITES : ACCOUNT_READS, *nodes,
              &service->duty);
    node_set readable = *nodes;
    *nodes = service->duty.serving;
    if (account_undo_redirects(&service->account))
        duty_find(&service->account, service->duty.kind, readable, &service->duty);
    service->has_worked = *nodes;
    for (size_t i = 0; i < service->account.count; i++) {
        const struct account_request *request = &service->account.requests[i];
        if (request->node == ACCOUNT_NO_NODE || !request->operation)
            continue;
        bool has_worked = request->is_answered && account_tests(request, service->duty.kind);
        service->has_worked |= has_worked;
        service->is_fresh |= has_worked && audit_is_recent(audit, request->operation);
        timeouts[request->node] +=
            request->due_ns >= middle_ns &&
            (request->operation->timed_out || request->settled_ns > request->due_ns + slow_ns);
    }
    for (size_t node = 0; node < audit->timeline.node_count; node++) {
        rates[node] = service->duty.rates[node];
        rates[node].failed += rates[node].answered ? 0 : service->duty.refusals[node];
        uint64_t freeze_ns =
            timeouts[node] < TIMEOUTS_MIN ? 0 : account_find_freeze_ns(&service->account, node);
        service->patience_ns[node] =
            freeze_ns < service->workload->timeout_ns ? freeze_ns : service->workload->timeout_ns;
    }
}

/* Returns whether the user has an own expectation about the time of a recovery. */
static bool states_deadline(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->expectation_count; i++) {
        const struct experiment_expectation *expectation = &experiment->expectations[i];
        if (expectation_type_of(expectation->kind)->demand == DEMAND_RECOVERY &&
            !expectation->has_default_deadline)
            return true;
    }
    return false;
}

/* Without roles, only nodes that get the same requests are known to stand in for each other. A
 * user who states a deadline for the recovery expects it of any remaining majority. */
static node_set find_replaceable(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    node_set nodes = node_set_all(cluster->node_count) & ~cluster->non_voters;
    if (states_deadline(experiment))
        return nodes;
    for (size_t i = 0; !cluster->leader_line && i < experiment->probe_count; i++)
        nodes &= ~experiment->probes[i].workload.skipped_nodes;
    return cluster->leader_line ? nodes : cluster->is_stack ? 0 : nodes & ~cluster->clientless;
}

void audit_complete_baseline(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    struct check_baseline *baseline = &audit->findings->baseline;
    if (audit->setup.baseline)
        *baseline = *audit->setup.baseline;
    audit->timeline = (struct check_timeline){
        .periods = (struct check_period *)(uintptr_t)audit->setup.periods,
        .count = audit->setup.period_count,
        .audit = audit->findings,
        .nodes = (const char (*)[RULESET_NAME_MAX])experiment->cluster.nodes,
        .node_count = experiment->cluster.node_count,
        .servers = CHECK_SERVERS_UNKNOWN};
    struct progress_faults faults = progress_find_faults(&audit->timeline);
    baseline->has_leader = experiment->cluster.leader_line; /* The load waited for one. */
    baseline->latency_ns = experiment->workload.latency_ns;
    baseline->end_ns = faults.exist ? faults.begin_ns : UINT64_MAX;
    baseline->reads_own_write = writes_were_read(audit->setup.history, baseline->end_ns);
    baseline->replaceable = find_replaceable(experiment);
    baseline->survivor_must_serve = states_deadline(experiment);
    audit->faults_end_ns = progress_last_heal_ns(&audit->timeline);
    if (audit->faults_end_ns == HISTORY_NEVER)
        audit->faults_end_ns = audit->timeline.periods[audit->timeline.count - 1].end_ns;
    audit->services =
        memory_allocate_zeroed(AUDIT_PROBES + experiment->probe_count, sizeof(*audit->services));
    add_service(audit, AUDIT_READS, &baseline->reads, baseline->read_rates);
    add_service(audit, AUDIT_WRITES, &baseline->writes, baseline->write_rates);
    for (size_t i = 0; i < experiment->probe_count; i++) {
        add_service(audit, AUDIT_PROBES + i, &baseline->probes[i], baseline->probe_rates[i]);
        audit->has_served |= baseline->probes[i] != 0;
    }
}

void audit_free_baseline(struct audit *audit)
{
    for (size_t i = 0; i < AUDIT_PROBES + audit->experiment->probe_count; i++)
        account_free(&audit->services[i].account);
    free(audit->services);
}
