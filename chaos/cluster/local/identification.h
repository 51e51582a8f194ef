/* Recognizes the stores on localhost that only a system file describes. It is for the survey's
 * cluster, because it sends requests to ports that may be meant for peers.
 *
 * 1. A node that runs one of a system's `processes` is a candidate.
 * 2. The system's command `identify` tries its ports, beginning near the usual one, for as long as
 *    the cluster is starting. Nodes whose identities share a word form one store.
 * 3. Nothing is asked or awaited if the cluster has a store with a built-in handshake, unless that
 *    is a candidate's coordinator, or the user has chosen a store.
 *
 * The stores of a stack are known from its files, which need not show that they form one cluster.
 * There the identities only join stores of one system. Its client port is known, so a run may ask
 * for them too. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_IDENTIFICATION_H
#define SEVER_CHAOS_CLUSTER_LOCAL_IDENTIFICATION_H

#include "chaos/cluster/cluster.h"
#include "chaos/draft/stores.h"

/* Adds to the result. The cluster may get further nodes meanwhile. */
[[nodiscard]]
int identification_run(struct real_cluster *cluster, bool has_chosen, uint64_t deadline_ns,
                       struct recognition *result, struct error *error);
/* A system with a driver, such as Patroni, replaces that of a store whose nodes run its agent. */
void identification_find_agents(const struct real_cluster *cluster, struct recognition *result);

/* Joins those stores of the system whose identities in a running stack show that they are one. */
[[nodiscard]]
int identification_join(struct real_cluster *cluster, const char *system, uint64_t deadline_ns,
                        struct recognition *result, struct error *error);
/* Waits in the same way until the nodes with clients are one store. A queue that is created before
 * that has too few replicas. If they stay apart, it only adds a warning. */
[[nodiscard]]
int identification_await_store(struct real_cluster *cluster, uint64_t deadline_ns,
                               struct text *warnings, struct error *error);

#endif
