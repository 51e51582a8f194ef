/* Finds out which probes of a recorded test need the key `after_write`.
 *
 * A server that lacks the session's data may answer just like one that is broken from its start.
 * The test's cluster is therefore started once, offline and in a private view, while its code is
 * still that of the session. A probe that needs no excuse there loses the key. If that start fails
 * or takes too long, the test stays as it is. */
#ifndef SEVER_CHAOS_CLI_WRAP_FRESH_START_H
#define SEVER_CHAOS_CLI_WRAP_FRESH_START_H

struct wrap;

/* Call this when the cluster is gone, and the test is in `file`, which this may write again. */
void wrap_fresh_start_refine_test(struct wrap *wrap, const char *file);

#endif
