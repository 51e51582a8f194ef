/* Recognizes well-known stores among the running servers on localhost or in a lab.
 *
 * A node is a candidate if one of its processes has a name that a system file lists in `detect`.
 * Only candidates get requests, which change no data. A response in the system's protocol confirms
 * the candidate, and shows its client port. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_RECOGNITION_H
#define SEVER_CHAOS_CLUSTER_LOCAL_RECOGNITION_H

#include "chaos/cluster/cluster.h"
#include "chaos/draft/stores.h"

/* Adds to the result, whose `problems` the caller frees. It asks each candidate again until
 * that responds or the deadline passes, and waits a while for a store that is still being set up.
 * A server that refuses the login gets the one in its settings. It fails only if it is interrupted
 * or a node exits. */
[[nodiscard]]
int recognition_run(struct real_cluster *cluster, uint64_t deadline_ns, struct recognition *result,
                    struct error *error);

/* A recognizer does the same on a thread of its own, and follows a cluster that grows. It asks an
 * unconfirmed candidate less and less often. The cluster must outlive it. */
struct recognizer;
struct recognizer *recognizer_create(const struct real_cluster *cluster);
/* Call this often. It never waits. After each round of requests, it replaces the result. It returns
 * true if that round may have confirmed a node. */
bool recognizer_poll(struct recognizer *recognizer, struct recognition *result);
/* Returns the system of which several nodes are candidates, or NULL. */
const char *recognizer_guess(const struct recognizer *recognizer);
void recognizer_destroy(struct recognizer *recognizer); /* It accepts NULL. */

/* Returns the recognizable system whose server has this file name, or NULL. */
const char *recognition_find_program(const char *name);
/* Returns the recognizable system whose server is one of the node's processes, or NULL. */
const char *recognition_find_candidate(const struct real_cluster *cluster, size_t node);
/* Returns whether the node's only recognizable servers are Redis Sentinels. It sends no request,
 * because a Compose file need not declare their port. */
bool recognition_is_sentinel(const struct real_cluster *cluster, size_t node);

#endif
