/* Declares the placements of failed cas operations that zones_mismatch.c tries in an otherwise
 * valid order. This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_REGISTER_ZONES_PLACE_H
#define SEVER_CHAOS_CHECK_REGISTER_ZONES_PLACE_H

#include "chaos/check/register/zones.h"

/* The ways to place a mismatch. Each value from ZONES_ELSEWHERE on selects a different block. */
enum zones_way {
    ZONES_AS_IT_IS,  /* it has a place already */
    ZONES_IDLE,      /* after an unused unknown write */
    ZONES_BEFORE,    /* before the expected value was written */
    ZONES_AFTER,     /* after a cas replaced that value */
    ZONES_ELSEWHERE, /* inside another block */
};
#define ZONES_NO_WAY UINT32_MAX

struct zones_open { /* a mismatch that fits only some orders */
    uint32_t mismatch;
    uint32_t way; /* the next placement to try */
    size_t undo;  /* the length of the undo log before it was placed */
};

struct zones_undo {
    uint32_t change;
    struct zone was;
};

/* Holds three segment trees over the calls, and an undo log. */
struct zones_place {
    struct zones *zones;
    uint32_t width;    /* the number of leaves, a power of two */
    uint32_t *least;   /* the least `by`, indexed by each block's `until` */
    uint32_t *widest;  /* the greatest initial `by`, indexed by each block's call; 0 if idle */
    uint8_t *idle;     /* marks the calls of unknown writes that are still unused */
    uint32_t *passed;  /* for each call, a lower bound on `by` (see find_passed) */
    uint32_t *spare;   /* for each change, an unused unknown cas from its value */
    uint32_t *expects; /* by change: the first mismatch that expected its value */
    uint32_t *another; /* by mismatch: the next that expected the same */
    struct zones_undo *undo;
    size_t undo_count, undo_capacity;
    bool incomplete; /* Some placement was not tried. */
};

/* Returns false if the memory budget is exceeded. */
bool zones_place_create(struct zones_place *place, struct zones *zones);
void zones_place_free(struct zones_place *place);
/* Applies the mismatch's next placement that fits the earlier ones. Returns false if none is
 * left. */
bool zones_place_next(struct zones_place *place, struct zones_open *open);
/* Rolls the undo log back to `count` entries. */
void zones_place_undo(struct zones_place *place, size_t count);

#endif
