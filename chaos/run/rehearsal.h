/* Makes sure that the healthy cluster serves the load, before any fault could get the blame. */
#ifndef SEVER_CHAOS_RUN_REHEARSAL_H
#define SEVER_CHAOS_RUN_REHEARSAL_H

#include "chaos/audit/audit.h"
#include "proxy/base/error.h"

struct run;

/* Call this before the load starts. It sets the pace with which that begins. */
void rehearsal_prepare(struct run *run);
/* Call this once the load runs. It halts the timeline meanwhile, and ends it after a loss. */
[[nodiscard]]
int rehearsal_perform(struct run *run, struct error *error);
/* Warns if the writes have become slower since. Call this if the load has ended in trouble. */
void rehearsal_review_writes(struct run *run);

/* Fails if a read without {key} returns only one page of its list. A large page may fill up only
 * after the rehearsal, so call this again before any missing write is reported. */
[[nodiscard]]
int rehearsal_check_page(struct run *run, enum audit_moment moment, struct error *error);

#endif
