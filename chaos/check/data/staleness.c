/* Theory of operation. The run is divided into stretches: each partition, each time with other
 * faults of links, disks or clocks, and the time after the last fault. A node is stuck in a stretch
 * if its last read of a key still lacks the first write that it was seen to lack there. It has
 * settled instead if it has caught up with that write, or has stopped answering reads. */
#include "chaos/check/data/staleness.h"

#include <stdlib.h>
#include <string.h>

#include "proxy/base/array.h"
#include "proxy/base/sorted.h"

/* In a long stretch, a read that is less stale than this may merely show the usual lag. */
#define LAG_NS NS_PER_S

enum stretch_kind { STRETCH_NONE, STRETCH_PARTITION, STRETCH_DEGRADED, STRETCH_LAST };

struct stretch {
    enum stretch_kind kind;
    uint64_t begin_ns, end_ns;
    const char *stuck; /* This node was stuck, unless it is NULL. */
};

struct view { /* the reads of the current key on one node in one stretch */
    const struct history_operation *first_stale, *last;
    uint64_t first_since_ns, last_since_ns;
};

struct staleness {
    const struct checker *checker;
    struct stretch *stretches;
    size_t count;
    struct view *views; /* [stretch * node_count + node] */
};

static enum stretch_kind kind_of(const struct checker *checker, const struct check_period *period)
{
    if (period->partitioned)
        return STRETCH_PARTITION;
    if (period->degraded && !period->changing)
        return STRETCH_DEGRADED;
    return checker->faults && period->begin_ns >= checker->end_ns ? STRETCH_LAST : STRETCH_NONE;
}

struct staleness *staleness_create(const struct checker *checker)
{
    const struct check_timeline *timeline = checker->timeline;
    struct staleness *self = memory_allocate_zeroed(1, sizeof(*self));
    self->checker = checker;
    for (size_t i = 0; i < timeline->count && expectation_bounds_fault(checker->expectation); i++) {
        const struct check_period *period = &timeline->periods[i];
        struct stretch next = {kind_of(checker, period), period->begin_ns, period->end_ns, NULL};
        if (self->count && self->stretches[self->count - 1].kind == next.kind)
            self->stretches[self->count - 1].end_ns = next.end_ns;
        else
            ARRAY_APPEND(self->stretches, self->count, next);
    }
    self->views =
        memory_allocate_zeroed(self->count * timeline->node_count + 1, sizeof(*self->views));
    return self;
}

void staleness_note(struct staleness *self, const struct history_operation *read, uint64_t since_ns)
{
    size_t index = SORTED_SEARCH(at, 0, self->count, self->stretches[at].end_ns <= read->invoke_ns);
    if (index == self->count || read->return_ns > self->stretches[index].end_ns)
        return;
    size_t node = checker_node_index(self->checker, read->node);
    if (node == CHECKER_NO_NODE)
        return;
    struct view *view = &self->views[index * self->checker->timeline->node_count + node];
    if (since_ns < read->invoke_ns &&
        (!view->first_stale || read->invoke_ns < view->first_stale->invoke_ns)) {
        view->first_stale = read;
        view->first_since_ns = since_ns;
    }
    if (!view->last || read->invoke_ns > view->last->invoke_ns) {
        view->last = read;
        view->last_since_ns = since_ns;
    }
}

static bool is_long(const struct checker *checker, const struct stretch *stretch)
{
    return stretch->end_ns - stretch->begin_ns > checker->expectation->within_ns + LAG_NS;
}

static bool kept_answering(const struct history *history, const struct history_operation *read,
                           uint64_t end_ns)
{
    const struct history_operation *last = read;
    for (const struct history_operation *later = read;
         later < history->operations + history->count && later->invoke_ns < end_ns; later++)
        if (later->settled_ns < end_ns && history_only_reads(history, later) &&
            strcmp(later->node, read->node) == 0)
            last = later;
    return history_is_answered(last);
}

static bool is_stuck(const struct checker *checker, const struct stretch *stretch,
                     const struct view *view)
{
    if (stretch->kind == STRETCH_NONE || !view->first_stale ||
        view->last_since_ns != view->first_since_ns)
        return false;
    if (stretch->kind == STRETCH_LAST && view->first_since_ns >= stretch->begin_ns)
        return false;
    return (!is_long(checker, stretch) || view->last->invoke_ns - view->last_since_ns > LAG_NS) &&
           kept_answering(checker->history, view->last, stretch->end_ns);
}

void staleness_end_key(struct staleness *self)
{
    size_t nodes = self->checker->timeline->node_count;
    for (size_t i = 0; i < self->count * nodes; i++) {
        struct stretch *stretch = &self->stretches[i / nodes];
        if (!stretch->stuck && is_stuck(self->checker, stretch, &self->views[i]))
            stretch->stuck = self->checker->timeline->nodes[i % nodes];
        self->views[i] = (struct view){0};
    }
}

/* Among random faults, one long stretch of the same kind is enough. */
static bool is_outweighed(const struct staleness *self, const struct stretch *stretch)
{
    if (fault_policy_of(self->checker->expectation)->needs_every_fault)
        return false;
    for (size_t i = 0; i < self->count; i++)
        if (self->stretches[i].kind == stretch->kind && !self->stretches[i].stuck &&
            is_long(self->checker, &self->stretches[i]))
            return true;
    return false;
}

void staleness_conclude(struct staleness *self, struct checker *checker)
{
    for (size_t i = 0; i < self->count && checker->result->verdict == CHECK_PASS; i++) {
        const struct stretch *stretch = &self->stretches[i];
        if (stretch->stuck && !is_outweighed(self, stretch))
            checker_untested(checker, CAUSE_DRAWN_FAULTS,
                             "%s was still falling behind when the %s ended at %.2f s, before it "
                             "could be %.3g s stale",
                             stretch->stuck, stretch->kind == STRETCH_LAST ? "run" : "fault",
                             checker_time(checker, stretch->end_ns),
                             checker_seconds(checker->expectation->within_ns));
    }
    free(self->stretches);
    free(self->views);
    free(self);
}
