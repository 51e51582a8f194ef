/* Records who set each part of the ruleset, and when. */
#ifndef SEVER_DAEMON_PROVENANCE_H
#define SEVER_DAEMON_PROVENANCE_H

#include "proxy/fault/ruleset.h"

/* Overwrites set_by and set_at_ns of every partition and fault in `next`. Unchanged ones get their
 * values from `current`, and the others get `by` (truncated to fit) and now_ns. Expiry times are
 * carried over or computed in the same way, unless `next` already has them. */
void provenance_fill(struct ruleset *next, const struct ruleset *current, const char *by,
                     int64_t now_ns);

#endif
