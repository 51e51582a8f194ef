/* The expectation "at most one leader".
 *
 * Theory of operation. A node's role is known within its spans (struct check_role_span), and is
 * unknown between them. One sweep over the spans and the periods finds two lists of intervals. In a
 * proven overlap, two running nodes are known to lead, and only this can fail the expectation. A
 * possible overlap also counts the live nodes with an unknown role, and a long one prevents a
 * pass. */
#include "chaos/check/liveness/overlap.h"

#include <stdlib.h>

#include "chaos/check/coverage/conditions.h"
#include "chaos/check/liveness/progress.h"
#include "chaos/check/violation.h"
#include "proxy/base/array.h"

/* A node that was paused or down must run for this long before it can know what has changed. */
#define WAKING_NS (250 * NS_PER_MS)
/* Polling leaves a gap at every change of a role, so gaps up to this length are accepted. */
#define GAP_NS (2 * NS_PER_S)

struct sweep {
    const struct check_timeline *timeline;
    size_t next_span[RULESET_NODES_MAX];
    uint64_t awake_ns[RULESET_NODES_MAX];
    struct overlaps proven, possible;
    uint64_t phase_ns, led_ns; /* the length of the phase, and of its part with a known leader */
    node_set reported;         /* These nodes have had a known role at some time. */
};

static bool is_in_phase(const struct checker *checker, const struct check_period *period)
{
    switch (checker->expectation->phase) {
    case EXPERIMENT_PHASE_BEFORE:
        return !checker->faults || period->end_ns <= checker->begin_ns;
    case EXPERIMENT_PHASE_DURING:
        return period->faulty;
    case EXPERIMENT_PHASE_AFTER:
        return checker->faults && period->begin_ns >= checker->end_ns;
    default:
        return true;
    }
}

/* Returns the node's first span that ends after this time, or NULL. The time must not go back. */
static const struct check_role_span *find_span(struct sweep *sweep, size_t node, uint64_t at_ns)
{
    for (size_t *i = &sweep->next_span[node]; *i < sweep->timeline->role_span_count; ++*i) {
        const struct check_role_span *span = &sweep->timeline->role_spans[*i];
        if (span->node == node && span->end_ns > at_ns && span->end_ns > span->begin_ns)
            return span;
    }
    return NULL;
}

static void limit_interval(struct overlap *interval, uint64_t at_ns)
{
    if (at_ns > interval->begin_ns && at_ns < interval->end_ns)
        interval->end_ns = at_ns;
}

/* A node need not respond while it starts. A change that takes long is a node's shutdown. */
static bool must_report_role(const struct check_period *period, size_t node)
{
    bool may_be_stopping = period->changing && period->end_ns - period->begin_ns > WAKING_NS;
    return node_set_has(period->alive, node) && period->membership[node] != CHECK_NO_MEMBER &&
           period->exit[node] != CHECK_EXIT_RESTARTS && !may_be_stopping;
}

/* Returns the roles from this time until the next change. */
static struct overlap next_interval(struct sweep *sweep, const struct check_period *period,
                                    uint64_t at_ns)
{
    struct overlap interval = {.begin_ns = at_ns, .end_ns = period->end_ns};
    for (size_t node = 0; node < sweep->timeline->node_count; node++) {
        if (!node_set_has(period->alive | period->restarting, node))
            sweep->awake_ns[node] = period->end_ns + WAKING_NS;
        limit_interval(&interval, sweep->awake_ns[node]);
        if (at_ns < sweep->awake_ns[node] || node_set_has(sweep->timeline->unqueried, node))
            continue;
        const struct check_role_span *span = find_span(sweep, node, at_ns);
        /* If a node falls silent while one of its processes is stopped, that was its server. */
        if (node_set_has(period->incomplete, node) && (!span || span->begin_ns >= period->end_ns)) {
            sweep->awake_ns[node] = period->end_ns + WAKING_NS;
            continue;
        }
        bool is_known = span && span->begin_ns <= at_ns;
        if (span)
            limit_interval(&interval, is_known ? span->end_ns : span->begin_ns);
        sweep->reported |= is_known ? node_set_of(node) : 0;
        node_set_put(&interval.leaders, node, is_known && span->leads);
        node_set_put(&interval.silent, node, !is_known && must_report_role(period, node));
    }
    return interval;
}

static void add_interval(struct overlaps *overlaps, struct overlap interval)
{
    struct overlap *last = overlaps->count ? &overlaps->items[overlaps->count - 1] : NULL;
    if (!last || last->end_ns < interval.begin_ns) {
        ARRAY_APPEND(overlaps->items, overlaps->count, interval);
        return;
    }
    last->end_ns = interval.end_ns;
    last->leaders |= interval.leaders;
    last->silent |= interval.silent;
}

static uint64_t length_ns(const struct overlap *overlap)
{
    return overlap->end_ns - overlap->begin_ns;
}

static struct sweep sweep_phase(const struct checker *checker)
{
    struct sweep sweep = {.timeline = checker->timeline};
    /* The startup belongs to no phase, but only to the whole run. */
    size_t early =
        checker->expectation->phase == EXPERIMENT_PHASE_ALL ? sweep.timeline->startup_count : 0;
    for (size_t i = 0; i < early + sweep.timeline->count; i++) {
        const struct check_period *period =
            i < early ? &sweep.timeline->startup[i] : &sweep.timeline->periods[i - early];
        for (uint64_t at_ns = period->begin_ns; at_ns < period->end_ns;) {
            struct overlap interval = next_interval(&sweep, period, at_ns);
            at_ns = interval.end_ns;
            if (!is_in_phase(checker, period))
                continue;
            sweep.phase_ns += length_ns(&interval);
            sweep.led_ns += interval.leaders ? length_ns(&interval) : 0;
            if (node_set_count(interval.leaders) > 1)
                add_interval(&sweep.proven, interval);
            /* A node that is starting for the first time need not report a role yet. */
            if (i >= early && node_set_count(interval.leaders | interval.silent) > 1)
                add_interval(&sweep.possible, interval);
        }
    }
    return sweep;
}

static void sweep_free(struct sweep *sweep)
{
    free(sweep->proven.items);
    free(sweep->possible.items);
}

struct overlaps overlaps_find(const struct check_timeline *timeline)
{
    const struct experiment_expectation whole_run = {.phase = EXPERIMENT_PHASE_ALL};
    struct sweep sweep =
        sweep_phase(&(struct checker){.expectation = &whole_run, .timeline = timeline});
    free(sweep.possible.items);
    return sweep.proven;
}

/* A stall of the machine pauses the nodes, so it can prolong an overlap by its own length. */
static bool stall_explains(const struct checker *checker, const struct overlap *overlap)
{
    return progress_meets_stall(checker, overlap->begin_ns, overlap->end_ns) &&
           length_ns(overlap) <=
               checker->expectation->within_ns + WAKING_NS +
                   progress_stalled_ns(checker->timeline, overlap->begin_ns, overlap->end_ns);
}

static struct overlap find_longest(const struct checker *checker, const struct overlaps *overlaps)
{
    struct overlap longest = {0};
    for (size_t i = 0; i < overlaps->count; i++)
        if (length_ns(&overlaps->items[i]) > length_ns(&longest) &&
            !stall_explains(checker, &overlaps->items[i]))
            longest = overlaps->items[i];
    return longest;
}

/* Returns whether the run ended before the last proven overlap was seen to end. */
static bool is_unresolved(const struct sweep *sweep)
{
    if (!sweep->proven.count || !sweep->possible.count)
        return false;
    const struct overlap *last = &sweep->possible.items[sweep->possible.count - 1];
    return last->end_ns == sweep->timeline->periods[sweep->timeline->count - 1].end_ns &&
           last->begin_ns < sweep->proven.items[sweep->proven.count - 1].end_ns;
}

static const char *list_names(const struct checker *checker, node_set nodes, struct text *out)
{
    for (size_t node = 0; node < checker->timeline->node_count; node++)
        if (node_set_has(nodes, node))
            text_append(out, "%s%s", out->length ? " and " : "", checker->timeline->nodes[node]);
    return text_get(out);
}

/* A default tolerance is only a guess, so it is enough if a leader resigns later by itself. */
static bool have_settled_later(const struct checker *checker, const struct overlaps *overlaps)
{
    for (size_t i = 0; i < overlaps->count; i++)
        if (length_ns(&overlaps->items[i]) > checker->expectation->within_ns &&
            !overlap_has_settled(checker->timeline, &overlaps->items[i]))
            return false;
    return checker->expectation->has_default_deadline;
}

/* Returns the node of an overlap that has led the longest, and so has failed to step down. */
static size_t find_old_leader(const struct check_timeline *timeline, const struct overlap *overlap)
{
    const struct check_role_span *oldest = NULL;
    for (size_t i = 0; i < timeline->role_span_count; i++) {
        const struct check_role_span *span = &timeline->role_spans[i];
        if (span->leads && span->end_ns > overlap->begin_ns &&
            node_set_has(overlap->leaders, span->node) &&
            (!oldest || span->begin_ns < oldest->begin_ns))
            oldest = span;
    }
    return oldest ? oldest->node : node_set_first(overlap->leaders);
}

void checker_single_leader(struct checker *checker)
{
    struct sweep sweep = sweep_phase(checker);
    struct overlap proven = find_longest(checker, &sweep.proven);
    struct overlap possible = find_longest(checker, &sweep.possible);
    uint64_t within_ns = checker->expectation->within_ns;
    bool is_late = length_ns(&proven) > within_ns;
    bool fails = is_late && !have_settled_later(checker, &sweep.proven);
    checker->result->is_warning = is_late && !fails;
    struct text names = {0};
    if (fails)
        violation_set(checker, find_old_leader(checker->timeline, &proven), proven.begin_ns);
    if (!fails && is_unresolved(&sweep))
        checker_untested(checker, CAUSE_EXPERIMENT,
                         "the run ended with several leaders, before their %.3g s were over; make "
                         "the 'duration' longer",
                         checker_seconds(within_ns));
    else if (!fails && length_ns(&possible) > (is_late ? length_ns(&proven) : within_ns) + GAP_NS)
        checker_untested(
            checker, CAUSE_EXPERIMENT,
            "a second leader could have gone unnoticed from %.2f s to %.2f s, because the role of "
            "%s was not always known; make every running node report a role promptly",
            checker_time(checker, possible.begin_ns), checker_time(checker, possible.end_ns),
            list_names(checker, possible.silent, &names));
    else if (proven.leaders)
        checker_conclude(
            checker, fails ? CAUSE_VIOLATION : CAUSE_NONE,
            "%s led at the same time for at least %.2f s, from %.2f s to %.2f s (%.3g s allowed)",
            list_names(checker, proven.leaders, &names), checker_seconds(length_ns(&proven)),
            checker_time(checker, proven.begin_ns), checker_time(checker, proven.end_ns),
            checker_seconds(within_ns));
    else
        checker_conclude(checker, CAUSE_NONE, "no two nodes were seen to lead at the same time");
    text_free(&names);
    sweep_free(&sweep);
}

bool coverage_roles_were_observed(struct coverage *coverage)
{
    struct sweep sweep = sweep_phase(&coverage->checker);
    sweep_free(&sweep);
    if (node_set_count(sweep.reported) < 2)
        return coverage_missing(coverage, CAUSE_EXPERIMENT,
                                "fewer than two nodes reported a role; make every node report one");
    if (sweep.phase_ns <= coverage->checker.expectation->within_ns)
        return coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                                "that phase lasted only %.2f s; add a fault that ends, and make "
                                "the phase longer than the tolerated overlap",
                                checker_seconds(sweep.phase_ns));
    if (sweep.led_ns == 0)
        return coverage_missing(
            coverage,
            coverage->checker.expectation->phase == EXPERIMENT_PHASE_AFTER ? CAUSE_NO_SERVICE
                                                                           : CAUSE_DRAWN_FAULTS,
            "no node was seen to lead in that phase; make it last until one does");
    return coverage_met(
        coverage, "%zu nodes reported their roles, and there was a leader for %.1f of %.1f s%s",
        node_set_count(sweep.reported), checker_seconds(sweep.led_ns),
        checker_seconds(sweep.phase_ns),
        coverage->checker.faults || sweep.timeline->disturbed_startup ? ""
                                                                      : "; the run had no fault");
}
