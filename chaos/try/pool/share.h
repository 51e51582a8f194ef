/* Chooses the rows for a new cluster. Only scheduler.c uses this. */
#ifndef SEVER_CHAOS_TRY_POOL_SHARE_H
#define SEVER_CHAOS_TRY_POOL_SHARE_H

#include "chaos/try/pool/scheduler.h"

struct share {
    size_t rows[SCHEDULER_ROWS_MAX]; /* The indexes ascend. */
    size_t count;
};

/* The pool has room for this many more clusters. The share is empty if none is worth starting. */
void share_choose(const struct scheduler *scheduler, unsigned room, struct share *share);
/* Chooses the next rows for a cluster that runs alone. */
void share_choose_doubted(const struct scheduler *scheduler, struct share *share);

#endif
