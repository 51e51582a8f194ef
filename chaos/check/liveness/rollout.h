/* A rollout is a series of restarts of different nodes, or of handovers. Each step gives its own
 * node a new deadline, but neither the other nodes nor the cluster as a whole. Otherwise steps that
 * follow each other closely could hide an outage of any length.
 *
 * A node may depend on its peers. If its outage is too long only because it includes the time in
 * which they were down or starting, the result is unknown. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_ROLLOUT_H
#define SEVER_CHAOS_CHECK_LIVENESS_ROLLOUT_H

#include "chaos/check/liveness/service.h"

/* Checks one service in all rollouts that begin after `served_ns`, and changes the checker's result
 * only for the worse. It ignores the service's `nodes`, `least` and `most`. */
void rollout_check(struct checker *checker, const struct service *service, uint64_t served_ns);

#endif
