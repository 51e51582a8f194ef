/* A multiset of integers: a hash table from a value to how often it occurs. Zero it before use. */
#ifndef SEVER_CHAOS_HISTORY_TALLY_H
#define SEVER_CHAOS_HISTORY_TALLY_H

#include <stddef.h>
#include <stdint.h>

struct tally_entry {
    int64_t value;
    int64_t count; /* may be 0 or negative */
};

struct tally {
    struct tally_entry *entries; /* in the order in which the values first occurred */
    size_t count;
    size_t *slots; /* index of an entry + 1 */
    size_t slot_count;
};

/* Adds `change` to the count of the value, and returns the new count. */
int64_t tally_add(struct tally *tally, int64_t value, int64_t change);
int64_t tally_get(const struct tally *tally, int64_t value);
/* Leaves the tally empty and ready for use. */
void tally_free(struct tally *tally);

#endif
