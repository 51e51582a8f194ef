/* Decides whether a waiting row is played. Only scheduler.c uses this.
 *
 * 1. A row that has failed on a saturated machine is played again in any case.
 * 2. A row is left out if two rows that are like it have had the same finding. It is blocked while
 *    the audits of suspects may yet lead to that.
 * 3. It is blocked until its prerequisites are met, and left out if one cannot be met any more.
 * 4. Failovers work once the others have served under a new leader. Where no leader is known, they
 *    must have served in two rows, and every row that tests this must have ended. In either case,
 *    no row so far may have missed its failover.
 * 5. A row is charged once: a gate when it would open, and any other when it is first described. It
 *    is left out if it exceeds its budget, together with the rows of lower ranks. */
#ifndef SEVER_CHAOS_TRY_POOL_ADMISSION_H
#define SEVER_CHAOS_TRY_POOL_ADMISSION_H

#include "chaos/try/pool/scheduler.h"

struct admission admission_decide(const struct scheduler *scheduler, size_t row, bool is_new);
/* Returns whether the other row has to be played before this blocked one can be admitted. */
bool admission_awaits(const struct scheduler *scheduler, size_t row, size_t other);

#endif
