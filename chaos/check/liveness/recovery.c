/* The expectation "recovers within DURATION".
 *
 * After every heal that leaves no fault active, the cluster must provide each service as it did
 * before the faults (duty.h), without an outage that is longer than DURATION (outage.h). The last
 * heal decides whether the expectation was tested. An earlier one can only fail, and only if no
 * later fault can have done harm before the deadline.
 *
 * If the result depends on something that the baseline does not show, it is unknown, and lists the
 * shortfalls that a control run can decide. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/check/data/collections.h"
#include "chaos/check/liveness/duty.h"
#include "chaos/check/liveness/flapping.h"
#include "chaos/check/liveness/outage.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"
#include "proxy/base/array.h"

#define LAST_REPORT_NS NS_PER_S /* A role that was reported this recently still holds. */

struct recovery {
    struct checker *checker;
    struct account account;
    struct duty reads, writes;
    struct check_shortfalls shortfalls;
    struct outage unclear; /* the worst of the outages behind the shortfalls */
    struct quiet_time unclear_time;
};

/* What has become of all servers of one or more services. */
struct finding {
    struct outage worst, unclear;
    uint64_t slowest_ns; /* The last server, `slowest`, had its first success at this time. */
    size_t slowest;
    bool is_exercised;  /* Some server was sent enough requests. */
    bool has_all_nodes; /* Each live node had to serve. */
};

static bool is_worse(const struct outage *a, const struct outage *b)
{
    if (a->is_lasting != b->is_lasting)
        return a->is_lasting;
    return a->kind != b->kind ? a->kind > b->kind : a->first_ns > b->first_ns;
}

static int gravity(const struct outage *outage)
{
    return (int)outage_cause(outage) + outage->is_lasting;
}

static void merge(struct finding *all, const struct finding *part)
{
    if (is_worse(&part->worst, &all->worst))
        all->worst = part->worst;
    if (is_worse(&part->unclear, &all->unclear))
        all->unclear = part->unclear;
    if (part->slowest_ns >= all->slowest_ns) {
        all->slowest_ns = part->slowest_ns;
        all->slowest = part->slowest;
    }
    all->is_exercised |= part->is_exercised;
}

/* ---- the servers of one service -------------------------------------------------------------- */

struct servers {
    struct server items[EXPERIMENT_NODES_MAX];
    size_t capacity[EXPERIMENT_NODES_MAX];
    uint64_t served_ns[EXPERIMENT_NODES_MAX]; /* when each has last succeeded */
    size_t count;
};

/* Returns the server that a request belongs to, or servers->count. A node that succeeds takes over
 * from the one that has not done so for the longest time. */
static size_t assign(struct servers *servers, const struct account_request *request)
{
    size_t stalest = 0, found = servers->count;
    for (size_t i = 0; i < servers->count; i++) {
        found = servers->items[i].node == request->node ? i : found;
        stalest = servers->served_ns[i] < servers->served_ns[stalest] ? i : stalest;
    }
    if (!request->is_answered)
        return found;
    if (found == servers->count)
        servers->items[found = stalest].node = request->node;
    servers->served_ns[found] = request->due_ns;
    return found;
}

static void collect_requests(const struct recovery *recovery, const struct quiet_time *quiet,
                             node_set nodes, struct servers *servers)
{
    const struct account *account = &recovery->account;
    enum account_kind kind = servers->items[0].kind;
    size_t first = account_find(account, quiet->healed_ns);
    size_t end = quiet->is_final ? account->count : account_find(account, quiet->end_ns);
    uint64_t deadline_ns = quiet->healed_ns + recovery->checker->expectation->within_ns;
    for (size_t i = quiet->is_final ? 0 : first; i < end; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->node == ACCOUNT_NO_NODE || !node_set_has(nodes, request->node) ||
            !(account_is_blocked(request) ? request->kinds & kind : account_tests(request, kind)) ||
            (i < first && (request->is_answered || request->settled_ns <= deadline_ns)))
            continue;
        size_t place = assign(servers, request);
        if (place == servers->count)
            continue;
        struct server *server = &servers->items[place];
        if (i < first)
            server->is_hanging = true;
        else
            ARRAY_PUSH(server->requests, server->count, servers->capacity[place], request);
    }
}

/* Requires `count` of the nodes to serve. Those that did so before the faults are the first. */
static struct finding examine(const struct recovery *recovery, const struct quiet_time *quiet,
                              const struct duty *duty, node_set nodes, size_t count,
                              bool excuses_rare)
{
    struct servers servers = {0};
    struct finding finding = {0};
    bool may_move = count < node_set_count(nodes);
    for (node_set left = nodes; servers.count < count;) {
        size_t node = node_set_first(left & duty->serving ?: left & ~duty->refusing ?: left);
        left &= ~node_set_of(node);
        servers.items[servers.count++] = (struct server){.kind = duty->kind,
                                                         .node = node,
                                                         .may_move = may_move,
                                                         .is_only_service = !recovery->writes.asked,
                                                         .baseline = duty_rate(duty, node),
                                                         .blocked = duty->blocked[node]};
    }
    if (count)
        collect_requests(recovery, quiet, nodes, &servers);
    for (size_t i = 0; i < count; i++) {
        struct finding own = {0};
        own.worst = outage_find(recovery->checker, quiet, &servers.items[i], &own.unclear);
        free(servers.items[i].requests);
        /* One kind of request may be rare. The node then shows its recovery with the other kind. */
        bool is_rare =
            own.worst.is_unexercised || (duty->kind == ACCOUNT_READS && !own.worst.ends_failing &&
                                         outage_cause(&own.worst) == CAUSE_DRAWN_FAULTS);
        if (is_rare && excuses_rare && !may_move)
            continue;
        own.is_exercised = true;
        own.slowest = own.worst.node;
        own.slowest_ns = own.worst.first_ns;
        merge(&finding, &own);
    }
    return finding;
}

static void note_unclear(struct recovery *recovery, const struct quiet_time *quiet,
                         const struct outage *outage, struct check_shortfall shortfall)
{
    const struct checker *checker = recovery->checker;
    /* If a default deadline is missed, only the end counts. The audit decides whether requests
     * still fail then, but it does not measure their pace. */
    bool awaits_audit = checker->expectation->has_default_deadline && checker->timeline->audit &&
                        !(outage->kind == OUTAGE_SLOW && outage->is_lasting);
    if (outage->kind == OUTAGE_NONE || awaits_audit ||
        (!quiet->is_final && outage_cause(outage) != CAUSE_VIOLATION))
        return;
    shortfall.node = outage->node;
    shortfall.writes = outage->service == ACCOUNT_WRITES;
    /* A control run lacks the faults that last the whole run, so its rates may be too good. */
    shortfall.is_violation =
        outage_cause(outage) == CAUSE_VIOLATION &&
        (shortfall.candidates || !progress_find_faults(recovery->account.timeline).lasting);
    shortfall.is_slow = outage->kind == OUTAGE_SLOW && !shortfall.candidates;
    shortfall.choices = outage->choices;
    shortfall.sample = outage->sample;
    check_shortfalls_add(&recovery->shortfalls, &shortfall);
    if (is_worse(outage, &recovery->unclear)) {
        recovery->unclear = *outage;
        recovery->unclear_time = *quiet;
    }
}

/* Nodes that the baseline says nothing about are first assumed to owe the service. If that shows an
 * outage, the question remains how many of them really do. Sets *all to the nodes if each has to
 * serve. */
static struct finding examine_service(struct recovery *recovery, const struct quiet_time *quiet,
                                      const struct duty *duty, node_set live, node_set *all)
{
    node_set nodes = live & duty->asked;
    size_t most = node_set_count(nodes & ~duty->refusing);
    size_t least = node_set_count(nodes & duty->serving);
    least = least ?: nodes != 0;
    size_t count = most > least ? most : least;
    struct finding finding = examine(recovery, quiet, duty, nodes, count, true);
    struct outage strictest = finding.worst;
    while (finding.worst.kind != OUTAGE_NONE && count > least) {
        strictest = finding.worst;
        finding = examine(recovery, quiet, duty, nodes, --count, true);
    }
    if (count < most && finding.worst.kind == OUTAGE_NONE)
        note_unclear(recovery, quiet, &strictest,
                     (struct check_shortfall){.candidates = nodes, .servers = count});
    note_unclear(recovery, quiet, &finding.unclear, (struct check_shortfall){0});
    *all |= count == node_set_count(nodes) ? nodes : 0;
    return finding;
}

/* ---- one quiet time -------------------------------------------------------------------------- */

static node_set find_live_nodes(const struct check_timeline *timeline,
                                const struct quiet_time *quiet)
{
    node_set live = (quiet->last->alive | quiet->last->restarting) & ~timeline->clientless;
    for (size_t node = 0; node < timeline->node_count; node++)
        if (!progress_is_member(timeline, node, quiet->healed_ns, quiet->end_ns))
            live &= ~node_set_of(node);
    return live;
}

/* A node that hangs on one kind of request keeps its clients from sending the other. Each node that
 * owes a service must therefore also answer something, and so must one that was never asked, unless
 * it is known to send its clients to another node. */
static struct finding examine_services(struct recovery *recovery, const struct quiet_time *quiet,
                                       node_set live)
{
    node_set all = live & ~(recovery->reads.asked | recovery->writes.asked) &
                   ~(recovery->reads.refusing & recovery->writes.refusing);
    struct finding finding = examine_service(recovery, quiet, &recovery->writes, live, &all);
    node_set writers = live & recovery->writes.asked;
    if (writers && !finding.is_exercised) /* However rare writes are, one has to succeed in time. */
        finding = examine(recovery, quiet, &recovery->writes, writers, 1, false);
    struct finding reads = examine_service(recovery, quiet, &recovery->reads, live, &all);
    struct finding answers = examine(recovery, quiet, &(struct duty){.kind = ACCOUNT_ANY}, all,
                                     node_set_count(all), false);
    reads.slowest_ns = finding.is_exercised ? 0 : reads.slowest_ns;
    /* Of equally grave outages, that of writes says the most, and then that of all requests. */
    struct outage worst =
        gravity(&answers.worst) > gravity(&finding.worst) ? answers.worst : finding.worst;
    worst = gravity(&reads.worst) > gravity(&worst) ? reads.worst : worst;
    merge(&finding, &answers);
    merge(&finding, &reads);
    finding.worst = worst;
    finding.has_all_nodes = all == live;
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
                             struct finding *finding)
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
static bool recovers_later(const struct recovery *recovery, const struct quiet_time *quiet,
                           const struct outage *outage)
{
    const struct account *account = &recovery->account;
    const struct check_period *end = account->timeline->periods + account->timeline->count;
    const struct check_period *restart = quiet->last + 1;
    while (restart < end && !node_set_has(restart->restarting, outage->node))
        restart++;
    if (restart == end || outage->ends_well)
        return true; /* The audit has the last word. */
    size_t last = outage->kind >= OUTAGE_RELAPSE ? account_find(account, restart->begin_ns) : 0;
    for (size_t i = account_find(account, outage->from_ns); i < last; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->is_answered && request->settled_ns >= outage->until_ns &&
            account_tests(request, outage->service) &&
            (outage->may_move || request->node == outage->node))
            return true;
    }
    return false;
}

/* Sever has only guessed a default deadline. A cluster that misses it passes with a warning if it
 * recovers later, which the audit must confirm. If a restart has come first, nobody knows whether
 * the node would have recovered. */
static void reconsider_default(struct recovery *recovery, const struct quiet_time *quiet,
                               const struct outage *outage)
{
    struct checker *checker = recovery->checker;
    const struct check_audit *audit = checker->timeline->audit;
    if (!checker->expectation->has_default_deadline || !audit ||
        audit->service != CHECK_SERVICE_RESUMED || outage->is_lasting)
        return;
    checker->result->evidence_count = 0;
    if (recovers_later(recovery, quiet, outage)) {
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
static void date_outage(struct recovery *recovery, const struct quiet_time *quiet,
                        const struct outage *outage)
{
    struct checker *checker = recovery->checker;
    node_set nodes =
        outage->may_move ? node_set_all(checker->timeline->node_count) : node_set_of(outage->node);
    uint64_t from_ns = outage->from_ns;
    if (from_ns == quiet->healed_ns &&
        violation_set_outage(checker, &recovery->account, nodes, outage->service, from_ns))
        from_ns = checker->result->violation.at_ns;
    violation_set(checker, outage->node, from_ns);
}

/* Sets the checker's result for this quiet time alone. Returns whether it has found an outage that
 * is longer than allowed. */
static bool check_quiet_time(struct recovery *recovery, const struct quiet_time *quiet)
{
    struct checker *checker = recovery->checker;
    node_set live = find_live_nodes(checker->timeline, quiet);
    *checker->result = (struct check_result){0};
    checker->examples = checker->halved = 0;
    if (!live) {
        checker_untested(checker, CAUSE_NO_SERVICE,
                         "no node was running at the end; add a 'restart' step");
        return false;
    }
    struct finding finding = examine_services(recovery, quiet, live);
    bool is_late = outage_cause(&finding.worst) == CAUSE_VIOLATION;
    if (is_late) {
        outage_conclude(checker, &recovery->account, quiet, &finding.worst);
        date_outage(recovery, quiet, &finding.worst);
        reconsider_default(recovery, quiet, &finding.worst);
    }
    if (checker->result->verdict == CHECK_FAIL || find_two_leaders(checker, quiet, &finding) ||
        is_late)
        return is_late || checker->result->verdict == CHECK_FAIL;
    if (finding.worst.kind != OUTAGE_NONE)
        outage_conclude(checker, &recovery->account, quiet, &finding.worst);
    else if (!finding.has_all_nodes)
        checker_conclude(
            checker, CAUSE_NONE,
            "the cluster served as before the faults within %.2f s, %s last (%.3g s allowed)",
            checker_seconds(finding.slowest_ns - quiet->healed_ns),
            checker->timeline->nodes[finding.slowest],
            checker_seconds(checker->expectation->within_ns));
    else if (node_set_count(live) == 1)
        checker_conclude(checker, CAUSE_NONE, "%s served again within %.2f s (%.3g s allowed)",
                         checker->timeline->nodes[finding.slowest],
                         checker_seconds(finding.slowest_ns - quiet->healed_ns),
                         checker_seconds(checker->expectation->within_ns));
    else
        checker_conclude(checker, CAUSE_NONE,
                         "all %zu live nodes served again within %.2f s, %s last (%.3g s allowed)",
                         node_set_count(live),
                         checker_seconds(finding.slowest_ns - quiet->healed_ns),
                         checker->timeline->nodes[finding.slowest],
                         checker_seconds(checker->expectation->within_ns));
    return false;
}

/* ---- the whole run --------------------------------------------------------------------------- */

uint64_t checker_last_heal_ns(const struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    struct progress_faults faults = progress_find_faults(timeline);
    size_t after = timeline->count; /* the first period after the last faulty one */
    while (after > 0 && progress_is_quiet(&faults, &timeline->periods[after - 1]))
        after--;
    return after == 0                 ? 0
           : after == timeline->count ? HISTORY_NEVER
                                      : timeline->periods[after].begin_ns;
}

/* Returns when the cluster first served, or HISTORY_NEVER. Recovery is not required before then. */
static uint64_t first_service_ns(const struct recovery *recovery)
{
    enum account_kind kind = recovery->writes.asked ? ACCOUNT_WRITES : ACCOUNT_READS;
    for (size_t i = 0; i < recovery->account.count; i++) {
        const struct account_request *request = &recovery->account.requests[i];
        if (request->is_answered && account_tests(request, kind))
            return request->settled_ns;
    }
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
    const struct check_period *fault = quiet.last;
    while (progress_is_quiet(&faults, fault))
        fault--;
    if (victims & find_victims(timeline, fault, fault->end_ns))
        return false;
    struct recovery copy = *recovery; /* Shortfalls under a fault must not be kept. */
    node_set live = find_live_nodes(timeline, &quiet);
    struct outage outage = examine_services(&copy, &quiet, live & ~victims).worst;
    if (outage.kind != OUTAGE_TOTAL)
        return false;
    struct text text = {0};
    outage_describe(checker, &quiet, &outage, &text);
    *checker->result = (struct check_result){0};
    checker_untested(checker, CAUSE_EXPERIMENT,
                     "%s, but the next fault began at %.2f s and may be the cause; leave more than "
                     "%.3g s between the faults, or let them overlap",
                     text_get(&text), checker_time(checker, next->begin_ns),
                     checker_seconds(within_ns));
    text_free(&text);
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
                                   .last = before};
        snprintf(quiet.name, sizeof(quiet.name), "the heal at %.2f s",
                 checker_time(checker, healed_ns));
        bool is_brief = quiet.end_ns <= healed_ns + checker->expectation->within_ns;
        if (is_brief ? !check_brief_heal(recovery, quiet, period)
                     : !check_quiet_time(recovery, &quiet))
            recoveries += !is_brief && checker->result->verdict == CHECK_PASS;
        else if (checker->result->cause >= worst->cause)
            *worst = *checker->result;
    }
    return recoveries;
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
    uint64_t healed_ns = checker_last_heal_ns(checker);
    *checker->result = (struct check_result){0};
    if (healed_ns == 0) {
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "the run had no fault; add one to the timeline");
    } else if (healed_ns == HISTORY_NEVER) {
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "faults were active until the end of the run; end them with "
                         "'heal', 'clear', 'resume' or 'restart'");
    } else {
        const struct check_period *last = &checker->timeline->periods[checker->timeline->count - 1];
        check_quiet_time(
            recovery, &(struct quiet_time){healed_ns, last->end_ns, last, true, "the last heal"});
        name_absent_nodes(checker);
        if (checker->result->verdict == CHECK_PASS)
            name_slow_node(recovery, healed_ns);
    }
}

/* The result still passes here, so that its coverage is checked. */
static void describe_shortfalls(struct recovery *recovery)
{
    struct check_result *result = recovery->checker->result;
    struct text text = {0};
    outage_describe(recovery->checker, &recovery->unclear_time, &recovery->unclear, &text);
    result->shortfalls = recovery->shortfalls;
    result->shortfalls.at_ns = recovery->unclear.from_ns;
    result->shortfalls.node = recovery->unclear.node;
    snprintf(result->shortfalls.summary, sizeof(result->shortfalls.summary), "%s", text_get(&text));
    text_free(&text);
}

void checker_recovers(struct checker *checker)
{
    struct check_result *result = checker->result, earlier = {0};
    struct recovery *recovery = memory_allocate_zeroed(1, sizeof(*recovery));
    recovery->checker = checker;
    recovery->account = account_create(checker->history, checker->timeline, NULL);
    duty_find(&recovery->account, ACCOUNT_READS, checker->timeline->readable, &recovery->reads);
    duty_find(&recovery->account, ACCOUNT_WRITES, 0, &recovery->writes);
    size_t recoveries = check_earlier_heals(recovery, &earlier);
    if (earlier.verdict != CHECK_FAIL)
        check_last_heal(recovery);
    if (earlier.verdict == CHECK_FAIL || earlier.cause > result->cause ||
        (earlier.is_warning && result->verdict == CHECK_PASS && !result->is_warning))
        *result = earlier;
    else if (result->verdict == CHECK_PASS && recoveries > 0)
        check_result_append(result, "; they also recovered after %zu earlier heal%s",
                            CHECK_PLURAL(recoveries));
    if (result->verdict == CHECK_PASS && recovery->shortfalls.count)
        describe_shortfalls(recovery);
    if (result->verdict == CHECK_PASS && checker->expectation->has_default_deadline &&
        checker->timeline->audit)
        check_shortfalls_merge(&result->shortfalls, &checker->timeline->audit->shortfalls);
    flapping_find(checker);
    account_free(&recovery->account);
    free(recovery);
}
