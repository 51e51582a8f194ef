/* The expectation "recovers within DURATION".
 *
 * After every heal that leaves no fault active, the cluster must provide each service as it did
 * before the faults, without an outage that is longer than DURATION (service.h). The last heal
 * decides whether the expectation was tested. An earlier one can only fail, and only if no later
 * fault can have done harm before the deadline. A planned step counts as a heal (planned.h). */
#include <stdio.h>

#include "chaos/check/data/collections.h"
#include "chaos/check/liveness/minority.h"
#include "chaos/check/liveness/planned.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/liveness/rollout.h"
#include "chaos/check/liveness/service.h"
#include "chaos/check/violation.h"
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/type.h"
#include "chaos/experiment/workload.h"

#define LAST_REPORT_NS NS_PER_S /* A role that was reported this recently still holds. */

struct recovery {
    struct checker *checker;
    const char *probe;
    struct account account;
    struct duty reads, writes;
    struct check_shortfalls shortfalls;
    const struct check_period *last; /* the last period of the quiet time that is being checked */
};

/* ---- one quiet time -------------------------------------------------------------------------- */

static node_set find_live_nodes(const struct recovery *recovery, const struct quiet_time *quiet)
{
    const struct check_timeline *timeline = recovery->checker->timeline;
    node_set live = (recovery->last->alive | recovery->last->restarting) & ~timeline->clientless;
    for (size_t node = 0; node < timeline->node_count; node++)
        if (!progress_is_member(timeline, node, quiet->healed_ns, quiet->end_ns) ||
            minority_is_draining(timeline, recovery->last, node))
            live &= ~node_set_of(node);
    return live;
}

static void keep_worse(struct service_finding *kept, struct service_finding other)
{
    struct service_finding slower = other.slowest_ns > kept->slowest_ns ? other : *kept;
    if (other.outage.kind > kept->outage.kind)
        *kept = other;
    kept->slowest_ns = slower.slowest_ns;
    kept->slowest = slower.slowest;
}

/* However rare writes are, reads cannot show that they worked again in time. If the workload had no
 * later write either, the coverage conditions say so. */
static void require_write(const struct recovery *recovery, const struct quiet_time *quiet,
                          struct service_finding *finding)
{
    const struct account *account = &recovery->account;
    uint64_t first_ns = 0;
    if (!quiet->is_final || finding->outage.kind ||
        recovery->checker->expectation->has_default_deadline)
        return;
    for (size_t i = 0; i < account->count && !first_ns; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->is_answered && request->settled_ns >= quiet->healed_ns &&
            !request->is_of_audit && account_tests(request, ACCOUNT_WRITES))
            first_ns = request->due_ns;
    }
    if (first_ns <= quiet->healed_ns + quiet->allowed_ns)
        return;
    finding->outage.kind = OUTAGE_UNPROVEN;
    snprintf(finding->summary, sizeof(finding->summary),
             "no write succeeded within %.3g s of %s, but too few were sent to blame the cluster; "
             "raise the workload's 'rate' or shorten its 'timeout'",
             checker_seconds(quiet->allowed_ns), quiet->name);
}

/* The audit repeats only the kind of request that fails, which resembles a relapse of all kinds. */
static bool explains_relapse(const struct service_finding *of_kind,
                             const struct service_finding *of_any)
{
    return of_kind->outage.kind == OUTAGE_TOTAL && of_any->outage.kind == OUTAGE_RELAPSE &&
           of_kind->node == of_any->node;
}

/* One kind of request may be rare, or held back by the other. So each node that owes all kinds must
 * answer something in time, and so must one that was never asked, unless it is a standby. */
static struct service_finding examine_services(const struct recovery *recovery,
                                               const struct quiet_time *quiet, node_set live,
                                               struct check_shortfalls *shortfalls)
{
    const struct duty *reads = &recovery->reads, *writes = &recovery->writes;
    const struct duty any = {.kind = ACCOUNT_ANY,
                             .serving = reads->serving | writes->serving,
                             .refusing = reads->refusing & writes->refusing};
    struct service service = {recovery->checker, &recovery->account, reads, recovery->probe,
                              .has_other_kinds = reads->asked && writes->asked};
    service_set_nodes(&service, live & reads->asked);
    struct service_finding of_reads = service_find_outages(&service, quiet, shortfalls);
    service.duty = writes;
    service_set_nodes(&service, live & writes->asked);
    struct service_finding finding = service_find_outages(&service, quiet, shortfalls);
    size_t unasked = node_set_count(live & ~(reads->asked | writes->asked | any.refusing));
    size_t most = finding.servers > of_reads.servers ? finding.servers : of_reads.servers;
    const struct service_finding *rarer = finding.servers < of_reads.servers ? &finding : &of_reads;
    size_t servers = rarer->may_move && !unasked ? rarer->servers : most + unasked;
    /* The first request of a rare kind may have been sent long after the recovery. */
    uint64_t deadline_ns = quiet->healed_ns + quiet->allowed_ns;
    if (finding.slowest_ns > deadline_ns)
        finding.slowest_ns = 0;
    if (of_reads.slowest_ns > deadline_ns || servers >= most)
        of_reads.slowest_ns = 0;
    service = (struct service){
        recovery->checker, &recovery->account, &any, "", false, live, servers, servers};
    struct service_finding of_any = service_find_outages(&service, quiet, NULL);
    if (!explains_relapse(&finding, &of_any) && !explains_relapse(&of_reads, &of_any))
        keep_worse(&finding, of_any);
    keep_worse(&finding, of_reads);
    if (live & writes->asked)
        require_write(recovery, quiet, &finding);
    finding.servers = most + unasked;
    return finding;
}

static uint64_t clamp(uint64_t time_ns, const struct quiet_time *quiet)
{
    return time_ns < quiet->healed_ns ? quiet->healed_ns
           : time_ns > quiet->end_ns  ? quiet->end_ns
                                      : time_ns;
}

/* Concludes and returns true if two nodes went on leading although one did before the faults.
 * Otherwise the recovery in `finding` is complete only when one of them has resigned. */
static bool find_two_leaders(struct checker *checker, const struct quiet_time *quiet,
                             struct service_finding *finding)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct check_role_span *spans = timeline->role_spans;
    if (!timeline->audit || !timeline->audit->baseline.has_single_leader)
        return false;
    for (size_t i = 0; i < timeline->role_span_count; i++) {
        for (size_t k = 0; spans[i].leads && k < i; k++) {
            uint64_t from_ns =
                clamp(spans[spans[i].begin_ns > spans[k].begin_ns ? i : k].begin_ns, quiet);
            uint64_t until_ns =
                clamp(spans[spans[i].end_ns < spans[k].end_ns ? i : k].end_ns, quiet);
            if (!spans[k].leads || spans[k].node == spans[i].node || until_ns <= from_ns)
                continue;
            bool is_late = until_ns - from_ns > checker->expectation->within_ns &&
                           !progress_stalls_explain(checker, from_ns, until_ns);
            bool lasts = quiet->is_final && until_ns + LAST_REPORT_NS > quiet->end_ns &&
                         until_ns - from_ns > LAST_REPORT_NS;
            if (from_ns == quiet->healed_ns && until_ns > finding->slowest_ns) {
                finding->slowest_ns = until_ns;
                finding->slowest = spans[spans[i].end_ns < spans[k].end_ns ? i : k].node;
            }
            if (!is_late && !lasts)
                continue;
            checker_conclude(checker, is_late ? CAUSE_VIOLATION : CAUSE_NO_SERVICE,
                             "%s%s and %s both led from %.2f s to %.2f s after %s, although one "
                             "node did before the faults%s",
                             is_late ? "" : "not tested: ", timeline->nodes[spans[k].node],
                             timeline->nodes[spans[i].node],
                             checker_seconds(from_ns - quiet->healed_ns),
                             checker_seconds(until_ns - quiet->healed_ns), quiet->name,
                             is_late ? "" : "; make the 'duration' longer");
            violation_set(checker_classify(checker, "two-leaders"), spans[i].node, from_ns);
            return true;
        }
    }
    return false;
}

/* Returns whether the node has served again by itself after an outage, before any restart. */
static bool recovers_later(const struct recovery *recovery, const struct service_finding *finding)
{
    const struct account *account = &recovery->account;
    const struct check_period *end = account->timeline->periods + account->timeline->count;
    const struct check_period *restart = recovery->last + 1;
    while (restart < end && !node_set_has(restart->restarting, finding->node))
        restart++;
    if (restart == end || !finding->outage.is_open)
        return true; /* The audit has the last word. */
    size_t last = finding->outage.answered ? 0 : account_find(account, restart->begin_ns);
    for (size_t i = account_find(account, finding->outage.from_ns); i < last; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->is_answered && request->settled_ns >= finding->outage.until_ns &&
            account_tests(request, finding->kind) &&
            (finding->may_move || request->node == finding->node))
            return true;
    }
    return false;
}

/* Sever has only guessed a default deadline. A cluster that misses it passes with a warning if it
 * recovers later, which the audit must confirm. If a restart has come first, nobody knows whether
 * the node would have recovered. */
static void reconsider_default(struct recovery *recovery, const struct quiet_time *quiet,
                               const struct service_finding *finding)
{
    struct checker *checker = recovery->checker;
    const struct check_audit *audit = checker->timeline->audit;
    const struct outage *outage = &finding->outage;
    bool serves_at_end = audit && audit->service == CHECK_SERVICE_RESUMED;
    bool stays_slow = outage->kind == OUTAGE_SLOW && quiet->is_final;
    bool relapses_later =
        outage->kind == OUTAGE_RELAPSE && outage->from_ns > quiet->healed_ns + quiet->allowed_ns;
    bool is_only_late = serves_at_end && !stays_slow && !relapses_later;
    if (!checker->expectation->has_default_deadline || !is_only_late)
        return;
    checker->result->evidence_count = 0;
    if (recovers_later(recovery, finding)) {
        check_result_set(checker->result, CAUSE_NONE,
                         "%s; it recovered later, and 'expect' can set the deadline",
                         checker->result->summary);
        checker->result->is_warning = true;
    } else {
        check_result_set(checker->result, CAUSE_DRAWN_FAULTS,
                         "not tested: %s; it may have been slow, but a fault then restarted it",
                         checker->result->summary);
    }
}

/* An outage that was there at the heal has begun with an earlier fault. */
static void blame(struct recovery *recovery, const struct quiet_time *quiet,
                  const struct service_finding *finding)
{
    struct checker *checker = recovery->checker;
    const struct account *account = &recovery->account;
    uint64_t from_ns = finding->outage.from_ns;
    for (size_t i = account_find(account, from_ns);
         i < account->count && account->requests[i].due_ns < finding->outage.until_ns; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->node == finding->node && !request->is_answered && !request->is_of_audit &&
            account_tests(request, finding->kind))
            checker_add_example(checker,
                                (size_t)(request->operation - account->history->operations));
    }
    checker_conclude(checker, CAUSE_VIOLATION, "%s", finding->summary);
    node_set nodes = finding->may_move ? node_set_all(checker->timeline->node_count)
                                       : node_set_of(finding->node);
    if (from_ns == quiet->healed_ns &&
        violation_set_outage(checker, account, nodes, finding->kind, from_ns))
        from_ns = checker->result->violation.at_ns;
    violation_set(checker, finding->node, from_ns);
    reconsider_default(recovery, quiet, finding);
}

/* Sets the checker's result for this quiet time alone. Returns whether it has found an outage that
 * is longer than allowed. */
static bool check_quiet_time(struct recovery *recovery, const struct quiet_time *quiet)
{
    struct checker *checker = recovery->checker;
    node_set live = find_live_nodes(recovery, quiet);
    *checker->result = (struct check_result){0};
    checker->examples = checker->halved = 0;
    if (!live) {
        checker_untested(checker, CAUSE_NO_SERVICE,
                         "no node was running at the end; add a 'restart' step");
        return false;
    }
    struct service_finding finding = examine_services(recovery, quiet, live, &recovery->shortfalls);
    bool is_late = outage_is_violation(&finding.outage);
    if (is_late)
        blame(recovery, quiet, &finding);
    if (checker->result->verdict == CHECK_FAIL || find_two_leaders(checker, quiet, &finding) ||
        is_late)
        return is_late || checker->result->verdict == CHECK_FAIL;
    const char *slowest = checker->timeline->nodes[finding.slowest];
    double took = checker_seconds(finding.slowest_ns - quiet->healed_ns);
    double allowed = checker_seconds(quiet->allowed_ns);
    if (finding.outage.kind)
        checker_untested(checker,
                         finding.outage.kind == OUTAGE_UNFINISHED ? CAUSE_NO_SERVICE
                                                                  : CAUSE_DRAWN_FAULTS,
                         "%s", finding.summary);
    else if (finding.servers < node_set_count(live))
        checker_conclude(
            checker, CAUSE_NONE,
            "the cluster served as before the faults within %.2f s, %s last (%.3g s allowed)", took,
            slowest, allowed);
    else if (finding.servers == 1)
        checker_conclude(checker, CAUSE_NONE, "%s served again within %.2f s (%.3g s allowed)",
                         slowest, took, allowed);
    else
        checker_conclude(checker, CAUSE_NONE,
                         "all %zu live nodes served again within %.2f s, %s last (%.3g s allowed)",
                         finding.servers, took, slowest, allowed);
    return false;
}

/* ---- the whole run --------------------------------------------------------------------------- */

/* Returns when the cluster first served, or HISTORY_NEVER. Recovery is not required before then. */
static uint64_t first_service_ns(const struct recovery *recovery)
{
    if (recovery->checker->timeline->readable)
        return 0;
    for (size_t i = 0; i < recovery->account.count; i++)
        if (recovery->account.requests[i].is_answered)
            return recovery->account.requests[i].settled_ns;
    return HISTORY_NEVER;
}

/* Returns the nodes that are stopped or cut off at some time from `period` until `end_ns`. */
static node_set find_victims(const struct check_timeline *timeline,
                             const struct check_period *period, uint64_t end_ns)
{
    node_set victims = 0;
    for (; period < timeline->periods + timeline->count && period->begin_ns < end_ns; period++)
        for (size_t node = 0; node < timeline->node_count; node++)
            if (period->membership[node] != CHECK_NO_MEMBER &&
                (period->side[node] == CHECK_SIDE_MINORITY ||
                 !node_set_has((period->alive | period->restarting) & ~period->incomplete, node)))
                victims |= node_set_of(node);
    return victims;
}

/* Does the same for a heal that the fault in the period `next` follows before the deadline.
 *
 * A harmless fault changes nothing. One that hits the failing node, or the same node as before,
 * continues the outage. Any other stops the clock while it lasts. If the deadline is missed even
 * so, nobody knows which fault has caused that. */
static bool check_brief_heal(struct recovery *recovery, struct quiet_time quiet,
                             const struct check_period *next)
{
    struct checker *checker = recovery->checker;
    const struct check_timeline *timeline = checker->timeline;
    uint64_t within_ns = checker->expectation->within_ns, deadline_ns = quiet.healed_ns + within_ns;
    uint64_t harm_ns = progress_find_harm_ns(timeline, next, within_ns) - PROGRESS_MARGIN_NS;
    uint64_t end_ns = timeline->periods[timeline->count - 1].end_ns;
    quiet.end_ns = harm_ns < end_ns ? harm_ns : end_ns;
    if (quiet.end_ns > deadline_ns && check_quiet_time(recovery, &quiet))
        return true;
    if (!timeline->fault_count || checker->expectation->has_default_deadline)
        return false; /* The user has not chosen both the faults and the deadline. */
    quiet.end_ns =
        progress_add_calm_time(timeline, quiet.healed_ns, within_ns + PROGRESS_MARGIN_NS);
    if (quiet.end_ns == HISTORY_NEVER)
        return false;
    node_set victims = find_victims(timeline, next, quiet.end_ns);
    const struct progress_faults faults = progress_find_faults(timeline);
    const struct check_period *fault = recovery->last;
    while (progress_is_quiet(&faults, fault))
        fault--;
    if (victims & find_victims(timeline, fault, fault->end_ns))
        return false;
    struct service_finding finding =
        examine_services(recovery, &quiet, find_live_nodes(recovery, &quiet) & ~victims, NULL);
    bool has_roles = finding.may_move || recovery->reads.refusing || recovery->writes.refusing;
    if (finding.outage.kind != OUTAGE_TOTAL || (victims && has_roles))
        return false;
    *checker->result = (struct check_result){0};
    checker_untested(checker, CAUSE_EXPERIMENT,
                     "%s, but the next fault began at %.2f s and may be the cause; leave more than "
                     "%.3g s between the faults, or let them overlap",
                     finding.summary, checker_time(checker, next->begin_ns),
                     checker_seconds(within_ns));
    return true;
}

/* Sets *worst to the worst result of those with an outage, and stops at the first failure. Returns
 * how often the cluster had recovered in time until then. */
static size_t check_earlier_heals(struct recovery *recovery, struct check_result *worst)
{
    struct checker *checker = recovery->checker;
    const struct check_timeline *timeline = checker->timeline;
    struct progress_faults faults = progress_find_faults(timeline);
    uint64_t served_ns = first_service_ns(recovery), healed_ns = 0;
    size_t recoveries = 0;
    for (size_t i = 1; i < timeline->count && worst->verdict != CHECK_FAIL; i++) {
        const struct check_period *period = &timeline->periods[i], *before = period - 1;
        bool is_quiet = progress_is_quiet(&faults, period);
        bool was_quiet = progress_is_quiet(&faults, before);
        if (is_quiet && !was_quiet)
            healed_ns = period->begin_ns;
        if (is_quiet || !was_quiet || healed_ns <= served_ns)
            continue;
        struct quiet_time quiet = {healed_ns, period->begin_ns - PROGRESS_MARGIN_NS,
                                   .allowed_ns = checker->expectation->within_ns};
        recovery->last = before;
        snprintf(quiet.name, sizeof(quiet.name), "the %s at %.2f s",
                 planned_name_at(timeline, healed_ns, "heal"), checker_time(checker, healed_ns));
        bool is_brief = quiet.end_ns <= healed_ns + checker->expectation->within_ns;
        if (is_brief ? !check_brief_heal(recovery, quiet, period)
                     : !check_quiet_time(recovery, &quiet))
            recoveries += !is_brief && checker->result->verdict == CHECK_PASS;
        else if (checker->result->cause >= worst->cause)
            *worst = *checker->result;
    }
    return recoveries;
}

static bool has_only_lost(const struct check_timeline *timeline, const struct check_period *period,
                          node_set lost)
{
    node_set down = 0;
    for (size_t node = 0; node < timeline->node_count; node++)
        node_set_put(&down, node, period->membership[node] != CHECK_NO_MEMBER);
    down &= ~(period->alive | period->restarting);
    unsigned lasting = timeline->periods[timeline->count - 1].initial_faults;
    return down == lost && period->only_nodes && period->initial_faults <= lasting;
}

/* After a node has gone for good, no heal leaves the cluster without a fault. Each time in which
 * only such nodes are down is therefore a quiet time too. Sets *worst if an earlier one fails. */
static void check_earlier_losses(struct recovery *recovery, struct check_result *worst)
{
    struct checker *checker = recovery->checker;
    const struct check_timeline *timeline = checker->timeline;
    node_set lost = progress_find_lost(timeline);
    for (size_t i = timeline->count; lost && i-- > 0;) {
        const struct check_period *last = &timeline->periods[i];
        bool is_final = i + 1 == timeline->count;
        lost &= ~(last->alive | last->restarting);
        if (!lost || !has_only_lost(timeline, last, lost))
            continue;
        while (i > 0 && has_only_lost(timeline, &timeline->periods[i - 1], lost))
            i--;
        struct quiet_time quiet = {timeline->periods[i].begin_ns, last->end_ns - PROGRESS_MARGIN_NS,
                                   .allowed_ns = checker->expectation->within_ns};
        bool is_brief = quiet.end_ns <= quiet.healed_ns + quiet.allowed_ns;
        if (is_final || is_brief || quiet.healed_ns <= first_service_ns(recovery))
            continue;
        recovery->last = last;
        snprintf(quiet.name, sizeof(quiet.name), "the fault at %.2f s",
                 checker_time(checker, quiet.healed_ns));
        check_quiet_time(recovery, &quiet);
        if (checker->result->verdict == CHECK_FAIL)
            *worst = *checker->result;
    }
}

/* This applies only if the user has chosen both the steps and the deadline. */
static void check_rollouts(const struct recovery *recovery)
{
    const struct experiment_expectation *expectation = recovery->checker->expectation;
    if (expectation->has_default_deadline || fault_policy_of(expectation)->seed_draws_faults)
        return;
    struct service service = {recovery->checker, &recovery->account, &recovery->writes,
                              recovery->probe,
                              .has_other_kinds = recovery->reads.asked && recovery->writes.asked};
    rollout_check(recovery->checker, &service, first_service_ns(recovery));
    service.duty = &recovery->reads;
    rollout_check(recovery->checker, &service, first_service_ns(recovery));
}

/* Only live nodes are checked, so the summary names the others. */
static void name_absent_nodes(struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct check_period *last = &timeline->periods[timeline->count - 1];
    size_t count = 0;
    for (size_t node = 0; node < timeline->node_count; node++)
        if (last->exit[node] == CHECK_EXIT_SHUTDOWN && last->membership[node] == CHECK_MEMBER)
            check_result_append(checker->result, "%s%s", count++ ? ", " : "; ",
                                timeline->nodes[node]);
    if (count > 0)
        check_result_append(checker->result, " shut down and %s never restarted",
                            count == 1 ? "was" : "were");
}

/* Only the user knows whether a higher latency is acceptable, so this does not fail. */
static void name_slow_node(const struct recovery *recovery, uint64_t healed_ns)
{
    enum { SLOWDOWN = 5, NOTICEABLE_MS = 100 };
    const struct checker *checker = recovery->checker;
    uint64_t fault_ns = progress_find_faults(checker->timeline).begin_ns;
    uint64_t from_ns = healed_ns + checker->expectation->within_ns;
    for (size_t node = 0; node < checker->timeline->node_count; node++) {
        uint64_t usual_ns = account_find_latency_ns(&recovery->account, node, 0, fault_ns);
        uint64_t now_ns = account_find_latency_ns(&recovery->account, node, from_ns, HISTORY_NEVER);
        if (!usual_ns || now_ns < SLOWDOWN * usual_ns + NOTICEABLE_MS * NS_PER_MS)
            continue;
        check_result_append(checker->result,
                            "; but %s now takes %.0f ms to answer instead of %.0f ms, so add an "
                            "expectation about latency after faults",
                            checker->timeline->nodes[node], (double)now_ns / NS_PER_MS,
                            (double)usual_ns / NS_PER_MS);
        return;
    }
}

static void check_last_heal(struct recovery *recovery)
{
    struct checker *checker = recovery->checker;
    uint64_t healed_ns = progress_last_heal_ns(checker->timeline);
    *checker->result = (struct check_result){0};
    if (healed_ns == 0) {
        checker_untested(
            checker, CAUSE_DRAWN_FAULTS,
            "the run had no fault; add one to the timeline, such as 'kill' with 'for'");
    } else if (healed_ns == HISTORY_NEVER) {
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "faults were active until the end of the run; end them with "
                         "'heal', 'clear', 'resume' or 'restart'");
    } else {
        recovery->last = &checker->timeline->periods[checker->timeline->count - 1];
        struct quiet_time quiet = {healed_ns, recovery->last->end_ns,
                                   checker->expectation->within_ns, .is_final = true};
        snprintf(quiet.name, sizeof(quiet.name), "the last %s",
                 planned_name_at(checker->timeline, healed_ns,
                                 progress_find_lost(checker->timeline) ? "fault" : "heal"));
        check_quiet_time(recovery, &quiet);
        name_absent_nodes(checker);
        if (checker->result->verdict == CHECK_PASS)
            name_slow_node(recovery, healed_ns);
    }
}

/* An outage that lasts throughout the audit fails `serves again` instead, if that is expected. */
void checker_recovers(struct checker *checker)
{
    const struct check_audit *audit = checker->timeline->audit;
    struct check_result *result = checker->result, earlier = {0};
    struct recovery recovery = {checker, checker->workload ? checker->workload->probe : "",
                                .account =
                                    account_create(checker->history, checker->timeline, NULL)};
    account_undo_redirects(&recovery.account);
    duty_find(&recovery.account, ACCOUNT_READS, checker->timeline->readable, &recovery.reads);
    duty_find(&recovery.account, ACCOUNT_WRITES, 0, &recovery.writes);
    if (audit && !(audit->service_is_expected && audit->service == CHECK_SERVICE_LOST))
        account_add_audit(&recovery.account, audit, recovery.probe);
    size_t recoveries = check_earlier_heals(&recovery, &earlier);
    if (earlier.verdict != CHECK_FAIL)
        check_earlier_losses(&recovery, &earlier);
    if (earlier.verdict != CHECK_FAIL)
        check_last_heal(&recovery);
    if (earlier.verdict == CHECK_FAIL || earlier.cause > result->cause ||
        (earlier.is_warning && result->verdict == CHECK_PASS && !result->is_warning))
        *result = earlier;
    else if (result->verdict == CHECK_PASS && recoveries > 0)
        check_result_append(result, "; they also recovered after %zu earlier heal%s",
                            CHECK_PLURAL(recoveries));
    check_rollouts(&recovery);
    if (result->verdict == CHECK_PASS)
        result->shortfalls = recovery.shortfalls;
    if (result->verdict == CHECK_PASS && checker->expectation->has_default_deadline && audit)
        check_shortfalls_merge(&result->shortfalls, &audit->shortfalls);
    account_free(&recovery.account);
}
