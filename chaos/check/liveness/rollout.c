#include "chaos/check/liveness/rollout.h"

#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"
#include "chaos/experiment/expect/type.h"

enum { FAILURES_MIN = 3 };
/* Standbys refuse requests all the time. Their failures suggest an outage only if the baseline has
 * this many successes in an equally long time. */
enum { MISSING_SUCCESSES_MIN = 7 };

struct rollout {
    size_t first;              /* Its first step ends with this period. */
    uint64_t begin_ns, end_ns; /* It includes the quiet time after its last step. */
    uint64_t stopped_ns;       /* The timeline has kept a node down for this long. */
    size_t steps;
};

/* A series of failed requests that no success interrupts. */
struct streak {
    uint64_t from_ns, until_ns;
    size_t failures;
};

/* ---- the steps ------------------------------------------------------------------------------- */

static bool has_enough_nodes(const struct check_timeline *timeline,
                             const struct check_period *period)
{
    node_set voters = check_find_voters(period->membership, timeline->node_count);
    size_t up = node_set_count(voters & period->alive);
    size_t down = node_set_count(voters & ~period->alive);
    bool is_half_of_pair = up == 1 && down == 1;
    return up > down || is_half_of_pair;
}

/* The result has no steps if no rollout begins with this period. */
static struct rollout find_rollout(const struct checker *checker, size_t first, bool needs_majority)
{
    const struct check_timeline *timeline = checker->timeline;
    const struct progress_faults faults = progress_find_faults(timeline);
    struct rollout rollout = {.first = first, .begin_ns = timeline->periods[first].end_ns};
    node_set restarted = 0;
    for (size_t i = first; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        if (needs_majority && !has_enough_nodes(timeline, period))
            break;
        if (!progress_is_quiet(&faults, period)) {
            if (i + 1 == timeline->count)
                break;
            node_set down = ~(period->alive | period->restarting);
            node_set starting = down & period[1].restarting;
            bool is_stop = period->only_nodes && starting;
            bool is_step = is_stop || period->planned != CHECK_UNPLANNED;
            if (!is_step || starting & restarted)
                break;
            restarted |= starting;
            if (rollout.steps++ > 0)
                rollout.stopped_ns += period->end_ns - period->begin_ns;
        } else if (rollout.steps == 0) {
            break;
        }
        rollout.end_ns = period->end_ns;
    }
    return rollout;
}

/* Returns when the node next stops or leaves the cluster, or else the end of the rollout. */
static uint64_t find_turn_ns(const struct check_timeline *timeline, const struct rollout *rollout,
                             size_t node)
{
    for (size_t i = rollout->first + 1; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        if (period->begin_ns >= rollout->end_ns)
            break;
        if (!node_set_has(period->alive | period->restarting, node) ||
            period->membership[node] != CHECK_MEMBER)
            return period->begin_ns;
    }
    return rollout->end_ns;
}

/* During a node's outage, the other nodes were down or starting for this long. */
struct disturbance {
    uint64_t stopped_ns, starting_ns;
};

static struct disturbance measure_disturbance(const struct check_timeline *timeline, size_t node,
                                              const struct streak *streak)
{
    const struct progress_faults faults = progress_find_faults(timeline);
    struct disturbance found = {0};
    for (size_t i = 0; i < timeline->count; i++) {
        const struct check_period *period = &timeline->periods[i];
        uint64_t from_ns = period->begin_ns > streak->from_ns ? period->begin_ns : streak->from_ns;
        uint64_t until_ns = period->end_ns < streak->until_ns ? period->end_ns : streak->until_ns;
        if (until_ns <= from_ns)
            continue;
        if (!progress_is_quiet(&faults, period))
            found.stopped_ns += until_ns - from_ns;
        else if (period->restarting & ~node_set_of(node))
            found.starting_ns += until_ns - from_ns;
    }
    return found;
}

/* ---- the requests ---------------------------------------------------------------------------- */

static bool tests_nodes(const struct service *service, const struct account_request *request,
                        node_set nodes)
{
    return request->node != ACCOUNT_NO_NODE && node_set_has(nodes, request->node) &&
           account_tests(request, service->duty->kind);
}

static bool has_served(const struct service *service, node_set nodes, uint64_t from_ns,
                       uint64_t until_ns)
{
    const struct account *account = service->account;
    size_t end = account_find(account, until_ns);
    for (size_t i = account_find(account, from_ns); i < end; i++)
        if (account->requests[i].is_answered && tests_nodes(service, &account->requests[i], nodes))
            return true;
    return false;
}

static bool is_too_long(const struct streak *streak, const struct quiet_time *quiet)
{
    return streak->failures >= FAILURES_MIN &&
           streak->until_ns > streak->from_ns + quiet->allowed_ns;
}

/* Replaces *streak, which is zeroed at first, with the next one that is longer than allowed.
 * Returns false if there is none. */
static bool next_streak(const struct service *service, const struct quiet_time *quiet,
                        struct streak *streak)
{
    const struct account *account = service->account;
    size_t first = account_find(account, streak->until_ns ?: quiet->healed_ns);
    size_t end = account_find(account, quiet->end_ns);
    *streak = (struct streak){0};
    for (size_t i = first; i < end; i++) {
        const struct account_request *request = &account->requests[i];
        if (!tests_nodes(service, request, service->nodes))
            continue;
        if (!request->is_answered) {
            streak->from_ns = streak->from_ns ?: request->due_ns;
            streak->until_ns = request->due_ns;
            streak->failures++;
        } else if (is_too_long(streak, quiet)) {
            break;
        } else {
            *streak = (struct streak){0};
        }
    }
    return is_too_long(streak, quiet);
}

static bool lacks_many_successes(const struct service *service, const struct streak *streak)
{
    const struct check_timeline *timeline = service->account->timeline;
    uint64_t baseline_ns = progress_find_faults(timeline).begin_ns - timeline->periods->begin_ns;
    return (double)service->duty->total.answered * (double)(streak->until_ns - streak->from_ns) >
           MISSING_SUCCESSES_MIN * (double)baseline_ns;
}

static bool is_proven(const struct outage *outage)
{
    bool is_total = outage->kind == OUTAGE_LATE || outage->kind == OUTAGE_TOTAL ||
                    outage->kind == OUTAGE_RELAPSE;
    return is_total && outage->failed >= FAILURES_MIN;
}

/* ---- the verdict ----------------------------------------------------------------------------- */

static void append_subject(const struct service *service, struct text *out)
{
    bool writes = service->duty->kind == ACCOUNT_WRITES;
    bool is_cluster = service->nodes == service->duty->asked;
    const char *name = service->account->timeline->nodes[node_set_first(service->nodes)];
    text_append(out, "%s %s", is_cluster ? "no node" : name, writes ? "acknowledged" : "served");
    if (writes || service->has_other_kinds)
        text_append(out, " %s %s", is_cluster ? "a" : "no", writes ? "write" : "read");
    else if (!is_cluster)
        text_append(out, " nothing");
}

/* `doubt` says why the outage is no violation, or is NULL if it is one. */
static void report(struct checker *checker, const struct service *service,
                   const struct rollout *rollout, const struct streak *streak, const char *doubt)
{
    if (doubt && checker->result->verdict != CHECK_PASS)
        return;
    struct text summary = {0};
    append_subject(service, &summary);
    text_append(
        &summary,
        " from %.2f s to %.2f s, during a series of %zu restarts or handovers (%.3g s allowed)",
        checker_time(checker, streak->from_ns), checker_time(checker, streak->until_ns),
        rollout->steps, checker_seconds(checker->expectation->within_ns));
    *checker->result = (struct check_result){0};
    checker->examples = checker->halved = 0;
    if (doubt)
        checker_untested(checker, CAUSE_EXPERIMENT, "%s, but %s", text_get(&summary), doubt);
    else
        checker_conclude(checker, CAUSE_VIOLATION, "%s", text_get(&summary));
    text_free(&summary);
}

/* Fails the expectation if the requests prove a total outage that is longer than allowed. */
static void check_outage(struct checker *checker, const struct service *service,
                         const struct rollout *rollout, const struct quiet_time *quiet)
{
    if (checker->result->verdict == CHECK_FAIL ||
        quiet->end_ns <= quiet->healed_ns + quiet->allowed_ns)
        return;
    struct service_finding finding = service_find_outages(service, quiet, NULL);
    if (!is_proven(&finding.outage))
        return;
    const struct streak streak = {.from_ns = finding.outage.from_ns,
                                  .until_ns = finding.outage.until_ns};
    report(checker, service, rollout, &streak, NULL);
    violation_set(checker, finding.node, streak.from_ns);
}

/* Each node fails requests in its turn, so only a time in which no node has served counts. */
static void check_cluster(struct checker *checker, struct service service,
                          const struct rollout *rollout)
{
    const struct quiet_time quiet = {rollout->begin_ns, rollout->end_ns - PROGRESS_MARGIN_NS,
                                     .allowed_ns =
                                         checker->expectation->within_ns + rollout->stopped_ns};
    service.nodes = service.duty->asked;
    service.least = service.most = 1;
    check_outage(checker, &service, rollout, &quiet);
    for (struct streak streak = {0}; next_streak(&service, &quiet, &streak);)
        if (lacks_many_successes(&service, &streak))
            report(checker, &service, rollout, &streak,
                   "too few requests prove it; leave more time between the steps");
}

/* A stop is a fault, during which other nodes may fail too. It does not clear a node that has yet
 * to return from its own restart while its peers serve. */
static bool is_left_behind(const struct service *service, const struct rollout *rollout,
                           const struct streak *streak)
{
    const struct check_period *step = &service->account->timeline->periods[rollout->first];
    uint64_t deadline_ns = streak->from_ns + service->checker->expectation->within_ns;
    if (step->alive & service->nodes ||
        has_served(service, service->nodes, rollout->begin_ns, streak->from_ns))
        return false;
    return has_served(service, ~service->nodes, streak->from_ns, deadline_ns);
}

static void check_node(struct checker *checker, struct service service,
                       const struct rollout *rollout, size_t node)
{
    uint64_t within_ns = checker->expectation->within_ns;
    uint64_t turn_ns = find_turn_ns(checker->timeline, rollout, node);
    if (turn_ns <= rollout->begin_ns + within_ns + PROGRESS_MARGIN_NS)
        return;
    const struct quiet_time quiet = {rollout->begin_ns, turn_ns - PROGRESS_MARGIN_NS,
                                     .allowed_ns = within_ns};
    service_set_nodes(&service, node_set_of(node));
    for (struct streak streak = {0}; next_streak(&service, &quiet, &streak);) {
        struct disturbance others = measure_disturbance(checker->timeline, node, &streak);
        struct quiet_time extended = {streak.from_ns, streak.until_ns,
                                      .allowed_ns = within_ns + others.stopped_ns};
        if (!is_too_long(&streak, &extended) && !is_left_behind(&service, rollout, &streak))
            continue;
        extended.allowed_ns += others.starting_ns;
        check_outage(checker, &service, rollout, &extended);
        report(checker, &service, rollout, &streak,
               "the later steps may be the cause; leave more time between them");
    }
}

/* A node must serve itself unless it is the only server, or a standby may have replaced it. */
static node_set find_obliged(const struct service *service, const struct rollout *rollout)
{
    const struct duty *duty = service->duty;
    if (node_set_count(duty->serving) < 2 ||
        has_served(service, duty->refusing, rollout->begin_ns, rollout->end_ns))
        return 0;
    return duty->serving & duty->asked;
}

void rollout_check(struct checker *checker, const struct service *service, uint64_t served_ns)
{
    for (size_t i = 0; service->duty->asked && i < checker->timeline->count; i++) {
        struct rollout whole = find_rollout(checker, i, false);
        if (whole.steps < 2 || whole.begin_ns <= served_ns)
            continue;
        struct rollout with_majority = find_rollout(checker, i, true);
        if (with_majority.steps >= 2)
            check_cluster(checker, *service, &with_majority);
        for (node_set left = find_obliged(service, &whole); left; left &= left - 1)
            check_node(checker, *service, &whole, node_set_first(left));
    }
}
