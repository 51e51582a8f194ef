/* A slot is a small number that a name keeps across plans. This is internal to proxy/fault. */
#ifndef SEVER_FAULT_SLOTS_H
#define SEVER_FAULT_SLOTS_H

#include <stddef.h>
#include <stdint.h>

#define SLOTS_NONE UINT16_MAX

struct slots {
    uint16_t *slot_of;    /* Maps an index in the ruleset's array to its slot. */
    uint16_t *element_of; /* Maps a slot to that index, or to SLOTS_NONE if it is free. */
    uint32_t *generation; /* Counts how often each slot has been assigned. */
    size_t count;         /* the number of elements */
    size_t size;          /* the number of slots that have ever been used */
};

/* Gives each of `count` elements a slot below `limit` (>= count). kept[i] is the slot of element i
 * in `previous`, which may be NULL, or SLOTS_NONE for a new element. A new element increments its
 * slot's generation. It prefers a slot that was already free in `previous`, because workers may
 * still be writing the counters of a removed name. Returns 0 or -ENOMEM. */
[[nodiscard]]
int slots_assign(struct slots *slots, const struct slots *previous, const uint16_t *kept,
                 size_t count, size_t limit);
void slots_free(struct slots *slots); /* Accepts a zeroed structure. */

#endif
