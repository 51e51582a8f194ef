/* Sends requests for as long as chaos/check/liveness/service.h finds an outage that has not ended.
 * The end of the load usually shows that there is none, so a healthy run sends little here. Nodes
 * that were left down, were removed or have exited owe nothing. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/audit/waiting.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/members.h"
#include "chaos/experiment/type.h"

constexpr uint64_t EXAMINATION_INTERVAL_NS = NS_PER_S;
constexpr size_t SUSPICION_ROUNDS = 20; /* Fewer requests rarely prove a partial outage. */

/* A timeline may cause partial service on purpose, for example by leaving a store read-only. */
static bool may_serve_in_part(const struct audit *audit)
{
    return !fault_policy_of(audit->experiment)->demands_full_recovery &&
           !audit->findings->service_is_expected &&
           !(audit->experiment->expectation_count &&
             audit->experiment->expectations->has_default_deadline &&
             expectation_type_of(audit->experiment->expectations->kind)->demand == DEMAND_RECOVERY);
}

/* ---- any node -------------------------------------------------------------------------------- */

/* Reports each different error, because that of a read-only replica does not explain an outage. */
[[nodiscard]]
static bool try_nodes(struct audit *audit, const struct audit_service *service,
                      struct error *reason)
{
    const char *probe = service->workload->probe;
    struct text errors = {0};
    struct history_operation outcome, previous = {0};
    node_set left = *probe ? audit->up & ~service->workload->skipped_nodes : audit->running;
    for (; left && !audit_try_service(audit, service, node_set_first(left), &outcome);
         left &= left - 1) {
        const char *name = audit_node_name(audit, node_set_first(left));
        if (!errors.length || strcmp(previous.reason, outcome.reason) != 0)
            text_append(&errors, "; on %s it failed with '%s'", name, outcome.reason);
        previous = outcome;
        if (*probe)
            error_set(reason, -EAGAIN, "the probe %s still failed on %s with '%s'", probe, name,
                      outcome.reason);
        else
            error_set(reason, -EAGAIN, "no node accepted the operation '%s'%s",
                      history_function_name(outcome.function), text_get(&errors));
    }
    text_free(&errors);
    return left;
}

struct any_node {
    const struct audit_service *service;
    uint64_t warning_ns; /* Unless this is 0, the wait ends then, and only with a warning. */
    struct error reason;
};

static struct audit_look look_at_any_node(struct audit *audit, void *context)
{
    struct any_node *self = context;
    struct error latest = self->reason;
    bool is_stuck = self->service->index == AUDIT_WRITES && audit_find_stuck_kind(audit);
    if ((self->service->is_fresh && !is_stuck) ||
        audit->findings->service != CHECK_SERVICE_RESUMED ||
        try_nodes(audit, self->service, &latest))
        return audit_done();
    /* The deadline may have cut the last attempt short, which then looks like a timeout. */
    if (!self->reason.code || audit_now_ns(audit) < audit->deadline_ns)
        self->reason = latest;
    return audit_pending(self->warning_ns ?: audit->deadline_ns, self->reason.message);
}

static void await_any_node(struct audit *audit, const struct audit_service *service,
                           bool is_optional)
{
    struct check_audit *findings = audit->findings;
    struct any_node wait = {.service = service,
                            .warning_ns = is_optional ? audit_now_ns(audit) + TIMES_LAG_NS : 0,
                            .reason.message = "no node of a probe was running"};
    if (audit_await(audit, look_at_any_node, &wait) == AUDIT_ENDED)
        return;
    if (!is_optional)
        audit_report_outage(audit, wait.reason.message);
    else if (!findings->warning[0])
        snprintf(findings->warning, sizeof(findings->warning),
                 "at the end, %.300s; to make this a failure, expect 'serves again'",
                 wait.reason.message);
}

/* If only reads have ever worked, a control run has to show whether writes should. */
void audit_writes(struct audit *audit, bool has_read_data)
{
    const struct audit_service *writes = &audit->services[AUDIT_WRITES],
                               *reads = &audit->services[AUDIT_READS];
    bool is_optional = has_read_data && may_serve_in_part(audit);
    bool only_reads = !writes->has_worked &&
                      (reads->has_worked || !experiment_workload_has_writes(writes->workload));
    if (!is_optional || (!audit->down && writes->has_worked))
        await_any_node(audit, only_reads ? reads : writes, is_optional);
}

/* A probe that has never succeeded is a broken test, which is reported elsewhere. A probe of chosen
 * nodes may ask for something that a failover has moved, while the cluster still serves. */
void audit_probes(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    const struct audit_service *probes = &audit->services[AUDIT_PROBES];
    bool serves = audit->findings->read;
    for (size_t i = 0; i < experiment->probe_count; i++)
        serves |= probes[i].is_fresh;
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (probes[i].has_worked && !experiment->probes[i].is_ports)
            await_any_node(audit, &probes[i],
                           serves && may_serve_in_part(audit) &&
                               probes[i].workload->skipped_nodes != experiment->cluster.clientless);
}

/* ---- as many nodes as before ----------------------------------------------------------------- */

node_set audit_find_obliged(const struct audit *audit)
{
    const struct check_period *last = &audit->setup.periods[audit->setup.period_count - 1];
    node_set nodes = 0;
    for (size_t node = 0; node < audit->experiment->cluster.node_count; node++)
        node_set_put(&nodes, node, check_belongs(last->membership[node]));
    return nodes & audit->up & ~audit->down;
}

/* Each node was asked for reads and probes before the load. A node that was sent no write before
 * the faults may be a replica or a writer, unless the cluster is known to have a single writer. */
static void choose_nodes(const struct audit *audit, const struct audit_service *own,
                         struct service *service)
{
    const struct experiment_cluster *cluster = &audit->experiment->cluster;
    const struct duty *duty = &own->duty;
    node_set able = own->index >= AUDIT_PROBES  ? ~own->workload->skipped_nodes
                    : own->index == AUDIT_READS ? audit->running & ~cluster->clientless
                                                : audit->running;
    service_set_nodes(service, audit_find_obliged(audit) & (able | duty->serving));
    service->least *= own->has_worked;
    size_t asked =
        node_set_count(service->nodes & duty->asked & ~audit->services[AUDIT_READS].duty.refusing);
    bool is_known = duty->refusing || system_type_of(cluster->system)->has_standbys;
    service->most = own->index == AUDIT_WRITES && !is_known && audit->faults_end_ns &&
                            audit->findings->service_is_expected && asked > service->least
                        ? asked
                        : service->least;
}

static struct service_finding examine(const struct audit *audit, const struct audit_service *own,
                                      struct check_shortfalls *shortfalls)
{
    const struct checker checker = {.expectation = &(struct experiment_expectation){0},
                                    .timeline = &audit->timeline};
    uint64_t began_ns = audit->findings->began_ns;
    struct quiet_time quiet = {audit->faults_end_ns ?: audit->timeline.periods->begin_ns, began_ns,
                               .is_final = true, .only_end = true, .name = "the last fault"};
    struct account account = own->account;
    struct service service = {&checker, &account, &own->duty, own->workload->probe,
                              .has_other_kinds = own->index < AUDIT_PROBES};
    /* A write would change the data that final checks see, so the last one of the load is
     * enough. */
    quiet.fresh_ns = own->index == AUDIT_WRITES ? 0 : began_ns;
    /* A busy disk or processor can slow a healthy server down for some seconds. */
    uint64_t length_ns = began_ns - quiet.healed_ns;
    quiet.slow_ns = may_serve_in_part(audit) ? length_ns : TIMES_STALL_NS + length_ns / 3;
    account.requests = memory_copy(account.requests, account.count + 1, sizeof(*account.requests));
    account_add_audit(&account, audit->findings, service.probe);
    choose_nodes(audit, own, &service);
    struct service_finding finding = service_find_outages(&service, &quiet, shortfalls);
    account_free(&account);
    return finding;
}

static void describe(const struct audit *audit, const struct audit_service *service,
                     const struct service_finding *finding, const char *error, struct error *reason)
{
    const char *probe = service->workload->probe;
    if (finding->outage.answered)
        error_set(reason, -EAGAIN, "%s%s%s%s%s", finding->summary, *probe ? " on the probe " : "",
                  probe, *error ? ": " : "", error);
    else
        error_set(reason, -EAGAIN, "%s had %s%s before the faults, but did not do so again%s%s",
                  audit_node_name(audit, finding->node),
                  *probe                           ? "answered the probe "
                  : service->index == AUDIT_WRITES ? "accepted writes"
                                                   : "served reads",
                  probe, *error ? ": " : "", error);
}

/* What the audit knows about one service while it waits. */
struct watch {
    struct service_finding finding;
    char errors[EXPERIMENT_NODES_MAX][HISTORY_REASON_MAX];
};

/* While the audit waits for a frozen node, it cannot send the other services' requests. If the node
 * has kept those waiting in the load too, they fail with the last request. */
static void share_timeout(struct audit *audit, const struct audit_service *other, size_t node)
{
    struct history *sent = &audit->findings->requests;
    struct history_operation record = sent->operations[sent->count - 1];
    record.function = other->index == AUDIT_WRITES ? HISTORY_WRITE : HISTORY_READ;
    snprintf(record.key, sizeof(record.key), "%s", other->workload->probe);
    if (record.timed_out && other->patience_ns[node])
        history_add(sent, &record);
}

/* Returns whether all requests have succeeded. */
static bool ask_pending(struct audit *audit, const struct audit_service *services,
                        struct watch *watches, size_t count)
{
    const struct history *sent = &audit->findings->requests;
    bool has_succeeded = true;
    for (size_t i = 0; i < count; i++) {
        for (node_set left = watches[i].finding.pending & audit->up; left; left &= left - 1) {
            struct history_operation outcome;
            size_t node = node_set_first(left);
            audit_try_service(audit, &services[i], node, &outcome);
            if (sent->operations[sent->count - 1].outcome == HISTORY_OK)
                continue;
            has_succeeded = false;
            memcpy(watches[i].errors[node], outcome.reason, HISTORY_REASON_MAX);
            for (size_t k = 0; k < count; k++)
                if (k != i && node_set_has(watches[k].finding.pending, node))
                    share_timeout(audit, &services[k], node);
        }
    }
    return has_succeeded;
}

struct comparison {
    const struct audit_service *services;
    struct watch *watches;
    size_t count;
    size_t rounds;        /* This many rounds of requests have been sent. */
    size_t due_rounds;    /* The requests are examined again after this many rounds, */
    uint64_t due_ns;      /* or at this time. */
    uint64_t proved_ns;   /* when an examination has last found an outage or a shortfall */
    uint64_t returned_ns; /* when one has first found a node that answers some requests, or 0 */
    /* The latest examination has set the remaining members. */
    bool is_intermittent;
    struct error reason; /* It has a code if there is an outage. */
    struct check_shortfalls shortfalls;
};

/* A node that hangs lets the audit send only a few requests in the usual time. */
static bool has_stayed_unproved(const struct comparison *self, uint64_t now_ns)
{
    return self->is_intermittent && now_ns > self->proved_ns + TIMES_SILENCE_NS &&
           self->rounds >= SUSPICION_ROUNDS;
}

/* Returns whether more requests are needed. A suspicion that stays unproved is dropped. */
static bool examine_services(struct audit *audit, struct comparison *self)
{
    bool is_pending = false;
    self->is_intermittent = false;
    self->reason = (struct error){.message = "Sever is comparing the service with its baseline"};
    self->shortfalls = (struct check_shortfalls){0};
    for (size_t i = 0; i < self->count; i++) {
        struct watch *watch = &self->watches[i];
        struct service_finding *finding = &watch->finding;
        if (self->rounds == 0 || finding->pending)
            *finding = examine(audit, &self->services[i], &self->shortfalls);
        if (outage_is_violation(&finding->outage) && !self->reason.code)
            describe(audit, &self->services[i], finding, watch->errors[finding->node],
                     &self->reason);
        is_pending |= finding->pending != 0;
        self->is_intermittent |= finding->is_intermittent;
    }
    uint64_t now_ns = audit_now_ns(audit);
    if ((self->reason.code || self->shortfalls.count) && now_ns <= audit->deadline_ns)
        self->proved_ns = now_ns;
    if (self->is_intermittent && !self->returned_ns)
        self->returned_ns = now_ns;
    self->due_rounds = self->rounds + 1 + (self->is_intermittent ? self->rounds / 4 : 0);
    self->due_ns = now_ns + EXAMINATION_INTERVAL_NS;
    return is_pending && !has_stayed_unproved(self, now_ns);
}

/* A node that returns just before the deadline needs some time to show that it mostly fails, and so
 * does one whose requests hang. Once it has shown that, a few lucky requests must not clear it. */
static bool needs_more_time(const struct audit *audit, const struct comparison *self)
{
    bool is_decided = self->reason.code || self->shortfalls.count || audit->has_given_up;
    bool has_just_returned = audit_now_ns(audit) < self->returned_ns + TIMES_SILENCE_NS;
    return self->is_intermittent && !is_decided &&
           (has_just_returned || self->rounds < SUSPICION_ROUNDS);
}

/* Nodes that answer nothing are asked ever more rarely, and any others steadily. After the deadline
 * that goes on until a request fails, so that a node that recovers late can still show it. */
static struct audit_look look_at_services(struct audit *audit, void *context)
{
    struct comparison *self = context;
    audit->is_impatient = self->is_intermittent;
    bool has_succeeded = ask_pending(audit, self->services, self->watches, self->count);
    audit->is_impatient = false;
    self->rounds++;
    bool is_late = !has_succeeded && audit_now_ns(audit) >= audit->deadline_ns;
    bool is_due = self->rounds >= self->due_rounds || audit_now_ns(audit) >= self->due_ns;
    if ((is_late || is_due) && !examine_services(audit, self))
        return audit_done();
    if (is_late && !needs_more_time(audit, self))
        return audit_done();
    if (!self->is_intermittent)
        return audit_pending(audit->deadline_ns, self->reason.message);
    return (struct audit_look){.state = AUDIT_PENDING,
                               .interval_ns = ACCOUNT_AUDIT_INTERVAL_MS * NS_PER_MS,
                               .reason = self->reason.message};
}

static void await_services(struct audit *audit, const struct audit_service *services, size_t count)
{
    if (audit->findings->service != CHECK_SERVICE_RESUMED)
        return;
    struct comparison self = {.services = services,
                              .watches = memory_allocate_zeroed(count, sizeof(*self.watches)),
                              .count = count,
                              .proved_ns = audit_now_ns(audit)};
    if (examine_services(audit, &self) &&
        audit_await(audit, look_at_services, &self) != AUDIT_ENDED)
        examine_services(audit, &self); /* A node may have exited meanwhile. */
    if (self.reason.code)
        audit_report_outage(audit, self.reason.message);
    check_shortfalls_merge(&audit->findings->shortfalls, &self.shortfalls);
    free(self.watches);
}

/* Without a load, and in a stack, each node has to respond as it must after a start. So do the
 * lines of a Procfile about which the clients of its store show nothing. */
static node_set find_awaited(const struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    if (experiment->workload.is_absent || cluster->is_stack)
        return node_set_all(cluster->node_count);
    bool has_store =
        experiment_has_procfile(cluster) && experiment_workload_has_clients(&experiment->workload);
    if (!has_store)
        return 0;
    return members_find_helpers(cluster) & ~cluster->localhost->jobs;
}

struct responses {
    node_set silent;
    struct text reason;
};

static struct audit_look look_at_responses(struct audit *audit, void *context)
{
    struct responses *self = context;
    struct history_operation example = {0}, other;
    self->silent &= audit_find_obliged(audit);
    for (node_set left = self->silent; left; left &= left - 1)
        if (audit->setup.operations->responds(audit->setup.context, node_set_first(left),
                                              example.reason[0] ? &other : &example))
            self->silent &= ~node_set_of(node_set_first(left));
    if (!self->silent)
        return audit_done();
    text_clear(&self->reason);
    audit_append_names(audit, self->silent, &self->reason);
    text_append(&self->reason, " had responded before the faults, but did not do so again%s%s",
                example.reason[0] ? ": " : "", example.reason);
    return audit_pending(audit->deadline_ns, text_get(&self->reason));
}

static void await_responses(struct audit *audit)
{
    struct responses responses = {.silent = find_awaited(audit->experiment)};
    if (audit->findings->service == CHECK_SERVICE_RESUMED &&
        audit_await(audit, look_at_responses, &responses) != AUDIT_ENDED)
        audit_report_outage(audit, text_get(&responses.reason));
    text_free(&responses.reason);
}

static const char no_leader[] = "no node was the leader, although one was before the faults";

/* A cluster with nodes that are down may be unable to replace its leader. The time for an election
 * counts from the last fault. */
static struct audit_look look_for_leader(struct audit *audit, void *context)
{
    node_set leaders = 0;
    uint64_t from_ns = audit->faults_end_ns ?: audit->findings->began_ns;
    (void)context;
    if (audit->findings->service != CHECK_SERVICE_RESUMED || audit_is_excused(audit))
        return audit_done();
    (void)audit_find_leaders(audit, &leaders, &(struct error){0});
    return leaders ? audit_done()
                   : audit_pending(from_ns + audit->experiment->audit.within_ns, no_leader);
}

struct rivals {
    node_set leaders;
    struct error reason;
};

static struct audit_look look_for_rivals(struct audit *audit, void *context)
{
    struct rivals *rivals = context;
    if (audit_find_leaders(audit, &rivals->leaders, &rivals->reason) ||
        node_set_count(rivals->leaders) < 2)
        return audit_done();
    return audit_pending(audit->deadline_ns, rivals->reason.message);
}

void audit_await_settled_roles(struct audit *audit)
{
    const struct check_audit *findings = audit->findings;
    struct rivals rivals = {0};
    if (!findings->baseline.has_single_leader || !findings->service_is_expected ||
        audit_await(audit, look_for_rivals, &rivals) == AUDIT_ENDED)
        return;
    audit->rival_leaders = rivals.leaders;
    [[gnu::cleanup(text_free)]] struct text names = {0};
    audit_append_names(audit, rivals.leaders, &names);
    text_append(&names, " all led, although only one node did before the faults");
    audit_report_outage(audit, text_get(&names));
}

/* The published ports come last, because their outage says nothing about the other services. */
static void compare(struct audit *audit)
{
    const struct experiment *experiment = audit->experiment;
    struct check_audit *findings = audit->findings;
    size_t count = experiment->probe_count;
    bool has_ports = count && experiment->probes[count - 1].is_ports;
    if (experiment->workload.is_absent && !audit->up)
        audit_report_outage(audit, "");
    if (audit->setup.operations->responds)
        await_responses(audit);
    await_services(audit, audit->services, AUDIT_PROBES + count - has_ports);
    if (findings->baseline.has_leader &&
        audit_await(audit, look_for_leader, nullptr) != AUDIT_ENDED)
        audit_report_outage(audit, no_leader);
    if (has_ports && findings->service == CHECK_SERVICE_RESUMED) {
        await_services(audit, &audit->services[AUDIT_PROBES + count - 1], 1);
        findings->lost_only_ports = findings->service == CHECK_SERVICE_LOST;
    }
}

/* A lack of availability may be a dip or a lasting outage. A known failure covers only a dip. */
static void compare_for_warning(struct audit *audit)
{
    struct check_audit *findings = audit->findings;
    audit->only_warns = true;
    compare(audit);
    audit->only_warns = false;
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
    const struct experiment *experiment = audit->experiment;
    bool is_about_service = experiment_expects(experiment, EXPECT_COME_BACK);
    for (size_t i = 0; i < experiment->expectation_count; i++)
        is_about_service |=
            expectation_type_of(experiment->expectations[i].kind)->subject == SUBJECT_AVAILABILITY;
    if (audit->findings->found_garbage || audit->findings->service != CHECK_SERVICE_RESUMED)
        return;
    if (!may_serve_in_part(audit))
        compare(audit);
    else if (is_about_service)
        compare_for_warning(audit);
}
