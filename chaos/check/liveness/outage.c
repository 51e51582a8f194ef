#include "chaos/check/liveness/outage.h"

#include <inttypes.h>
#include <stdlib.h>

#include "chaos/check/liveness/progress.h"

/* A run of successes shows that a server is healthy if it is long in both number and time. At a low
 * rate of requests, a longer time makes up for the number. */
enum { STREAK_MIN = 20, SPARSE_STREAK_MIN = 6 };
#define STREAK_NS NS_PER_S
#define SPARSE_STREAK_NS (2 * NS_PER_S)
#define LAST_LOOK_NS (500 * NS_PER_MS)

struct inquiry {
    const struct checker *checker;
    const struct quiet_time *quiet;
    const struct server *server;
    uint64_t within_ns, deadline_ns;
};

static void worsen(struct outage *outage, enum outage_kind kind, uint64_t from_ns,
                   uint64_t until_ns)
{
    if (kind <= outage->kind)
        return;
    outage->kind = kind;
    outage->from_ns = from_ns;
    outage->until_ns = until_ns;
}

static void set_lasting(struct outage *outage, enum outage_kind kind, uint64_t from_ns,
                        uint64_t until_ns)
{
    outage->kind = OUTAGE_NONE;
    worsen(outage, kind, from_ns, until_ns);
    outage->is_lasting = true;
    outage->is_unexercised = false;
}

/* The next fault may have hit such a request. */
static bool meets_next_fault(const struct inquiry *inquiry, const struct account_request *request)
{
    return !inquiry->quiet->is_final && request->settled_ns > inquiry->quiet->end_ns;
}

/* ---- total outages --------------------------------------------------------------------------- */

struct gaps {
    size_t sent, failed;
    uint64_t first_ns, last_ns;                 /* the first and the latest success */
    uint64_t failing_from_ns, failing_until_ns; /* the failures since last_ns, or 0 */
    /* The worst gap between two successes that was longer than allowed and had failures in it. It
     * is proven if the failures alone span more than the allowed time. */
    uint64_t gap_ns, gap_from_ns;
    uint64_t relapse_ns, relapse_end_ns; /* the last proven gap */
    bool is_proven;
    bool is_overdue; /* Before the first success, a request waited or failed past the deadline. */
};

static void note_success(struct gaps *gaps, uint64_t now_ns, uint64_t within_ns)
{
    uint64_t gap_ns = now_ns > gaps->last_ns ? now_ns - gaps->last_ns : 0;
    bool is_proven = gaps->failing_until_ns - gaps->failing_from_ns > within_ns;
    if (gaps->last_ns && is_proven && gap_ns > within_ns) {
        gaps->relapse_ns = gaps->last_ns;
        gaps->relapse_end_ns = now_ns;
    }
    if (gaps->last_ns && gaps->failing_from_ns && gap_ns > within_ns &&
        (is_proven == gaps->is_proven ? gap_ns > gaps->gap_ns : is_proven)) {
        gaps->gap_ns = gap_ns;
        gaps->gap_from_ns = gaps->last_ns;
        gaps->is_proven = is_proven;
    }
    gaps->failing_from_ns = gaps->failing_until_ns = 0;
    gaps->last_ns += gap_ns;
}

static void note_failure(struct gaps *gaps, const struct account_request *request, uint64_t end_ns)
{
    uint64_t settled_ns = request->settled_ns < end_ns ? request->settled_ns : end_ns;
    gaps->failed++;
    if (request->due_ns <= gaps->last_ns || request->due_ns > end_ns)
        return;
    if (!gaps->failing_from_ns)
        gaps->failing_from_ns = request->due_ns;
    if (settled_ns > gaps->failing_until_ns)
        gaps->failing_until_ns = settled_ns;
}

static struct gaps find_gaps(const struct inquiry *inquiry)
{
    uint64_t end_ns = inquiry->quiet->end_ns;
    struct gaps gaps = {.first_ns = HISTORY_NEVER};
    for (size_t i = 0; i < inquiry->server->count; i++) {
        const struct account_request *request = inquiry->server->requests[i];
        bool is_cut_short = meets_next_fault(inquiry, request);
        if (!request->operation ||
            (is_cut_short && request->due_ns + inquiry->within_ns / 2 > end_ns))
            continue;
        bool has_succeeded = request->is_answered && !is_cut_short;
        gaps.sent++;
        gaps.is_overdue |= request->due_ns < gaps.first_ns &&
                           request->settled_ns > inquiry->deadline_ns &&
                           (!has_succeeded || request->due_ns <= inquiry->deadline_ns);
        if (!has_succeeded) {
            note_failure(&gaps, request, end_ns);
            continue;
        }
        if (request->settled_ns < gaps.first_ns)
            gaps.first_ns = request->settled_ns;
        note_success(&gaps, request->settled_ns, inquiry->within_ns);
    }
    note_success(&gaps, end_ns, inquiry->within_ns);
    return gaps;
}

static void find_total_outage(const struct inquiry *inquiry, struct outage *outage)
{
    uint64_t healed_ns = inquiry->quiet->healed_ns, end_ns = inquiry->quiet->end_ns;
    struct gaps gaps = find_gaps(inquiry);
    bool never = gaps.first_ns == HISTORY_NEVER, is_late = gaps.first_ns > inquiry->deadline_ns;
    uint64_t until_ns = never ? end_ns : gaps.first_ns;
    uint64_t gap_end_ns = gaps.gap_from_ns + gaps.gap_ns;
    outage->first_ns = gaps.first_ns;
    outage->is_unexercised =
        is_late && !gaps.failed && !gaps.is_overdue && !(never && inquiry->server->is_hanging);
    if (is_late && gaps.is_overdue &&
        !progress_stalls_explain(inquiry->checker, healed_ns, until_ns))
        worsen(outage, never ? OUTAGE_TOTAL : OUTAGE_LATE, healed_ns, until_ns);
    else if (never && end_ns <= inquiry->deadline_ns)
        worsen(outage, OUTAGE_RUN_ENDED, healed_ns, until_ns);
    else if (is_late)
        worsen(outage,
               !gaps.sent ? OUTAGE_NOT_ASKED
               : never    ? OUTAGE_NO_SUCCESS
                          : OUTAGE_NOT_PENDING,
               healed_ns, until_ns);
    if (gaps.is_proven && !progress_stalls_explain(inquiry->checker, gaps.gap_from_ns, gap_end_ns))
        worsen(outage, OUTAGE_RELAPSE, gaps.gap_from_ns, gap_end_ns);
    else if (gaps.gap_ns)
        worsen(outage, OUTAGE_UNPROVEN_GAP, gaps.gap_from_ns, gap_end_ns);
    if (gaps.relapse_ns > inquiry->deadline_ns &&
        !progress_stalls_explain(inquiry->checker, gaps.relapse_ns, gaps.relapse_end_ns))
        set_lasting(outage, OUTAGE_RELAPSE, gaps.relapse_ns, gaps.relapse_end_ns);
}

/* ---- partial outages ------------------------------------------------------------------------- */

bool outage_extend_streak(struct streak *streak, const struct account_request *request)
{
    streak->count = request->is_answered ? streak->count + 1 : 0;
    if (streak->count == 1)
        streak->from_ns = request->due_ns;
    uint64_t span_ns = request->due_ns - streak->from_ns;
    return (streak->count >= STREAK_MIN && span_ns >= STREAK_NS) ||
           (streak->count >= SPARSE_STREAK_MIN && span_ns >= SPARSE_STREAK_NS);
}

static bool shows_rate(const struct inquiry *inquiry, const struct account_request *request)
{
    return !meets_next_fault(inquiry, request) &&
           !progress_meets_stall(inquiry->checker, request->due_ns, request->settled_ns);
}

/* Element i of `sums` tallies the requests before the i-th. A failure counts only if its outage has
 * already lasted for longer than allowed. Returns whether the server was ever seen healthy. */
static bool sum_overdue_failures(const struct inquiry *inquiry, struct rate *sums,
                                 struct outage *outage)
{
    struct streak streak = {0};
    uint64_t trouble_ns = HISTORY_NEVER;
    bool was_healthy = false;
    for (size_t i = 0; i < inquiry->server->count; i++) {
        const struct account_request *request = inquiry->server->requests[i];
        sums[i + 1] = sums[i];
        if (!request->operation || !shows_rate(inquiry, request))
            continue;
        outage->ends_well = outage_extend_streak(&streak, request);
        outage->ends_failing = !request->is_answered;
        was_healthy |= outage->ends_well;
        if (outage->ends_well)
            trouble_ns = HISTORY_NEVER;
        if (!request->is_answered && trouble_ns == HISTORY_NEVER)
            trouble_ns = request->due_ns;
        if (request->is_answered ||
            (request->due_ns - trouble_ns > inquiry->within_ns &&
             !progress_stalls_explain(inquiry->checker, trouble_ns, request->due_ns)))
            rate_add(&sums[i + 1], request->is_answered);
    }
    return was_healthy;
}

/* Keeps the sample that speaks most clearly for an outage. */
static void weigh_sample(struct rate sample, struct outage candidate, struct outage *outage,
                         struct outage *unclear)
{
    enum rate_comparison comparison = rate_compare(candidate.baseline, sample, candidate.choices);
    struct outage *kept = comparison == RATE_LOWER ? outage : unclear;
    candidate.sample = sample;
    if (comparison != RATE_SAME &&
        (candidate.kind > kept->kind ||
         (candidate.kind == kept->kind &&
          rate_surprise(candidate.baseline, sample) > rate_surprise(kept->baseline, kept->sample))))
        *kept = candidate;
}

/* Tries samples of many lengths at each failure, so that healthy times cannot dilute an outage. */
static void find_overdue_failures(const struct inquiry *inquiry, const struct rate *sums,
                                  struct outage *outage, struct outage *unclear)
{
    const struct server *server = inquiry->server;
    struct outage candidate = *outage;
    candidate.kind = OUTAGE_PARTIAL;
    candidate.choices = server->count;
    for (size_t first = 0; first < server->count; first++) {
        size_t end = first;
        candidate.from_ns = server->requests[first]->due_ns;
        while (sums[first + 1].failed > sums[first].failed && end < server->count) {
            end += 1 + (end - first) / 4;
            end = end < server->count ? end : server->count;
            candidate.until_ns = server->requests[end - 1]->due_ns;
            weigh_sample((struct rate){sums[end].answered - sums[first].answered,
                                       sums[end].failed - sums[first].failed},
                         candidate, outage, unclear);
        }
    }
}

static struct rate tally_from(const struct inquiry *inquiry, uint64_t from_ns, bool counts_unsent)
{
    struct rate rate = {0};
    for (size_t i = 0; i < inquiry->server->count; i++) {
        const struct account_request *request = inquiry->server->requests[i];
        if (request->due_ns >= from_ns && (request->operation || counts_unsent) &&
            shows_rate(inquiry, request))
            rate_add(&rate, request->is_answered);
    }
    return rate;
}

/* The run may end too early to prove an outage. Its last requests must then look healthy. */
static void look_at_end(const struct inquiry *inquiry, struct outage *outage,
                        struct outage *unclear)
{
    const struct quiet_time *quiet = inquiry->quiet;
    uint64_t length_ns = quiet->end_ns - quiet->healed_ns;
    uint64_t look_ns =
        quiet->end_ns > inquiry->deadline_ns ? quiet->end_ns - inquiry->deadline_ns : length_ns / 4;
    look_ns = look_ns > LAST_LOOK_NS ? look_ns : LAST_LOOK_NS;
    struct outage candidate = *outage;
    candidate.kind = OUTAGE_ENDS_PARTIAL;
    candidate.from_ns = quiet->end_ns - (look_ns < length_ns ? look_ns : length_ns);
    candidate.until_ns = quiet->end_ns;
    weigh_sample(tally_from(inquiry, candidate.from_ns, false), candidate, outage, unclear);
}

/* A server may answer all requests, but so slowly that most of the due ones are never sent. */
static void find_slowness(const struct inquiry *inquiry, struct outage *outage,
                          struct outage *unclear)
{
    const struct server *server = inquiry->server;
    struct streak streak = {0};
    uint64_t trouble_ns = inquiry->quiet->healed_ns, end_ns = inquiry->quiet->end_ns;
    for (size_t i = 0; i < server->count; i++)
        if (outage_extend_streak(&streak, server->requests[i]))
            trouble_ns = server->requests[i]->due_ns;
    uint64_t from_ns = trouble_ns + inquiry->within_ns;
    const struct rate usual = {server->baseline.answered,
                               server->baseline.failed + server->blocked};
    from_ns = from_ns > outage->first_ns ? from_ns : outage->first_ns;
    struct rate all = tally_from(inquiry, from_ns, true),
                sent = tally_from(inquiry, from_ns, false);
    enum rate_comparison comparison = rate_compare_pace(usual, all);
    struct outage slow = *outage, *kept = comparison == RATE_LOWER ? outage : unclear;
    /* Failures of requests that were sent have their own test, which also yields a better text. */
    if (comparison == RATE_SAME || (kept->kind >= OUTAGE_SLOW && sent.failed) ||
        all.failed == sent.failed || end_ns < from_ns + STREAK_NS ||
        progress_stalls_explain(inquiry->checker, trouble_ns, end_ns))
        return;
    set_lasting(&slow, OUTAGE_SLOW, from_ns, end_ns);
    slow.is_lasting = inquiry->quiet->is_final;
    slow.sample = all;
    slow.baseline = usual;
    slow.ends_well = false;
    *kept = slow;
}

struct outage outage_find(const struct checker *checker, const struct quiet_time *quiet,
                          const struct server *server, struct outage *unclear)
{
    uint64_t within_ns = checker->expectation->within_ns;
    const struct inquiry inquiry = {checker, quiet, server, within_ns,
                                    quiet->healed_ns + within_ns};
    struct outage outage = {.service = server->kind,
                            .node = server->node,
                            .may_move = server->may_move,
                            .is_only_service = server->is_only_service,
                            .baseline = server->baseline};
    struct rate *sums = memory_allocate_zeroed(server->count + 1, sizeof(*sums));
    *unclear = (struct outage){0};
    find_total_outage(&inquiry, &outage);
    bool was_healthy = sum_overdue_failures(&inquiry, sums, &outage);
    if (server->kind != ACCOUNT_ANY && outage.kind < OUTAGE_SLOW) {
        find_overdue_failures(&inquiry, sums, &outage, unclear);
        if (quiet->is_final && !was_healthy)
            look_at_end(&inquiry, &outage, unclear);
    }
    if (server->kind != ACCOUNT_ANY && !outage.is_lasting)
        find_slowness(&inquiry, &outage, unclear);
    free(sums);
    return outage;
}

/* ---- the result ------------------------------------------------------------------------------ */

enum check_cause outage_cause(const struct outage *outage)
{
    return outage->kind >= OUTAGE_SLOW         ? CAUSE_VIOLATION
           : outage->kind >= OUTAGE_NO_SUCCESS ? CAUSE_NO_SERVICE
           : outage->kind != OUTAGE_NONE       ? CAUSE_DRAWN_FAULTS
                                               : CAUSE_NONE;
}

static void add_failures(struct checker *checker, const struct account *account,
                         const struct outage *outage)
{
    for (size_t i = account_find(account, outage->from_ns);
         i < account->count && account->requests[i].due_ns < outage->until_ns; i++) {
        const struct account_request *request = &account->requests[i];
        if (request->node == outage->node && !request->is_answered &&
            account_tests(request, outage->service))
            checker_add_example(checker,
                                (size_t)(request->operation - account->history->operations));
    }
}

static void describe_rates(const struct quiet_time *quiet, const struct outage *outage,
                           const char *noun, double allowed_s, struct text *out)
{
    const struct rate *sample = &outage->sample, *baseline = &outage->baseline;
    text_append(out, " answered only %" PRIu64 " of %" PRIu64 " %ss%s", sample->answered,
                sample->answered + sample->failed, noun,
                outage->kind == OUTAGE_SLOW ? " that were due" : "");
    if (baseline->answered)
        text_append(out, " (%" PRIu64 " of %" PRIu64 " before the faults)", baseline->answered,
                    baseline->answered + baseline->failed);
    text_append(out, " from %.2f s to %.2f s after %s",
                checker_seconds(outage->from_ns - quiet->healed_ns),
                checker_seconds(outage->until_ns - quiet->healed_ns), quiet->name);
    if (outage->kind == OUTAGE_ENDS_PARTIAL)
        text_append(out, ", when the run ended; make the 'duration' longer");
    else
        text_append(out, " (%.3g s allowed)", allowed_s);
    if (outage->kind == OUTAGE_PARTIAL && quiet->is_final && !outage->ends_well)
        text_append(out, ", and was not healthy at the end");
}

void outage_describe(const struct checker *checker, const struct quiet_time *quiet,
                     const struct outage *outage, struct text *out)
{
    static const char advice[] = "raise the workload's 'rate' or shorten its 'timeout'";
    bool writes = outage->service == ACCOUNT_WRITES;
    bool reads = outage->service == ACCOUNT_READS && !outage->is_only_service;
    const char *noun = writes ? "write" : reads ? "read" : "operation";
    const char *served = writes ? "acknowledged writes" : reads ? "served reads" : "served";
    double allowed = checker_seconds(checker->expectation->within_ns);
    double from = checker_seconds(outage->from_ns - quiet->healed_ns);
    double length = checker_seconds(outage->until_ns - outage->from_ns);
    const char *name = outage->may_move && outage->kind == OUTAGE_NOT_ASKED
                           ? "the cluster"
                           : checker->timeline->nodes[outage->node];
    switch (outage->kind) {
    case OUTAGE_TOTAL:
        text_append(out, "%s %s in the %.2f s after %s", name,
                    writes  ? "acknowledged no write"
                    : reads ? "served no read"
                            : "served nothing",
                    length, quiet->name);
        break;
    case OUTAGE_LATE:
        text_append(out, "%s %s again %.2f s after %s (%.3g s allowed)", name, served, length,
                    quiet->name, allowed);
        break;
    case OUTAGE_RELAPSE:
        text_append(
            out,
            "%s %s again, but then stopped for %.2f s, beginning %.2f s after %s (%.3g s allowed)",
            name, served, length, from, quiet->name, allowed);
        break;
    case OUTAGE_SLOW:
    case OUTAGE_PARTIAL:
    case OUTAGE_ENDS_PARTIAL:
        text_append(out, "%s", name);
        describe_rates(quiet, outage, noun, allowed, out);
        break;
    case OUTAGE_RUN_ENDED:
        text_append(out,
                    "%s had not recovered when the run ended %.2f s after the last heal; make the "
                    "'duration' longer",
                    name, length);
        break;
    case OUTAGE_NOT_ASKED:
        text_append(out, "no %s was sent to %s after the heal; give every node a client, %s", noun,
                    name, advice);
        break;
    case OUTAGE_NO_SUCCESS:
        text_append(out,
                    "no %s succeeded on %s after %s, but the run does not prove that it missed "
                    "the %.3g s; make the 'duration' longer, or send more often",
                    noun, name, quiet->name, allowed);
        break;
    case OUTAGE_NOT_PENDING:
        text_append(out,
                    "%s may have recovered in time, but no %s was pending there when the %.3g s "
                    "ran out; %s",
                    name, noun, allowed, advice);
        break;
    case OUTAGE_UNPROVEN_GAP:
    case OUTAGE_NONE:
        text_append(out,
                    "no %s succeeded on %s for %.2f s after it had recovered, but too few were "
                    "sent to blame it; %s",
                    noun, name, length, advice);
        break;
    }
    if (outage->may_move && outage->kind >= OUTAGE_RELAPSE)
        text_append(out, ", and no other node took over in time");
}

void outage_conclude(struct checker *checker, const struct account *account,
                     const struct quiet_time *quiet, const struct outage *outage)
{
    enum check_cause cause = outage_cause(outage);
    struct text text = {0};
    outage_describe(checker, quiet, outage, &text);
    add_failures(checker, account, outage);
    checker_conclude(checker, cause, "%s%s",
                     cause == CAUSE_VIOLATION ? "" : "not tested: ", text_get(&text));
    text_free(&text);
}
