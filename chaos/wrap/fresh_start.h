/* Finds out which probes of a recorded test need the key `after_write`.
 *
 * A server that lacks the session's data may answer just like one that is broken from its start.
 * The test's cluster is therefore started once, offline and in a private view, while its code is
 * still that of the session. A probe that needs no excuse there loses the key. If that start fails
 * or takes too long, all probes keep it. */
#ifndef SEVER_CHAOS_WRAP_FRESH_START_H
#define SEVER_CHAOS_WRAP_FRESH_START_H

#include <stdbool.h>

struct wrap;

bool wrap_fresh_start_is_needed(const struct wrap *wrap);
/* Call this when the cluster is gone. It writes the test, even after a signal. */
void wrap_fresh_start_finish_test(struct wrap *wrap);

#endif
