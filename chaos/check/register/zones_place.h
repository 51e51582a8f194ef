/* Declares the placements of failed cas operations that zones_mismatch.c tries in an otherwise
 * valid order. This header is internal to chaos/check. */
#ifndef SEVER_CHAOS_CHECK_REGISTER_ZONES_PLACE_H
#define SEVER_CHAOS_CHECK_REGISTER_ZONES_PLACE_H

#include "chaos/check/register/zones.h"

/* How a mismatch may be placed; from ZONES_ELSEWHERE on each way is another block. */
enum zones_way {
    ZONES_AS_IT_IS,  /* it has a place already */
    ZONES_IDLE,      /* while the value of an unknown write is there that nobody needs */
    ZONES_BEFORE,    /* before the expected value came */
    ZONES_AFTER,     /* after a cas took it away */
    ZONES_ELSEWHERE, /* while another block is there */
};
#define ZONES_NO_WAY UINT32_MAX

struct zones_open { /* a mismatch that doesn't have a place in whatever order */
    uint32_t mismatch;
    uint32_t way; /* to be tried next */
    size_t undo;  /* takes it back */
};

struct zones_undo {
    uint32_t change;
    struct zone was;
};

/* Three trees over the calls, each node with what is best below it, and what undoes each step. */
struct zones_place {
    struct zones *zones;
    uint32_t width;   /* leaves: a power of two */
    uint32_t *least;  /* by `until` of a block: the least `by` */
    uint32_t *widest; /* by the call of a block: the greatest `by`, as it was at first; 0: idle */
    uint8_t *idle;    /* the same: is it an unknown write that nobody saw or needs yet? */
    uint32_t
        *passed;     /* by call: a block that is there then, or later, has more than this in `by` */
    uint32_t *spare; /* by change: an unknown cas from its value that nobody needs */
    uint32_t *expects; /* by change: the first mismatch that expected its value */
    uint32_t *another; /* by mismatch: the next that expected the same */
    struct zones_undo *undo;
    size_t undo_count, undo_capacity;
    bool incomplete; /* some way wasn't tried */
};

/* False: there is no memory for it. */
bool zones_place_create(struct zones_place *place, struct zones *zones);
void zones_place_free(struct zones_place *place);
/* Places it in the next way that is possible, so that all that is placed still fits; false: there
 * is none left. */
bool zones_place_next(struct zones_place *place, struct zones_open *open);
/* Takes back what was done since there were `count` steps to undo. */
void zones_place_undo(struct zones_place *place, size_t count);

#endif
