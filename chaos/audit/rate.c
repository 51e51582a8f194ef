/* Waits until a node's rate of success is back at the baseline's.
 *
 * One success proves little if a node fails most requests. If the end of the load shows a lower
 * rate, the audit goes on sending requests, until a run of them fits the baseline's rate much
 * better than the lower one (Page's cumulative sum test), or until its time is over. */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#include "chaos/audit/internal.h"
#include "chaos/check/liveness/progress.h"

/* It costs little to look more closely, so the load needs to give only this much evidence. */
#define SUSPICION_MIN (RATE_EVIDENCE_MIN / 2)
enum { REQUESTS_MAX = 2000 };

void audit_add_shortfall(struct audit *audit, const struct check_shortfall *shortfall,
                         const char *summary)
{
    struct check_shortfalls *all = &audit->findings->shortfalls;
    if (!all->count)
        snprintf(all->summary, sizeof(all->summary), "%s", summary);
    check_shortfalls_add(all, shortfall);
}

/* Tallies the node's requests in the second half of the time after the last fault. */
static struct rate tally_end(const struct audit *audit, const struct audit_service *service,
                             size_t node)
{
    const struct account *account = &service->account;
    uint64_t end_ns = audit->timeline.periods[audit->timeline.count - 1].end_ns;
    struct rate rate = {0};
    for (size_t i = account_find(account, audit->faults_end_ns / 2 + end_ns / 2);
         audit->faults_end_ns && i < account->count; i++)
        if (account->requests[i].node == node &&
            account_tests(&account->requests[i], service->duty.kind))
            rate_add(&rate, account->requests[i].is_answered);
    return rate;
}

/* The audit waits longer for a response than the load does, but a late one is no success. */
static bool try_in_time(struct audit *audit, const struct audit_service *service, size_t node,
                        struct history_operation *failure)
{
    const struct experiment_workload *workload =
        service->probe ? &audit->experiment->probes[service->index - AUDIT_PROBES].workload
                       : &audit->experiment->workload;
    struct history_operation outcome = {0};
    uint64_t began_ns = audit_now_ns(audit);
    bool is_answered = audit_try_service(audit, service->index, node, &outcome);
    if (!is_answered)
        *failure = outcome;
    return is_answered && audit_now_ns(audit) - began_ns <= workload->timeout_ns;
}

static void describe(const struct audit *audit, const struct audit_service *service, size_t node,
                     struct rate sample, const char *error, struct text *out)
{
    struct rate usual = duty_rate(&service->duty, node);
    text_clear(out);
    text_append(out, "%s had answered only %" PRIu64 " of its last %" PRIu64 " %s%s",
                audit_node_name(audit, node), sample.answered, sample.answered + sample.failed,
                service->probe                   ? "requests of the probe "
                : service->index == AUDIT_WRITES ? "writes"
                                                 : "reads",
                service->probe ?: "");
    if (usual.answered)
        text_append(out, " (%" PRIu64 " of %" PRIu64 " before the faults)", usual.answered,
                    usual.answered + usual.failed);
    text_append(out, "%s%s", *error ? ": " : "", error);
}

void audit_await_rate(struct audit *audit, const struct audit_service *service, size_t node,
                      node_set successors)
{
    struct rate usual = duty_rate(&service->duty, node), seen = tally_end(audit, service, node);
    struct rate sample = seen;
    struct history_operation failure = {0};
    struct text reason = {0};
    double evidence = 0;
    bool has_time = true;
    if (rate_surprise(usual, seen) < SUSPICION_MIN)
        return;
    for (size_t i = 0; has_time && i < REQUESTS_MAX && evidence < RATE_EVIDENCE_MIN; i++) {
        bool is_answered = try_in_time(audit, service, node, &failure);
        rate_add(&sample, is_answered);
        evidence = fmax(0, evidence + rate_weigh(usual, seen, is_answered));
        describe(audit, service, node, sample, failure.reason, &reason);
        /* A node that has only been slow to recover is asked at length once it succeeds. */
        has_time = is_answered ? !audit->is_interrupted
                               : audit_retry(audit, audit->deadline_ns, text_get(&reason));
    }
    enum rate_comparison comparison = rate_compare(usual, sample, 0);
    if (evidence >= RATE_EVIDENCE_MIN || !node_set_has(audit->up, node))
        comparison = RATE_SAME;
    for (; comparison != RATE_SAME && sample.answered == seen.answered && successors;
         successors &= successors - 1)
        if (try_in_time(audit, service, node_set_first(successors), &failure))
            comparison = RATE_SAME;
    /* A control run lacks the faults that last the whole run, so its rates may be too good. */
    struct check_shortfall shortfall = {.writes = service->index == AUDIT_WRITES,
                                        .is_violation =
                                            !progress_find_faults(&audit->timeline).lasting,
                                        .node = node,
                                        .sample = sample};
    snprintf(shortfall.probe, sizeof(shortfall.probe), "%s", service->probe ?: "");
    if (comparison == RATE_LOWER)
        audit_report_outage(audit, text_get(&reason));
    else if (comparison == RATE_UNCLEAR)
        audit_add_shortfall(audit, &shortfall, text_get(&reason));
    text_free(&reason);
}
