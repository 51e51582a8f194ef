/* The coverage condition that the faults gave two leaders the time to exceed their tolerance.
 *
 * A heal ends an overlap that the system itself might never have ended. A tolerated overlap
 * therefore proves something only if a leader gave up its role while the fault was still active. */
#include <stdlib.h>

#include "chaos/check/coverage/conditions.h"
#include "chaos/check/liveness/overlap.h"

struct evidence {
    size_t isolations; /* how often a leader lost the majority */
    size_t settled;    /* the faults during which a leader resigned, or which lasted long enough */
    size_t cut_short;  /* the overlaps that a step may have ended */
    uint64_t end_ns;   /* when the last fault ended that was too short */
};

static bool leads_at(const struct check_timeline *timeline, size_t node, uint64_t at_ns)
{
    bool leads = false;
    for (size_t i = 0; i < timeline->role_span_count; i++)
        if (timeline->role_spans[i].node == node && timeline->role_spans[i].begin_ns <= at_ns)
            leads = timeline->role_spans[i].leads;
    return leads;
}

/* Returns when one of the nodes was first seen to begin or to stop leading after this time. */
static uint64_t find_role(const struct check_timeline *timeline, node_set nodes, bool leads,
                          uint64_t after_ns)
{
    uint64_t first_ns = HISTORY_NEVER;
    for (size_t i = 0; i < timeline->role_span_count; i++) {
        const struct check_role_span *span = &timeline->role_spans[i];
        if (node_set_has(nodes, span->node) && span->leads == leads && span->begin_ns > after_ns &&
            span->begin_ns < first_ns)
            first_ns = span->begin_ns;
    }
    return first_ns;
}

/* A leader that exits by itself has resigned too. */
static bool has_resigned(const struct check_timeline *timeline, node_set leaders, uint64_t from_ns,
                         uint64_t until_ns)
{
    for (size_t i = 0; i < timeline->count && timeline->periods[i].begin_ns <= until_ns; i++)
        for (size_t node = 0;
             timeline->periods[i].begin_ns > from_ns && node < timeline->node_count; node++)
            if (node_set_has(leaders, node) && timeline->periods[i].exit[node] != CHECK_EXIT_NONE)
                return true;
    return find_role(timeline, leaders, false, from_ns) <= until_ns;
}

static void look_at_isolations(const struct checker *checker, size_t node,
                               struct evidence *evidence)
{
    const struct check_timeline *timeline = checker->timeline;
    for (size_t i = 0; i < timeline->count; i++) {
        if (timeline->periods[i].side[node] != CHECK_SIDE_MINORITY)
            continue;
        uint64_t begin_ns = timeline->periods[i].begin_ns;
        while (i + 1 < timeline->count &&
               timeline->periods[i + 1].side[node] == CHECK_SIDE_MINORITY)
            i++;
        if (!leads_at(timeline, node, begin_ns))
            continue;
        uint64_t end_ns = timeline->periods[i].end_ns;
        uint64_t rival_ns = find_role(timeline, ~node_set_of(node), true, begin_ns);
        evidence->isolations++;
        if (has_resigned(timeline, node_set_of(node), begin_ns, end_ns) ||
            end_ns - (rival_ns < end_ns ? rival_ns : begin_ns) > checker->expectation->within_ns)
            evidence->settled++;
        else
            evidence->end_ns = end_ns;
    }
}

/* Returns whether a fault ends with this period, or one of the leaders is stopped. */
static bool ends_overlap(const struct check_period *period, node_set leaders)
{
    const struct check_period *next = period + 1;
    return (period->partitioned &&
            (!next->partitioned || leaders & period->cut_off & ~next->cut_off)) ||
           (period->degraded && !period->changing && !next->degraded) ||
           leaders & period->alive & ~next->alive;
}

/* Returns the period after which a step would have ended the overlap, or the last one. */
static const struct check_period *find_limit(const struct check_timeline *timeline,
                                             const struct overlap *overlap)
{
    const struct check_period *period = timeline->periods, *last = period + timeline->count - 1;
    while (period < last &&
           (period->end_ns <= overlap->begin_ns || !ends_overlap(period, overlap->leaders)))
        period++;
    return period;
}

bool overlap_has_settled(const struct check_timeline *timeline, const struct overlap *overlap)
{
    return has_resigned(timeline, overlap->leaders, overlap->begin_ns,
                        find_limit(timeline, overlap)->end_ns);
}

static void look_at_overlap(const struct check_timeline *timeline, const struct overlap *overlap,
                            struct evidence *evidence)
{
    const struct check_period *period = timeline->periods, *last = period + timeline->count - 1;
    while (period < last && period->end_ns <= overlap->begin_ns)
        period++;
    bool is_provoked = period->partitioned || (period->degraded && !evidence->isolations);
    period = find_limit(timeline, overlap);
    if (overlap_has_settled(timeline, overlap)) {
        evidence->settled += is_provoked;
    } else if (period < last && overlap->begin_ns >= timeline->periods->begin_ns) {
        evidence->cut_short++;
        evidence->end_ns = period->end_ns;
    }
}

/* A follower that is cut off may also promote itself. */
static void look_at_partitions(const struct checker *checker, struct evidence *evidence)
{
    uint64_t length_ns = 0;
    for (size_t i = 0; i < checker->timeline->count; i++) {
        const struct check_period *period = &checker->timeline->periods[i];
        length_ns = period->partitioned ? length_ns + period->end_ns - period->begin_ns : 0;
        evidence->settled += length_ns > checker->expectation->within_ns;
        evidence->end_ns = length_ns ? period->end_ns : evidence->end_ns;
    }
}

bool coverage_overlap_could_grow(struct coverage *coverage)
{
    const struct checker *checker = &coverage->checker;
    const struct experiment_expectation *expectation = checker->expectation;
    struct evidence evidence = {0};
    if (!expectation_bounds_fault(expectation) || !checker->faults)
        return true;
    for (size_t node = 0; node < checker->timeline->node_count; node++)
        look_at_isolations(checker, node, &evidence);
    struct overlaps overlaps = overlaps_find(checker->timeline);
    for (size_t i = 0; i < overlaps.count; i++)
        look_at_overlap(checker->timeline, &overlaps.items[i], &evidence);
    free(overlaps.items);
    if (!evidence.isolations && !evidence.cut_short)
        look_at_partitions(checker, &evidence);
    bool holds = evidence.settled &&
                 !(evidence.cut_short && fault_policy_of(expectation)->needs_every_fault);
    return coverage_is_enough(coverage, CONDITION_BOUND_COULD_BE_EXCEEDED, holds,
                              holds || evidence.end_ns) ||
           coverage_missing(coverage, CAUSE_DRAWN_FAULTS,
                            "the fault ended at %.2f s, before a leader had resigned or two could "
                            "have led for %.3g s; make it longer, or use 'until: new leader'",
                            checker_time(checker, evidence.end_ns),
                            checker_seconds(expectation->within_ns));
}
