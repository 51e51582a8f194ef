/* Chooses the rows for a new cluster. Only scheduler.c uses this.
 *
 * 1. All clusters should end together, so the remaining work and the size of the pool give a time
 *    by which each should be done.
 * 2. The waiting rows are on offer. So is the end of a cluster's list, from the first row on that
 *    would keep a blocked row waiting, or that would end too late although a place is to spare.
 * 3. The new cluster takes a row that a blocked one awaits, or else the longest row, with its
 *    group. It adds the longest rows of the same kind that fit into the time.
 * 4. It takes more if the free places would not suffice otherwise. A row that finds none has to
 *    wait for a final audit, which can take longer than all rows of a cluster.
 * 5. A pool with one place keeps the order of the table, so that each row is printed at once. */
#ifndef SEVER_CHAOS_TRY_POOL_SHARE_H
#define SEVER_CHAOS_TRY_POOL_SHARE_H

#include "chaos/try/pool/scheduler.h"

struct share {
    size_t rows[SCHEDULER_ROWS_MAX]; /* The indexes ascend. */
    size_t count;
    size_t cut; /* If they come from a cluster's list, that loses all rows from this index on. */
};

struct share_limits {
    unsigned players; /* This many clusters may play at once. */
    unsigned room;    /* This many more may begin to. */
    unsigned places;  /* This many more may start before one has to end. */
};

/* The share is empty if no cluster is worth starting. */
void share_choose(const struct scheduler *scheduler, struct share_limits limits,
                  struct share *share);
/* Chooses only the first waiting row, with its group. */
void share_choose_first(const struct scheduler *scheduler, struct share *share);
/* Chooses the next rows for a cluster that runs alone. */
void share_choose_doubted(const struct scheduler *scheduler, struct share *share);

#endif
