/* Compares the cluster at the end with its baseline, one service at a time.
 *
 * Roles may have moved, so a node that has stopped providing a service is excused if another one
 * has begun to. If all nodes provided it, each of them therefore has to do so again. Nodes that
 * were left down, were removed or have exited owe nothing. rate.c then compares the rates.
 *
 * The baseline of writes comes from the load, because a write of our own would change the data. */
#include <stdio.h>
#include <stdlib.h>

#include "chaos/audit/internal.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"

/* The nodes whose last request after the faults succeeded, and those whose last one failed. */
struct outcomes {
    node_set served, failed;
};

static struct outcomes find_outcomes(const struct audit *audit, const struct audit_service *service)
{
    const struct account *account = &service->account;
    struct outcomes last = {0};
    for (size_t i = account_find(account, audit->faults_end_ns); i < account->count; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->node == ACCOUNT_NO_NODE || !account_tests(request, service->duty.kind))
            continue;
        node_set_put(&last.served, request->node, request->is_answered);
        node_set_put(&last.failed, request->node, !request->is_answered);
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
static void add_service(struct audit *audit, size_t index, node_set *nodes,
                        struct check_usual *rates)
{
    struct audit_service *service = &audit->services[index];
    const char *probe = index < AUDIT_PROBES
                            ? NULL
                            : audit->experiment->probes[index - AUDIT_PROBES].workload.probe;
    service->index = index;
    service->probe = probe;
    service->account =
        account_create(probe ? audit->setup.probes : audit->setup.history, &audit->timeline, probe);
    duty_find(&service->account, index == AUDIT_WRITES ? ACCOUNT_WRITES : ACCOUNT_READS, *nodes,
              &service->duty);
    *nodes = service->duty.serving;
    for (size_t node = 0; node < audit->timeline.node_count; node++) {
        rates[node] = (struct check_usual){service->duty.rates[node], service->duty.blocked[node]};
        rates[node].sent.failed += rates[node].sent.answered ? 0 : service->duty.refusals[node];
    }
}

void audit_complete_baseline(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    struct check_baseline *baseline = &audit->findings->baseline;
    if (audit->setup.baseline)
        *baseline = *audit->setup.baseline;
    audit->timeline =
        (struct check_timeline){.periods = (struct check_period *)(uintptr_t)audit->setup.periods,
                                .count = audit->setup.period_count,
                                .nodes = (const char(*)[RULESET_NAME_MAX])experiment->cluster.nodes,
                                .node_count = experiment->cluster.node_count,
                                .servers = CHECK_SERVERS_UNKNOWN};
    struct progress_faults faults = progress_find_faults(&audit->timeline);
    baseline->has_leader = experiment->cluster.leader_line; /* The load waited for one. */
    baseline->end_ns = faults.exist ? faults.begin_ns : UINT64_MAX;
    baseline->reads_own_write = writes_were_read(audit->setup.history, baseline->end_ns);
    for (size_t i = 0; i < audit->timeline.count; i++)
        if (!progress_is_quiet(&faults, &audit->timeline.periods[i]))
            audit->faults_end_ns = audit->timeline.periods[i].end_ns;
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

/* ---- after them ------------------------------------------------------------------------------ */

static node_set find_obliged(const struct audit *audit)
{
    const struct check_period *last = &audit->setup.periods[audit->setup.period_count - 1];
    node_set nodes = 0;
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++)
        node_set_put(&nodes, node, check_belongs(last->membership[node]));
    return nodes & audit->up & ~audit->down;
}

bool audit_try_service(struct audit *audit, size_t service, size_t node,
                       struct history_operation *outcome)
{
    if (service >= AUDIT_PROBES)
        return audit_try_probe(audit, service - AUDIT_PROBES, node, outcome);
    if (service == AUDIT_RESPONSES)
        return audit->setup.operations->responds(audit->setup.context, node, outcome);
    if (service == AUDIT_READS)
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
    if (service < AUDIT_PROBES)
        text_append(out, " had %s", verbs[service]);
    else
        text_append(out, " had answered the probe %s",
                    audit->experiment->probes[service - AUDIT_PROBES].workload.probe);
    text_append(out, " before the faults, but did not do so again%s%s", *error ? ": " : "", error);
}

/* A request is sent only to nodes for which the load and the audit have shown nothing yet. */
static void await_service(struct audit *audit, size_t service, node_set before, node_set candidates)
{
    node_set now = find_outcomes(audit, &audit->services[service]).served;
    struct text reason = {0};
    if (service == AUDIT_READS && audit->findings->read)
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
            if (audit_try_service(audit, service, node, &outcome))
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
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++)
        if (node_set_has(now, node) && audit->findings->service == CHECK_SERVICE_RESUMED)
            audit_await_rate(audit, &audit->services[service], node,
                             (before | candidates) & find_obliged(audit) & ~now);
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
    struct text names = {0};
    audit_append_names(audit, leaders, &names);
    text_append(&names, " all led, although only one node did before the faults");
    audit_report_outage(audit, text_get(&names));
    text_free(&names);
}

/* Without a baseline, a node that refuses writes may be a replica, or may be broken. It gets the
 * usual time to recover, and then a control run decides. The built-in systems with a leader are
 * known to need only one writer. */
static void await_unknown_writers(struct audit *audit)
{
    const struct experiment_cluster *cluster = &audit->experiment->cluster;
    struct check_audit *findings = audit->findings;
    const struct duty *before = &audit->services[AUDIT_WRITES].duty;
    struct outcomes after = find_outcomes(audit, &audit->services[AUDIT_WRITES]);
    /* A node that was not asked may have been a writer all along, so it replaces no other. */
    node_set unasked = find_obliged(audit) & before->asked & ~(before->serving | before->refusing);
    node_set unknown = unasked ? after.failed & find_obliged(audit) : 0;
    bool has_one_writer = findings->baseline.has_leader && node_set_count(after.served) < 2 &&
                          (before->serving || !system_type_of(cluster->system)->answers_by_program);
    if (!unknown || has_one_writer || findings->service != CHECK_SERVICE_RESUMED ||
        findings->baseline.end_ns == UINT64_MAX || before->refusing ||
        !findings->service_is_expected)
        return;
    do {
        struct history_operation outcome;
        for (size_t node = 0; node < cluster->node_count; node++)
            if (node_set_has(find_obliged(audit) & ~after.served, node))
                node_set_put(&after.served, node,
                             audit_try_service(audit, AUDIT_WRITES, node, &outcome));
        if (!(unknown & find_obliged(audit) & ~after.served))
            return;
    } while (
        audit_retry(audit, audit->deadline_ns,
                    "some nodes refuse writes, and the faults began too early for a baseline"));
    findings->accepting = find_obliged(audit) & after.served;
    findings->refusing = find_obliged(audit) & ~after.served;
    struct text reason = {0};
    audit_append_names(audit, findings->refusing, &reason);
    text_append(&reason, " did not accept writes after the faults");
    audit_add_shortfall(audit,
                        &(struct check_shortfall){.writes = true,
                                                  .is_violation = true,
                                                  .candidates = find_obliged(audit),
                                                  .servers = node_set_count(findings->accepting)},
                        text_get(&reason));
    text_free(&reason);
}

/* The published ports come last, because their outage says nothing about the other services. */
static void await_ports(struct audit *audit, size_t probe)
{
    struct check_audit *findings = audit->findings;
    if (findings->service != CHECK_SERVICE_RESUMED)
        return;
    await_service(audit, AUDIT_PROBES + probe, findings->baseline.probes[probe], 0);
    findings->lost_only_ports = findings->service == CHECK_SERVICE_LOST;
}

static void compare(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    const struct check_baseline *baseline = &audit->findings->baseline;
    if (experiment->workload.is_absent && !audit->up)
        audit_report_outage(audit, "");
    if ((experiment->workload.is_absent || experiment->cluster.is_stack) &&
        audit->setup.operations->responds)
        await_service(audit, AUDIT_RESPONSES, audit->up, 0);
    await_service(audit, AUDIT_READS, baseline->reads,
                  audit->running & ~experiment->cluster.clientless);
    await_service(audit, AUDIT_WRITES, baseline->writes, audit->running);
    bool has_ports =
        experiment->probe_count && experiment->probes[experiment->probe_count - 1].is_ports;
    for (size_t i = 0; i + has_ports < experiment->probe_count; i++)
        await_service(audit, AUDIT_PROBES + i, baseline->probes[i],
                      ~experiment->probes[i].workload.skipped_nodes);
    if (baseline->has_leader)
        await_leader(audit);
    await_unknown_writers(audit);
    if (has_ports)
        await_ports(audit, experiment->probe_count - 1);
}

static bool expects_availability(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->expectation_count; i++)
        if (expectation_type_of(experiment->expectations[i].kind)->subject == SUBJECT_AVAILABILITY)
            return true;
    return false;
}

/* A lack of availability may be a dip or a lasting outage. A known failure covers only a dip. */
static void compare_for_warning(struct audit *audit)
{
    struct check_audit *findings = audit->findings;
    compare(audit);
    findings->serves_in_part = findings->service == CHECK_SERVICE_LOST;
    if (findings->serves_in_part)
        snprintf(findings->warning, sizeof(findings->warning),
                 "%.380s; to make this a failure, expect 'serves again'", findings->outage);
    else
        findings->outage[0] = '\0';
    findings->service = CHECK_SERVICE_RESUMED;
    findings->shortfalls.count = 0;
}

void audit_compare_with_baseline(struct audit *audit)
{
    if (audit->findings->found_garbage)
        return;
    if (!audit_may_serve_in_part(audit))
        compare(audit);
    else if (audit->findings->service == CHECK_SERVICE_RESUMED &&
             expects_availability(audit->experiment))
        compare_for_warning(audit);
}
