#include "chaos/check/liveness/outage.h"

#include <math.h>

#include "chaos/check/liveness/progress.h"
#include "proxy/base/sorted.h"

/* Evidence is the logarithm of a likelihood ratio, as in the G-test. Chance alone gives PROOF about
 * once in 100,000 comparisons, and a run makes many. It costs little to follow up a SUSPICION. */
#define PROOF 9.0
#define SUSPICION 3.0
#define TOLERANCE 0.03
#define LEAST_SHARE 0.005 /* A baseline without failures does not prove that there are never any. */
/* A system that is still settling may relapse once or twice, for example in further elections. */
enum { RELAPSES_MIN = 3 };
/* A partial outage is over after this many normal requests in one second, or in two. */
enum { DENSE_REQUESTS = 20, SPARSE_REQUESTS = 6 };

struct inquiry {
    const struct checker *checker;
    const struct quiet_time *quiet;
    const struct server *server;
    struct usual usual;
    double limit;    /* the highest share of failures that is normal */
    uint64_t end_ns; /* when the last request was due */
    struct outage worst;
};

struct tally {
    uint64_t answered, failed;
    uint64_t events;            /* Each is one failure, with the requests that it has held back. */
    uint64_t bursts, longest;   /* These describe the series of consecutive failures. */
    uint64_t from_ns, until_ns; /* when the first and the last failure were due */
};

/* Returns the number of failures that the request stands for. */
static uint64_t weigh(const struct inquiry *inquiry, const struct account_request *request)
{
    if (inquiry->usual.is_pace)
        return request->is_held && !request->is_stuck;
    if (request->is_answered || !request->operation)
        return request->is_stuck;
    uint64_t waited_ns = request->is_of_audit ? request->settled_ns - request->due_ns : 0;
    return 1 + waited_ns / NS_PER_MS / ACCOUNT_AUDIT_INTERVAL_MS;
}

/* Counts the requests that were due in this time, which includes both ends. */
static struct tally count(const struct inquiry *inquiry, uint64_t from_ns, uint64_t until_ns)
{
    const struct server *server = inquiry->server;
    struct tally tally = {0};
    uint64_t burst = 0;
    for (size_t i = SORTED_SEARCH(at, 0, server->count, server->requests[at]->due_ns < from_ns);
         i < server->count && server->requests[i]->due_ns <= until_ns; i++) {
        const struct account_request *request = server->requests[i];
        uint64_t weight = weigh(inquiry, request);
        tally.answered += request->is_answered;
        tally.failed += weight;
        tally.events += weight && request->operation;
        tally.bursts += weight && !burst;
        burst = request->is_answered ? 0 : burst + weight;
        tally.longest = burst > tally.longest ? burst : tally.longest;
        tally.until_ns = weight ? request->due_ns : tally.until_ns;
        tally.from_ns = tally.from_ns ?: tally.until_ns;
    }
    return tally;
}

static double share_of(struct tally tally)
{
    return tally.failed ? (double)tally.failed / (double)(tally.answered + tally.failed) : 0;
}

static double diverge(double share, double other)
{
    return (share > 0 ? share * log(share / other) : 0) +
           (share < 1 ? (1 - share) * log((1 - share) / (1 - other)) : 0);
}

/* Returns the evidence that these requests are worse than normal. Failures that belong to one event
 * say no more than one failure does, so both samples shrink by that factor. Even without a
 * baseline, a server is taken to have answered a few requests. */
static double find_evidence(const struct inquiry *inquiry, struct tally tally)
{
    enum { ASSUMED_REQUESTS = 3 };
    double share = share_of(tally), usual = fmax(inquiry->usual.share, LEAST_SHARE);
    if (share <= inquiry->limit || !tally.events)
        return 0;
    double own = (double)tally.events / share;
    if (inquiry->usual.requests <= 0)
        return own * diverge(share, usual);
    double other =
        inquiry->usual.requests * (double)tally.events / (double)tally.failed + ASSUMED_REQUESTS;
    double common = (own * share + other * usual) / (own + other);
    return own * diverge(share, common) + other * diverge(usual, common);
}

static void offer(struct inquiry *inquiry, enum outage_kind kind, struct tally tally, bool is_open)
{
    struct outage *worst = &inquiry->worst;
    if (kind >= OUTAGE_LASTING &&
        progress_stalls_explain(inquiry->checker, tally.from_ns, tally.until_ns))
        kind = OUTAGE_UNPROVEN;
    bool counts = is_open || !inquiry->quiet->only_end;
    if (counts && kind != OUTAGE_NONE && kind >= worst->kind)
        *worst = (struct outage){kind,         tally.from_ns, tally.until_ns, tally.answered,
                                 tally.failed, is_open,       worst->first_ns};
}

/* ---- total outages --------------------------------------------------------------------------- */

/* The cluster is blamed only for the time from `asked_ns` to `waited_ns`, which its requests
 * cover. */
struct gap {
    uint64_t served_ns; /* the last success, or 0 */
    uint64_t asked_ns, waited_ns;
    struct tally tally;
};

static uint64_t earlier(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns < b_ns ? a_ns : b_ns;
}

/* A gap follows either the heal or a success, and either ends with a success or is still open. */
static bool follows_success(const struct gap *gap)
{
    return gap->served_ns != 0;
}

static enum outage_kind name_violation(const struct gap *gap, bool is_open)
{
    if (follows_success(gap))
        return OUTAGE_RELAPSE;
    return is_open ? OUTAGE_TOTAL : OUTAGE_LATE;
}

static bool has_waited_longer(const struct gap *gap, uint64_t length_ns)
{
    return earlier(gap->waited_ns, gap->tally.until_ns) > gap->asked_ns + length_ns;
}

/* A few failures of a rare kind of request may be ordinary errors. */
static bool may_be_chance(const struct inquiry *inquiry, const struct gap *gap, bool is_open)
{
    if (!inquiry->server->has_other_kinds || !gap->tally.events)
        return false;
    bool keeps_failing = is_open && gap->tally.events >= RELAPSES_MIN;
    return !keeps_failing && find_evidence(inquiry, gap->tally) < PROOF;
}

/* Returns whether the gap is too long, and has signs of an outage that its requests cannot
 * prove. */
static bool may_hide_outage(const struct inquiry *inquiry, const struct gap *gap)
{
    const struct quiet_time *quiet = inquiry->quiet;
    const struct tally *tally = &gap->tally;
    uint64_t until_ns =
        follows_success(gap) ? earlier(tally->until_ns, quiet->end_ns) : tally->until_ns;
    if (until_ns <= tally->from_ns + quiet->allowed_ns)
        return false;
    if (!inquiry->server->has_other_kinds)
        return tally->events || !follows_success(gap);
    uint64_t ordinary_errors = follows_success(gap) ? 1 : 0;
    return tally->events > ordinary_errors && has_waited_longer(gap, quiet->allowed_ns / 2);
}

/* The audit has no deadline for a gap, and asks only whether the server serves now. */
static enum outage_kind judge_gap_at_end(const struct inquiry *inquiry, const struct gap *gap,
                                         bool is_open)
{
    bool has_fresh_success = follows_success(gap) && gap->served_ns >= inquiry->quiet->fresh_ns;
    bool has_served_audit = gap->served_ns >= inquiry->quiet->end_ns;
    if (!gap->tally.events)
        return has_fresh_success ? OUTAGE_NONE : OUTAGE_NOT_ASKED;
    if (has_served_audit && find_evidence(inquiry, gap->tally) < 2 * PROOF)
        return OUTAGE_SUSPECTED;
    return name_violation(gap, is_open);
}

/* The first of these cases applies:
 *
 * 1. Requests have waited in vain for longer than allowed, which is a violation.
 * 2. Nothing has succeeded since the heal, but the requests ended early, or none was sent.
 * 3. The gap is too long, but has too few requests.
 * 4. The gap is short. If it is still open, it may be the beginning of an outage. */
static enum outage_kind judge_gap(const struct inquiry *inquiry, const struct gap *gap,
                                  bool is_open)
{
    bool has_failures = gap->tally.events > 0;
    if (has_waited_longer(gap, inquiry->quiet->allowed_ns) && !may_be_chance(inquiry, gap, is_open))
        return name_violation(gap, is_open);
    if (is_open && !follows_success(gap)) {
        bool was_due = gap->tally.failed || !inquiry->server->has_other_kinds;
        if (has_failures)
            return OUTAGE_UNFINISHED;
        return was_due ? OUTAGE_NOT_ASKED : OUTAGE_NONE;
    }
    if (may_hide_outage(inquiry, gap))
        return OUTAGE_UNPROVEN;
    return is_open && has_failures ? OUTAGE_SUSPECTED : OUTAGE_NONE;
}

static void close_gap(struct inquiry *inquiry, struct gap *gap, uint64_t at_ns, bool is_open)
{
    gap->tally.from_ns = gap->served_ns ?: inquiry->quiet->healed_ns;
    gap->tally.until_ns = at_ns;
    enum outage_kind kind = inquiry->quiet->only_end ? judge_gap_at_end(inquiry, gap, is_open)
                                                     : judge_gap(inquiry, gap, is_open);
    offer(inquiry, kind, gap->tally, is_open);
    *gap = (struct gap){.served_ns = at_ns};
}

/* A later request may have succeeded sooner. */
static uint64_t find_success_ns(const struct server *server, size_t first)
{
    uint64_t at_ns = HISTORY_NEVER;
    for (size_t i = first; i < server->count && server->requests[i]->due_ns < at_ns; i++)
        if (server->requests[i]->is_answered)
            at_ns = earlier(at_ns, server->requests[i]->settled_ns);
    return at_ns;
}

/* Returns whether the request has found the server out of service until it settled. A success does
 * so only if it was sent before the deadline. Without an earlier failure, it must also have been
 * slow, because the server may have been ready long before anyone asked. */
static bool shows_wait(const struct inquiry *inquiry, const struct gap *gap,
                       const struct account_request *request)
{
    uint64_t allowed_ns = inquiry->quiet->allowed_ns;
    if (!request->is_answered)
        return true;
    if (request->is_of_audit || request->due_ns > gap->asked_ns + allowed_ns)
        return false;
    uint64_t prompt_ns = earlier(2 * inquiry->server->usual_ns, allowed_ns);
    return gap->tally.events || request->settled_ns > request->due_ns + prompt_ns;
}

static void find_total_outages(struct inquiry *inquiry)
{
    uint64_t end_ns = inquiry->end_ns;
    const struct quiet_time *quiet = inquiry->quiet;
    struct gap gap = {.asked_ns = quiet->healed_ns};
    for (size_t i = 0; i < inquiry->server->count; i++) {
        const struct account_request *request = inquiry->server->requests[i];
        if (request->due_ns < gap.served_ns)
            continue;
        gap.tally.failed += weigh(inquiry, request);
        if (!request->operation || request->due_ns < quiet->healed_ns)
            continue;
        gap.tally.events += !request->is_answered;
        gap.asked_ns = gap.asked_ns ?: request->due_ns;
        if (shows_wait(inquiry, &gap, request) && request->settled_ns > gap.waited_ns)
            gap.waited_ns = request->settled_ns;
        if (request->is_answered && (quiet->is_final || request->settled_ns <= end_ns)) {
            close_gap(inquiry, &gap, find_success_ns(inquiry->server, i), false);
            inquiry->worst.first_ns = earlier(inquiry->worst.first_ns, gap.served_ns);
        }
    }
    close_gap(inquiry, &gap, quiet->is_final && gap.waited_ns > end_ns ? gap.waited_ns : end_ns,
              true);
}

/* ---- partial outages ------------------------------------------------------------------------- */

static bool is_abnormal(const struct inquiry *inquiry, uint64_t from_ns, uint64_t until_ns)
{
    struct tally tally = count(inquiry, from_ns, until_ns);
    return tally.events >= RELAPSES_MIN && find_evidence(inquiry, tally) >= PROOF;
}

static void close_partial(struct inquiry *inquiry, uint64_t from_ns, uint64_t until_ns,
                          bool is_open)
{
    const struct quiet_time *quiet = inquiry->quiet;
    struct tally tally = count(inquiry, from_ns, until_ns);
    bool is_at_end = is_open && count(inquiry, until_ns, inquiry->end_ns).answered < RELAPSES_MIN;
    bool precedes_recovery =
        from_ns < inquiry->worst.first_ns && inquiry->worst.first_ns < quiet->end_ns;
    if (precedes_recovery && tally.bursts < 2 && !is_at_end)
        return; /* This is the usual start of a recovery. */
    if (!quiet->only_end && is_abnormal(inquiry, from_ns + quiet->allowed_ns, until_ns) &&
        is_abnormal(inquiry, from_ns, until_ns - quiet->allowed_ns))
        offer(inquiry, OUTAGE_PARTIAL, tally, is_open);
    else if (is_at_end && !quiet->only_end &&
             is_abnormal(inquiry, inquiry->end_ns - NS_PER_S, inquiry->end_ns))
        offer(inquiry, OUTAGE_UNFINISHED, tally, true);
    else if (is_open && find_evidence(inquiry, tally) >= SUSPICION)
        offer(inquiry, OUTAGE_SUSPECTED, tally, true);
}

static bool has_recovered(uint64_t normal_requests, uint64_t normal_ns)
{
    if (normal_requests >= DENSE_REQUESTS)
        return normal_ns >= NS_PER_S;
    return normal_requests >= SPARSE_REQUESTS && normal_ns >= 2 * NS_PER_S;
}

/* An outage reaches as far as its failures exceed the normal share by the most. */
static void find_partial_outages(struct inquiry *inquiry)
{
    uint64_t from_ns = 0, until_ns = 0, normal = 0;
    double excess = 0, highest = 0;
    for (size_t i = 0; i < inquiry->server->count; i++) {
        const struct account_request *request = inquiry->server->requests[i];
        uint64_t weight = weigh(inquiry, request), now_ns = request->due_ns;
        if (now_ns < inquiry->quiet->healed_ns || (!from_ns && !weight))
            continue;
        from_ns = from_ns ?: now_ns;
        excess += (double)weight * (1 - inquiry->limit) - request->is_answered * inquiry->limit;
        normal += request->is_answered;
        if (excess > highest) {
            highest = excess;
            until_ns = now_ns;
            normal = 0;
        } else if (excess <= 0 || has_recovered(normal, now_ns - until_ns)) {
            close_partial(inquiry, from_ns, until_ns, false);
            from_ns = 0;
            excess = highest = 0;
        }
    }
    if (from_ns)
        close_partial(inquiry, from_ns, until_ns, true);
}

/* ---- lasting outages ------------------------------------------------------------------------- */

/* Returns whether this time was normal, with enough requests to rule out that share. */
static bool is_calm(const struct inquiry *inquiry, uint64_t from_ns, uint64_t until_ns,
                    double share)
{
    struct tally tally = count(inquiry, from_ns, until_ns);
    return share_of(tally) <= inquiry->limit &&
           (double)(tally.answered + tally.failed) * diverge(share_of(tally), share) >= PROOF / 2;
}

/* The trouble may have begun at any time, so this tries ever shorter times before the end. The
 * longest series of failures is left out, because one outage is allowed. Relapses may be irregular,
 * so a normal third leaves a suspicion, and only a calm second half removes it. */
static void find_lasting_outage(struct inquiry *inquiry)
{
    uint64_t end_ns = inquiry->end_ns;
    const struct quiet_time *quiet = inquiry->quiet;
    uint64_t least_ns = quiet->allowed_ns + NS_PER_S + inquiry->usual.is_pace * quiet->slow_ns;
    for (uint64_t length_ns = end_ns - quiet->healed_ns;
         length_ns > least_ns && !outage_is_violation(&inquiry->worst);
         length_ns -= length_ns / 3) {
        struct tally all = count(inquiry, end_ns - length_ns, end_ns), rest = all;
        rest.failed -= all.longest;
        rest.events = all.bursts - (all.bursts > 0);
        double evidence = find_evidence(inquiry, rest);
        if (evidence < SUSPICION || all.bursts < RELAPSES_MIN)
            continue;
        for (uint64_t i = 0; i < 3; i++)
            if (share_of(count(inquiry, end_ns - (i + 1) * length_ns / 3,
                               end_ns - i * length_ns / 3)) <= inquiry->limit)
                evidence = 0;
        if (evidence >= PROOF && rest.events >= RELAPSES_MIN &&
            all.until_ns > all.from_ns + least_ns)
            offer(inquiry, inquiry->usual.is_pace ? OUTAGE_SLOW : OUTAGE_LASTING, all, true);
        else if (!inquiry->usual.is_pace &&
                 !is_calm(inquiry, end_ns - length_ns / 2, end_ns, share_of(rest)))
            offer(inquiry, OUTAGE_SUSPECTED, all, true);
    }
}

/* The audit cannot match the pace of the load, but can see that the answers have become faster. */
static bool has_sped_up(const struct inquiry *inquiry)
{
    uint64_t slow_ns = 0, fast = 0;
    for (size_t i = 0; i < inquiry->server->count; i++) {
        const struct account_request *request = inquiry->server->requests[i];
        slow_ns = weigh(inquiry, request) ? request->missed->blocked_ns : slow_ns;
        if (request->is_of_audit && request->is_answered)
            fast = request->settled_ns - request->due_ns < slow_ns / 2 ? fast + 1 : 0;
    }
    return fast >= SPARSE_REQUESTS;
}

struct outage outage_find(const struct checker *checker, const struct quiet_time *quiet,
                          const struct server *server, struct usual usual)
{
    struct inquiry inquiry = {checker, quiet, server, usual, .worst.first_ns = HISTORY_NEVER};
    uint64_t last_ns = server->count ? server->requests[server->count - 1]->due_ns : 0;
    inquiry.end_ns = last_ns > quiet->end_ns && !usual.is_pace ? last_ns : quiet->end_ns;
    inquiry.limit =
        usual.is_pace ? (1 + usual.share) / 2 : 2 * usual.share / (1 + usual.share) + TOLERANCE;
    if (usual.is_pace) {
        bool is_fast_again = quiet->only_end && has_sped_up(&inquiry);
        if (!is_fast_again)
            find_lasting_outage(&inquiry);
        return inquiry.worst;
    }
    find_total_outages(&inquiry);
    find_partial_outages(&inquiry);
    if (quiet->is_final)
        find_lasting_outage(&inquiry);
    return inquiry.worst;
}
