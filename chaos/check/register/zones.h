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

/* What is known of a change and the value that it made. Those joined by cas are a block, named by
 * its first change, the root. */
struct zone {
    uint32_t from;  /* it takes effect at this call or later, */
    uint32_t by;    /* and before this one */
    uint32_t until; /* the latest call that saw the value; of a root: that belongs to its block */
    uint32_t root;
    uint32_t next;  /* the cas that took the value away */
    uint32_t depth; /* in its block */
};

struct zones {
    const struct register_operation *operations;
    uint32_t count;   /* also the name of the change that was there at first: to nil */
    uint32_t *makers; /* hash table: who made a value first */
    size_t slots;     /* a power of two */
    uint32_t *seen;   /* by operation: who made what it saw or expected; ZONE_NONE: nobody */
    uint8_t *flags;   /* by change */
    struct zone *zones;
    uint32_t *least;   /* by call: the block with the least `by` of those until then or later, */
    uint32_t *other;   /* and the next to it */
    uint8_t *shows;    /* by operation: part of what can't be ordered; or NULL */
    uint32_t *reasons; /* with it, by unknown cas: who shows that it happened */
    const struct check_linearizable_limits *limits;
    uint64_t steps, bytes;
    bool out_of_memory;
};
enum {
    ZONE_TAKES_PART = 1, /* happened, or may as well have */
    ZONE_TWICE = 2,      /* others made the same value */
    ZONE_EXPECTED = 4,   /* a cas failed that expected its value */
};

static inline bool zones_takes_part(const struct zones *zones, uint32_t change)
{
    return zones->flags[change] & ZONE_TAKES_PART;
}

/* The block other than `except` with the least `by` of those that are there at `call` or later. */
uint32_t zones_least(const struct zones *zones, uint32_t call, uint32_t except);
/* The first call after the operation's return. */
uint32_t zones_return(const struct zones *zones, uint32_t operation);

/* Is the time over? */
bool zones_are_over(const struct zones *zones);
/* Is there memory for so many bytes more? They are counted then. */
bool zones_afford(struct zones *zones, uint64_t bytes);

/* These mark in zones->shows, if it is there: an operation, why it must have happened, and what
 * both rest on; */
void zones_show(struct zones *zones, uint32_t operation);
/* the operation of a block that has this call, and one that has this return and stands no further
 * to the front than `depth`; */
void zones_show_both(struct zones *zones, uint32_t root, uint32_t call, uint32_t returned,
                     uint32_t depth);
/* the last of a block and a change that lies between it and the first. False: there is none. */
bool zones_show_between(struct zones *zones, uint32_t root);

/* Given that all but the failed comparisons can be ordered: can these too? */
enum check_verdict zones_place_mismatches(struct zones *zones);

#endif
