/* Decides what the cluster has to do and by when, and runs the stages of the audit. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/audit/anomalies.h"
#include "chaos/audit/settling.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/recipient.h"
#include "chaos/experiment/type.h"
#include "proxy/base/minmax.h"

#define LONGEST_PAUSE_NS NS_PER_S
#define REQUEST_NS (10 * NS_PER_S) /* A node may have to load its data first. */
#define BRIEF_NS NS_PER_S
#define AFTER_CRASH_NS (10 * NS_PER_S)

uint64_t audit_now_ns(const struct audit *audit)
{
    return audit->setup.operations->now_ns(audit->setup.context);
}

const char *audit_node_name(const struct audit *audit, size_t node)
{
    return audit->experiment->cluster.nodes[node];
}

const char *audit_reader_name(const struct audit *audit, size_t node)
{
    return recipient_find(&audit->experiment->cluster, EXPERIMENT_REQUEST_READ,
                          audit_node_name(audit, node));
}

const char *audit_writer_name(const struct audit *audit, const struct history_operation *write)
{
    return recipient_find(&audit->experiment->cluster, EXPERIMENT_REQUEST_WRITE, write->node);
}

size_t audit_find_node(const struct audit *audit, const char *name)
{
    size_t node = audit->experiment->cluster.node_count - 1;
    while (node > 0 && strcmp(name, audit_node_name(audit, node)) != 0)
        node--;
    return node;
}

double audit_time_s(const struct audit *audit, uint64_t at_ns)
{
    uint64_t start_ns = (audit->setup.startup ?: audit->setup.periods)->begin_ns;
    return (double)(int64_t)(at_ns - start_ns) / (double)NS_PER_S;
}

void audit_append_names(const struct audit *audit, node_set nodes, struct text *out)
{
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++)
        if (node_set_has(nodes, node))
            text_append(out, "%s%s", node == node_set_first(nodes) ? "" : ",",
                        audit_node_name(audit, node));
}

/* Each request gets a short timeout even after the audit's deadline, because another node that
 * hangs may have used up all the time. */
uint64_t audit_request_deadline_ns(const struct audit *audit,
                                   const struct experiment_workload *workload)
{
    uint64_t now_ns = audit_now_ns(audit);
    uint64_t until_ns =
        now_ns + (workload->timeout_ns > REQUEST_NS ? workload->timeout_ns : REQUEST_NS);
    uint64_t least_ns = now_ns + BRIEF_NS + 2 * max_uint64(audit->slowest_ns, workload->latency_ns);
    if (audit->timeout_ns)
        return now_ns + audit->timeout_ns;
    if (audit->is_impatient)
        return now_ns + workload->timeout_ns + BRIEF_NS;
    until_ns = until_ns < audit->deadline_ns ? until_ns : audit->deadline_ns;
    return until_ns > least_ns ? until_ns : least_ns;
}

bool audit_send(struct audit *audit, size_t node, struct workload_request *request)
{
    uint64_t began_ns = audit_now_ns(audit);
    uint64_t deadline_ns = audit_request_deadline_ns(audit, &audit->experiment->workload);
    request->operation.outcome = HISTORY_FAIL;
    request->follows_redirects = audit->acts_as_client;
    if (!audit->is_interrupted)
        audit->is_interrupted = audit->setup.operations->send(audit->setup.context, node, request,
                                                              deadline_ns) == -ECANCELED;
    if (audit->is_interrupted || !history_is_answered(&request->operation))
        return false;
    uint64_t took_ns = audit_now_ns(audit) - began_ns;
    audit->slowest_ns = took_ns > audit->slowest_ns ? took_ns : audit->slowest_ns;
    return true;
}

/* A node that has crashed and stays down has failed the run, and excuses an outage. Only the data
 * of the others is still worth waiting for. Their time counts from the last fault, because the wait
 * for the end of a restart loop may have given them all of it. */
static uint64_t limit_after_crash_ns(const struct audit *audit)
{
    uint64_t began_ns = audit->findings->began_ns;
    uint64_t ready_ns =
        (audit->faults_end_ns ?: began_ns) + audit->experiment->cluster.ready_within_ns;
    if (!experiment_workload_has_clients(&audit->experiment->workload))
        return BRIEF_NS;
    return ready_ns > began_ns + AFTER_CRASH_NS ? ready_ns - began_ns : AFTER_CRASH_NS;
}

bool audit_is_excused(const struct audit *audit)
{
    return audit->down &
           ~(audit->findings->service_is_expected ? progress_find_lost(&audit->timeline) : 0);
}

/* Sets the audit's deadline. A cluster that is not required to serve gets little time, unless a set
 * or a queue needs its final read, without which there is no verdict. */
static void set_deadline(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    uint64_t within_ns = experiment->audit.within_ns, limit_ns = BRIEF_NS;
    /* If a fault came before the first response, a final check may meet a node that is starting. */
    bool check_needs_start =
        !audit->has_served && expectation_any_examines(experiment, INPUT_CHECKS);
    bool needs_service = workload_type_of(experiment->workload.kind)->reads_final ||
                         audit->findings->service_is_expected || check_needs_start;
    if (audit->running && needs_service)
        limit_ns = experiment->cluster.ready_within_ns;
    if (audit->crashed && limit_after_crash_ns(audit) < limit_ns)
        limit_ns = limit_after_crash_ns(audit);
    bool must_recover = experiment_expects(experiment, EXPECT_RECOVERS) &&
                        audit->down == progress_find_lost(&audit->timeline);
    if (((audit_is_excused(audit) && !must_recover) || !audit->has_served) && limit_ns < within_ns)
        within_ns = limit_ns;
    audit->deadline_ns = audit->findings->began_ns + within_ns;
}

bool audit_retry(struct audit *audit, uint64_t deadline_ns, const char *reason)
{
    return audit_pause(audit, deadline_ns, deadline_ns, reason);
}

bool audit_pause(struct audit *audit, uint64_t round_ns, uint64_t deadline_ns, const char *reason)
{
    const struct audit_setup *setup = &audit->setup;
    node_set crashed;
    node_set exited = setup->operations->find_exits(setup->context, &crashed);
    audit->crashed |= crashed;
    if (setup->traffic && expectation_any_examines(audit->experiment, INPUT_TRAFFIC))
        setup->operations->sample_traffic(setup->context); /* Its deadline runs during any wait. */
    if (exited & audit->up) {
        audit->down |= exited & audit->up;
        audit->up &= ~exited;
        audit->running &= ~exited;
        set_deadline(audit);
    }
    bool is_sampling = deadline_ns == HISTORY_NEVER; /* The caller decides when it has enough. */
    audit_review(audit, is_sampling);
    if (audit->has_given_up && !is_sampling)
        return false;
    uint64_t now_ns = audit_now_ns(audit), until_ns = now_ns + audit->pause_ns;
    if (audit->is_interrupted || now_ns >= round_ns)
        return false;
    if (audit->pause_ns < LONGEST_PAUSE_NS)
        audit->pause_ns += audit->pause_ns / 4;
    struct text message = {0};
    text_append(&message, "%s", reason);
    audit_append_purpose(audit, deadline_ns, &message);
    audit->is_interrupted =
        setup->operations->wait(setup->context, until_ns < round_ns ? until_ns : round_ns,
                                text_get(&message)) < 0;
    text_free(&message);
    return !audit->is_interrupted;
}

static bool have_all_crashed(const struct audit *audit)
{
    return audit->members && !(audit->members & ~audit->crashed);
}

void audit_report_outage(struct audit *audit, const char *reason)
{
    struct check_audit *findings = audit->findings;
    if (findings->service != CHECK_SERVICE_RESUMED)
        return;
    bool is_excused =
        audit_is_excused(audit) && !(findings->service_is_expected && have_all_crashed(audit));
    findings->service = is_excused          ? CHECK_SERVICE_NODES_DOWN
                        : audit->has_served ? CHECK_SERVICE_LOST
                                            : CHECK_SERVICE_NEVER;
    struct text excuse = {0};
    if (is_excused) {
        node_set nodes = audit->crashed ?: audit->down;
        audit_append_names(audit, nodes, &excuse);
        text_append(&excuse, " %s down, and ",
                    audit->crashed              ? "crashed and stayed"
                    : node_set_count(nodes) > 1 ? "were left"
                                                : "was left");
    }
    snprintf(findings->outage, sizeof(findings->outage), "%s%.1f s after the %s, %s",
             text_get(&excuse),
             (double)(audit_now_ns(audit) - (audit->faults_end_ns ?: findings->began_ns)) /
                 (double)NS_PER_S,
             audit->faults_end_ns ? "last fault" : "load",
             audit->running ? reason : "no node was running");
    text_free(&excuse);
}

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

static void audit_workload(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    const struct workload_type *type = workload_type_of(experiment->workload.kind);
    bool has_data = type->reads_final ||
                    (audit->writes.count && experiment_workload_has_reads(&experiment->workload));
    for (size_t node = 0; node < experiment->cluster.node_count; node++)
        audit->copies[node].presence = memory_allocate_zeroed(audit->writes.count + 1, 1);
    if (!experiment->workload.has_opening_total)
        audit_mark_invented_values(audit);
    audit_totals(audit);
    if (type->drains)
        audit_drain_queue(audit);
    else if (type->data == WORKLOAD_DATA_UNIQUE_KEYS)
        audit_keys(audit);
    else if (has_data && !totals_replace_replicas(experiment))
        audit_replicas(audit);
    audit_find_vanished_data(audit);
    if (type->data == WORKLOAD_DATA_UNIQUE_KEYS)
        audit_surplus(audit);
    if (type->data == WORKLOAD_DATA_LOCKS)
        audit_lock(audit);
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
        audit_workload(audit);
    audit_probes(audit);
    if (sends_requests || audit->findings->service_is_expected)
        audit_compare_with_baseline(audit);
    audit_traffic(audit);
    audit_replication(audit);
    audit_invariant(audit);
}

int audit_run(const struct audit_setup *setup, struct check_audit *findings, struct error *error)
{
    const struct experiment *experiment = setup->experiment;
    struct audit audit = {.setup = *setup,
                          .experiment = experiment,
                          .findings = findings,
                          .pause_ns = AUDIT_FIRST_PAUSE_NS};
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
    set_deadline(&audit);
    audit_await_settled_roles(&audit);
    writes_collect(&audit.writes, setup->history);
    if (setup->checks_only_keys)
        audit_keys(&audit);
    else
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
