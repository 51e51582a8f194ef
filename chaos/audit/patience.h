/* Decides how long the missing writes of `unique-keys` get to appear.
 *
 * 1. An overwritten key with its old value is *stale*, as it is in a cache until its entry
 *    expires. With the audit's `caches`, such keys get a longer time, but only if nothing else is
 *    missing. A loss is otherwise certain sooner, and they stay out of it.
 * 2. With background work, or for stale keys, the check after a fault waits for the whole time, so
 *    that the timeline can go on. The final audit does not repeat that wait. */
#ifndef SEVER_CHAOS_AUDIT_PATIENCE_H
#define SEVER_CHAOS_AUDIT_PATIENCE_H

#include "chaos/audit/keys.h"

/* Returns the time for the writes that the search lacks now. */
uint64_t patience_find_ns(const struct keys_search *search);
/* Returns whether a spot check should wait that long. */
bool patience_is_needed(const struct keys_search *search);
/* Call this at the end of a spot check that began at this time. */
void patience_note_wait(const struct keys_search *search, uint64_t began_ns);
/* Returns what a spot check has left of `wait_ns`, and no less than `least_ns` of it. */
uint64_t patience_find_rest_ns(const struct keys_search *search, uint64_t wait_ns,
                               uint64_t least_ns);
/* Removes the stale keys from the search if they deserve more than `waited_ns`. */
void patience_excuse_stale_keys(struct keys_search *search, uint64_t waited_ns);
/* Notes and explains that the loss consists only of stale keys, if it does. */
void patience_describe_stale_keys(const struct keys_search *search, struct text *out);
/* Postpones the audit's deadline while new keys may be waiting behind older background work. */
void patience_allow_backlog(const struct keys_search *search);
/* Returns the further time that a new key may need to become readable. */
uint64_t patience_find_delay_ns(const struct audit *audit);
/* Returns whether a write that is not visible yet must not count as this anomaly. A claim in the
 * experiment's expectations takes precedence. */
bool patience_excuses(const struct experiment *experiment, enum check_anomaly_kind kind);

#endif
