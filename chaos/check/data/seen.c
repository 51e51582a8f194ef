/* Checks that each read of a set reflects the additions and removals that were acknowledged a given
 * time before it began. elements.h has the rules for elements that are added or removed repeatedly.
 *
 * The work for a read is proportional to its difference from the read before it (reads.h). Within a
 * run of reads, a cursor moves through the additions in the order of their acknowledgement and
 * stops at the first one that is missing. An addition behind the cursor can only be missing if its
 * element has left the set since, so those are kept in a heap. A second heap has the elements of
 * the set that were removed, with the earliest removal on top. Entries that no longer apply are
 * dropped when they reach the top. */
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/check/checker.h"
#include "chaos/check/data/collections.h"
#include "chaos/check/data/elements.h"
#include "chaos/check/data/staleness.h"
#include "chaos/history/reads.h"
#include "proxy/base/array.h"
#include "proxy/base/sorted.h"
#include "proxy/base/text.h"

struct heap {
    struct entry {
        uint64_t time_ns;
        const struct addition *addition;
    } *entries;
    size_t count, capacity;
};

static void heap_push(struct heap *heap, uint64_t time_ns, const struct addition *addition)
{
    ARRAY_RESERVE(heap->entries, heap->capacity, heap->count + 1);
    size_t at = heap->count++;
    for (; at > 0 && heap->entries[(at - 1) / 2].time_ns > time_ns; at = (at - 1) / 2)
        heap->entries[at] = heap->entries[(at - 1) / 2];
    heap->entries[at] = (struct entry){time_ns, addition};
}

static void heap_pop(struct heap *heap)
{
    struct entry last = heap->entries[--heap->count];
    size_t at = 0;
    for (size_t child = 1; child < heap->count; at = child, child = 2 * at + 1) {
        child += child + 1 < heap->count &&
                 heap->entries[child + 1].time_ns < heap->entries[child].time_ns;
        if (heap->entries[child].time_ns >= last.time_ns)
            break;
        heap->entries[at] = heap->entries[child];
    }
    heap->entries[at] = last;
}

struct violations {
    size_t count;                          /* the number of violating reads */
    size_t read;                           /* the first of those reads */
    const struct history_operation *cause; /* the operation that it contradicts */
};

struct checking {
    const struct history *history;
    uint64_t within_ns;
    uint64_t known_ns; /* Nothing counts as acknowledged before this time. */
    struct elements elements;
    const struct addition **acknowledged; /* in the order of their acknowledgement */
    size_t acknowledged_count;
    uint64_t first_removed_ns; /* when an element was first certainly removed */

    struct reads_walk walk;
    const struct history_operation *read;
    size_t cursor, binding; /* indexes into `acknowledged`; see find_missing and is_tested */
    struct heap left, removed;

    struct staleness *staleness;
    size_t reads, tested;
    struct violations unexpected, twice, lacking, not_removed;
    uint64_t longest_ns; /* the longest time that an acknowledged addition was missing */
};

static int by_acknowledgement(const void *left, const void *right)
{
    const struct history_operation *a = (*(const struct addition *const *)left)->operation;
    const struct history_operation *b = (*(const struct addition *const *)right)->operation;
    return COMPARE(a->return_ns, b->return_ns) ?: COMPARE(a, b);
}

static void collect(struct checking *self)
{
    elements_collect(&self->elements, self->history);
    self->acknowledged =
        memory_allocate_zeroed(self->elements.addition_count + 1, sizeof(*self->acknowledged));
    self->first_removed_ns = HISTORY_NEVER;
    for (size_t i = 0; i < self->elements.addition_count; i++) {
        const struct addition *addition = &self->elements.additions[i];
        if (addition->operation->outcome == HISTORY_OK)
            self->acknowledged[self->acknowledged_count++] = addition;
    }
    for (size_t i = 0; i < self->elements.count; i++) {
        const struct element *element = &self->elements.items[i];
        const struct addition *last = elements_last_addition(element, HISTORY_NEVER);
        if (last && last->undone_by && last->undone_by->return_ns < self->first_removed_ns)
            self->first_removed_ns = last->undone_by->return_ns;
    }
    qsort(self->acknowledged, self->acknowledged_count, sizeof(*self->acknowledged),
          by_acknowledgement);
}

/* Returns how long before the read something was acknowledged; 0 if it was not before the read. */
static uint64_t age_of(const struct checking *self, uint64_t return_ns)
{
    uint64_t since_ns = return_ns > self->known_ns ? return_ns : self->known_ns;
    return since_ns < self->read->invoke_ns ? self->read->invoke_ns - since_ns : 0;
}

static bool is_due(const struct checking *self, uint64_t return_ns)
{
    return age_of(self, return_ns) > 0 && age_of(self, return_ns) >= self->within_ns;
}

static void push_if_removed(struct checking *self, const struct addition *addition)
{
    if (addition && addition->undone_by)
        heap_push(&self->removed, addition->undone_by->return_ns, addition);
}

static void follow_changes(struct checking *self)
{
    const struct reads_walk *walk = &self->walk;
    if (walk->starts_run)
        self->cursor = self->binding = self->left.count = self->removed.count = 0;
    for (size_t i = 0; i < walk->entered.count; i++) {
        const struct element *element = elements_find(&self->elements, walk->entered.items[i]);
        const struct addition *last = elements_last_addition(element, self->read->return_ns);
        if (element && element->count > 0)
            push_if_removed(self, last ? last : element->additions);
    }
    for (size_t i = 0; i < walk->left.count; i++) {
        const struct element *element = elements_find(&self->elements, walk->left.items[i]);
        const struct addition *last = elements_last_addition(element, self->read->return_ns);
        /* Earlier additions become removable first, so the search can stop at the first one. */
        for (size_t k = last ? (size_t)(last - element->additions) + 1 : 0;
             k-- > 0 && element->additions[k].removable_ns > self->read->return_ns;)
            heap_push(&self->left, element->additions[k].operation->return_ns,
                      &element->additions[k]);
    }
}

static bool is_missing(const struct checking *self, const struct addition *addition)
{
    return addition->removable_ns > self->read->return_ns &&
           !reads_walk_has(&self->walk, addition->operation->value);
}

/* Returns the addition that has been missing for the longest time, or NULL. The cursor never passes
 * one that was acknowledged after the read began. */
static const struct history_operation *find_missing(struct checking *self)
{
    while (self->left.count > 0 && !is_missing(self, self->left.entries[0].addition))
        heap_pop(&self->left);
    const struct history_operation *oldest =
        self->left.count > 0 ? self->left.entries[0].addition->operation : NULL;
    for (; self->cursor < self->acknowledged_count; self->cursor++) {
        const struct addition *next = self->acknowledged[self->cursor];
        if (next->operation->return_ns >= self->read->invoke_ns)
            break;
        if (is_missing(self, next))
            return oldest && oldest->return_ns < next->operation->return_ns ? oldest
                                                                            : next->operation;
    }
    return oldest;
}

/* Returns a removal that is due although the read has the element, or NULL. */
static const struct history_operation *find_ignored_removal(struct checking *self)
{
    while (self->removed.count > 0 && is_due(self, self->removed.entries[0].time_ns)) {
        const struct addition *top = self->removed.entries[0].addition;
        int64_t value = top->operation->value;
        const struct addition *last =
            elements_last_addition(elements_find(&self->elements, value), self->read->return_ns);
        bool there = reads_walk_has(&self->walk, value);
        if (there && last == top)
            return top->undone_by;
        heap_pop(&self->removed);
        push_if_removed(self, there ? last : NULL); /* It was added again. */
    }
    return NULL;
}

/* Returns whether the read had to have some element, or had to lack one that it might have had. */
static bool is_tested(struct checking *self)
{
    while (self->binding < self->acknowledged_count &&
           self->acknowledged[self->binding]->removable_ns <= self->read->return_ns)
        self->binding++;
    return is_due(self, self->first_removed_ns) ||
           (self->binding < self->acknowledged_count &&
            is_due(self, self->acknowledged[self->binding]->operation->return_ns));
}

static void note(struct checking *self, struct violations *violations,
                 const struct history_operation *cause)
{
    if (violations->count++ == 0 || self->walk.index < violations->read) {
        violations->read = self->walk.index;
        violations->cause = cause;
    }
}

/* Looks for an element that was never added: among all if `all` is set, or else among the new
 * ones. */
static bool has_unexpected(const struct checking *self, bool all)
{
    const struct reads_walk *walk = &self->walk;
    for (size_t i = 0; i < (all ? walk->elements.count : walk->entered.count); i++) {
        int64_t value = all ? walk->elements.entries[i].key : walk->entered.items[i];
        if (reads_walk_has(walk, value) &&
            !elements_last_addition(elements_find(&self->elements, value), self->read->return_ns))
            return true;
    }
    return false;
}

static void check_read(struct checking *self, bool first)
{
    const struct history_operation *missing = find_missing(self),
                                   *removal = find_ignored_removal(self);
    uint64_t missing_ns = missing ? age_of(self, missing->return_ns) : 0;
    staleness_note(self->staleness, self->read, missing ? missing->return_ns : HISTORY_NEVER);
    self->reads++;
    self->tested += is_tested(self);
    self->longest_ns = missing_ns > self->longest_ns ? missing_ns : self->longest_ns;
    if (has_unexpected(self, first))
        note(self, &self->unexpected, NULL);
    if (self->walk.duplicates > 0)
        note(self, &self->twice, NULL);
    if (missing && is_due(self, missing->return_ns))
        note(self, &self->lacking, missing);
    if (removal)
        note(self, &self->not_removed, removal);
}

struct span { /* Reads that begin in this interval are checked. */
    uint64_t from_ns, until_ns;
};

static struct span span_of(const struct checker *checker)
{
    bool faults = checker->faults;
    switch (checker->expectation->phase) {
    case EXPERIMENT_PHASE_AFTER:
        return (struct span){faults ? checker->end_ns : UINT64_MAX, UINT64_MAX};
    case EXPERIMENT_PHASE_BEFORE:
        return (struct span){0, faults ? checker->begin_ns : UINT64_MAX};
    case EXPERIMENT_PHASE_DURING:
        return (struct span){faults ? checker->begin_ns : UINT64_MAX, checker->end_ns};
    case EXPERIMENT_PHASE_ALL:
        break;
    }
    return (struct span){0, UINT64_MAX};
}

static void check_reads(struct checking *self, struct span span)
{
    bool first = true; /* No read of the current run has been checked yet. */
    for (reads_walk_open(&self->walk, self->history); reads_walk_next(&self->walk);) {
        self->read = &self->history->operations[self->walk.index];
        first |= self->walk.starts_run;
        follow_changes(self);
        if (self->read->invoke_ns >= span.from_ns && self->read->invoke_ns < span.until_ns) {
            check_read(self, first);
            first = false;
        }
    }
    reads_walk_close(&self->walk);
}

/* Adds the first violation as evidence, and returns the node that was read. */
static const char *show(struct checker *checker, const struct violations *violations)
{
    if (violations->cause)
        checker_add_evidence(checker, (size_t)(violations->cause - checker->history->operations));
    checker_add_evidence(checker, violations->read);
    return checker->history->operations[violations->read].node;
}

static void conclude(struct checker *checker, const struct checking *self)
{
    if (self->unexpected.count > 0)
        checker_conclude(checker_classify(checker, "unwritten-value"), CAUSE_VIOLATION,
                         "a read on %s returned an element that was refused or never added",
                         show(checker, &self->unexpected));
    else if (self->twice.count > 0)
        checker_conclude(checker_classify(checker, "duplicate"), CAUSE_VIOLATION,
                         "%zu of %zu reads returned an element twice, the first on %s",
                         self->twice.count, self->reads, show(checker, &self->twice));
    else if (self->lacking.count > 0)
        checker_conclude(checker, CAUSE_VIOLATION,
                         "%zu of %zu reads lacked an element that was due, such as %" PRId64
                         " on %s; one was missing for %.3g s",
                         self->lacking.count, self->reads, self->lacking.cause->value,
                         show(checker, &self->lacking), checker_seconds(self->longest_ns));
    else if (self->not_removed.count > 0)
        checker_conclude(checker_classify(checker, "not-removed"), CAUSE_VIOLATION,
                         "%zu of %zu reads still returned a removed element, such as %" PRId64
                         " on %s",
                         self->not_removed.count, self->reads, self->not_removed.cause->value,
                         show(checker, &self->not_removed));
    else if (self->tested == 0)
        checker_untested(checker, CAUSE_DRAWN_FAULTS,
                         "no read began %.3g s after an addition was acknowledged",
                         checker_seconds(self->within_ns));
    else
        checker_conclude(
            checker, CAUSE_NONE, "%sin %zu read%s, elements were missing for at most %.3g s",
            checker->expectation->phase == EXPERIMENT_PHASE_AFTER ? "after the faults, " : "",
            CHECK_PLURAL(self->reads), checker_seconds(self->longest_ns));
}

void checker_seen(struct checker *checker)
{
    if (!check_understands(checker->history, CHECK_SET_FUNCTIONS, true, "a set", checker->result))
        return;
    struct span span = span_of(checker);
    bool after = checker->expectation->phase == EXPERIMENT_PHASE_AFTER;
    struct checking self = {.history = checker->history,
                            .staleness = staleness_create(checker),
                            .within_ns = checker->expectation->within_ns,
                            .known_ns = after ? span.from_ns : 0};
    collect(&self);
    check_reads(&self, span);
    staleness_end_key(self.staleness);
    conclude(checker, &self);
    staleness_conclude(self.staleness, checker);
    elements_free(&self.elements);
    free(self.acknowledged);
    free(self.left.entries);
    free(self.removed.entries);
}
