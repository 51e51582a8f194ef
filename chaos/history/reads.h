/* Stores the answers to reads of a set. Each returns the whole set, so a history that kept them all
 * would grow with the square of its length. A large answer is therefore stored as its difference
 * from the previous answered read of the same client, node and key. A difference keeps repeated
 * elements, but not the order of the answer.
 *
 * In a file, the ok line of such a read has "difference" in place of "value":
 *   {... "f":"read","key":"set","difference":{"size":301,"added":[7,9],"removed":[4]} ...}
 */
#ifndef SEVER_CHAOS_HISTORY_READS_H
#define SEVER_CHAOS_HISTORY_READS_H

#include "chaos/history/history.h"
#include "proxy/base/hash_table.h"

enum { READS_WHOLE_MAX = 100 }; /* An answer with at most this many elements is stored whole. */

/* A whole answer is its own difference from the empty set. */
struct reads_response {
    bool whole;
    size_t size; /* the size of the set that was read */
    const int64_t *added, *removed;
    size_t added_count, removed_count;
};

/* Returns the stored answer of an ok HISTORY_LIST. It is valid until the history grows. */
struct reads_response reads_response_of(const struct history *history,
                                        const struct history_operation *read);
/* Stores a response as it is, and returns the read's `list_index`. */
int64_t reads_store(struct history *history, const struct reads_response *response);

/* Stores what a read has just returned, whole or as a difference, and sets its `list_index`. The
 * history must be that of one client and one set, and the read must then be added to it. */
void reads_record(struct history *history, struct history_operation *read, const int64_t *elements,
                  size_t count);
/* Returns the elements that were last recorded for this node, in the order of the answer. */
const int64_t *reads_latest(const struct history *history, const char *node, size_t *count);
void reads_forget(struct history *history); /* Only history_free calls this. */

/* Visits each answered read of a set once, and says what changed since the read visited before.
 * Reads come in runs of one client, node and key, in which times do not decrease. A run starts from
 * the empty set. The cost is proportional to what is stored, not to the sizes of the answers. */
struct reads_walk {
    size_t index;      /* the index of the read in the history */
    bool starts_run;   /* Then `left` is empty, and `entered` has all elements. */
    size_t duplicates; /* the size of the response minus the number of distinct elements */
    bool broken;       /* The difference does not fit the previous read. */
    struct reads_values {
        int64_t *items;
        size_t count, capacity;
    } entered, left; /* distinct elements */

    /* The rest is private. */
    const struct history *history;
    const struct history_operation **reads;
    size_t count, next;
    struct hash_table elements; /* This maps each element to how often it occurs. */
    size_t size;
};
void reads_walk_open(struct reads_walk *walk, const struct history *history);
bool reads_walk_next(struct reads_walk *walk);
/* Returns whether the current read has the element. */
bool reads_walk_has(const struct reads_walk *walk, int64_t element);
void reads_walk_close(struct reads_walk *walk);

#endif
