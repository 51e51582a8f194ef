/* Declares the state of the zone algorithm, which zones_decide.c describes. This header is internal
 * to chaos/check.
 *
 * Time is counted in calls. The n-th operation in order of invocation has call n, starting from 1.
 * Its return is the number of the first call after it returned, or count + 1 if there is none.
 * Operation a therefore ends before b begins if a's return <= b's call. */
#ifndef SEVER_CHAOS_CHECK_REGISTER_ZONES_H
#define SEVER_CHAOS_CHECK_REGISTER_ZONES_H

#include "chaos/check/register/register.h"

#define ZONE_NONE UINT32_MAX

/* Describes a change and the value that it wrote. Changes linked by cas form a block, which is
 * identified by its first change, the root. */
struct zone {
    uint32_t from;  /* It takes effect at this call or later. */
    uint32_t by;    /* It takes effect before this call. */
    uint32_t until; /* the latest call that saw the value or, for a root, that is in its block */
    uint32_t root;
    uint32_t next;  /* the cas that replaced the value */
    uint32_t depth; /* its position in its block */
};

struct zones {
    const struct register_operation *operations;
    uint32_t count;   /* This is also the index of the initial write of nil. */
    uint32_t *makers; /* a hash table from each value to its first writer */
    size_t slots;     /* a power of two */
    uint32_t *seen;   /* for each operation, the writer of what it saw or expected, or ZONE_NONE */
    uint8_t *flags;   /* by change */
    struct zone *zones;
    uint32_t *least; /* for each call, the block with the least `by` whose `until` is no earlier */
    uint32_t *other; /* likewise, the block with the second least `by` */
    uint8_t *shows;  /* marks the operations of the counterexample; may be NULL */
    uint32_t *reasons; /* for each unknown cas, the operation that proves it; only with `shows` */
    const struct check_linearizable_limits *limits;
    uint64_t steps, bytes;
    bool out_of_memory;
};
enum {
    ZONE_TAKES_PART = 1, /* It happened, or can be assumed to have happened. */
    ZONE_TWICE = 2,      /* Another operation wrote the same value. */
    ZONE_EXPECTED = 4,   /* A failed cas expected its value. */
};

static inline bool zones_takes_part(const struct zones *zones, uint32_t change)
{
    return zones->flags[change] & ZONE_TAKES_PART;
}

/* Returns the block with the least `by` whose `until` is at least `call`, ignoring `except`. */
uint32_t zones_least(const struct zones *zones, uint32_t call, uint32_t except);
/* The first call after the operation's return. */
uint32_t zones_return(const struct zones *zones, uint32_t operation);

/* Returns true if the check has been told to stop. */
bool zones_are_over(const struct zones *zones);
/* Charges the bytes to the memory budget. Returns false if they exceed it. */
bool zones_afford(struct zones *zones, uint64_t bytes);

/* Marks an operation, the proof that it happened, and their dependencies in zones->shows. This and
 * the next two functions do nothing if that is NULL. */
void zones_show(struct zones *zones, uint32_t operation);
/* Marks the block's operation with this call, and one with this return at `depth` or deeper. */
void zones_show_both(struct zones *zones, uint32_t root, uint32_t call, uint32_t returned,
                     uint32_t depth);
/* Marks a block's last operation and a change that interrupts the block. Returns false if there is
 * no such change. */
bool zones_show_between(struct zones *zones, uint32_t root);

/* Decides whether the failed cas operations fit, given that all others have a valid order. */
enum check_verdict zones_place_mismatches(struct zones *zones);

#endif
