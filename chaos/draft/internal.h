/* Declares what the files of the recorded test share. */
#ifndef SEVER_CHAOS_DRAFT_INTERNAL_H
#define SEVER_CHAOS_DRAFT_INTERNAL_H

#include "chaos/draft/recorded.h"

/* `keys` is the YAML of the request. */
struct recorded_probe *recorded_add_probe(const struct recorded_session *session, const char *name,
                                          const char *keys, node_set nodes,
                                          struct recorded_test *test);
void recorded_append_probes(const struct recorded_test *test, struct text *out);
/* Returns what the session has demonstrated, and makes a fault longer if a test of that needs it.
 * The replay's steps must still have the times of the session. */
struct demonstrated recorded_find_demonstrated(const struct recorded_session *session,
                                               struct recorded_test *test,
                                               struct experiment *replay, struct text *comments);

#endif
