/* What the additions and removals of a history say about each element of a set. The checkers of the
 * final read (set.c) and of all reads (seen.c) share these rules:
 *   - An addition is possible unless it failed. A read may have an element only if a possible
 *     addition began before the read ended.
 *   - A removal that did not fail may undo each addition that began before it ended.
 *   - An acknowledged removal certainly undoes the additions that ended before it began.
 *   - In Sever's own histories a removal is only acknowledged if it found the element. There it
 *     also undoes an addition if no other one had begun when it ended. */
#ifndef SEVER_CHAOS_CHECK_DATA_ELEMENTS_H
#define SEVER_CHAOS_CHECK_DATA_ELEMENTS_H

#include "chaos/history/history.h"

struct addition { /* an addition that did not fail */
    const struct history_operation *operation;
    uint64_t removable_ns; /* when the first removal began that may undo it, or HISTORY_NEVER */
    /* The acknowledged removal at whose end this addition and all earlier ones of the element were
     * certainly undone, or NULL. */
    const struct history_operation *undone_by;
};

struct element {
    int64_t value;
    struct addition *additions; /* in the order in which they began */
    size_t count;
    const struct history_operation *refused; /* an addition that failed, or NULL */
};

struct elements {
    struct element *items; /* sorted by value */
    size_t count;
    struct addition *additions; /* the storage for all elements' additions */
    size_t addition_count;
    bool removals_find; /* The last of the rules applies. */
};

void elements_collect(struct elements *elements, const struct history *history);
void elements_free(struct elements *elements);
/* Returns NULL if no operation names the value. */
const struct element *elements_find(const struct elements *elements, int64_t value);
/* Returns the last possible addition that had begun by then, or NULL. `element` may be NULL. */
const struct addition *elements_last_addition(const struct element *element, uint64_t time_ns);

#endif
