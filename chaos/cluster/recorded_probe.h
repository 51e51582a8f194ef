/* Sends the probes that `sever wrap` writes, which have the key `recorded` or `connect`. They run
 * on Sever's own threads. */
#ifndef SEVER_CHAOS_CLUSTER_RECORDED_PROBE_H
#define SEVER_CHAOS_CLUSTER_RECORDED_PROBE_H

#include "chaos/cluster/cluster.h"

/* A result is an HTTP status, or a negative errno. */
bool recorded_probe_accepts(int recorded_status, int result);
/* Returns which of two nodes' unsuccessful results says more about the cluster. A failure outweighs
 * a 4xx, which may come from a follower, and a 4xx outweighs a redirect. `one` may be 0. */
int recorded_probe_choose_result(int one, int other);
bool recorded_probe_may_lack_data(int result);

/* Waits before the faults until a node answers each recorded request. If one is a stream, or the
 * fresh cluster lacks its data, this drops it with a warning. Its probe then accepts a 4xx or only
 * connects, so that faults on the clients' links still have an effect. `experiment` is the
 * cluster's own. It loses `follows_write` wherever that has made no difference, even if the wait is
 * interrupted. */
[[nodiscard]]
int recorded_probes_await(struct real_cluster *cluster, struct experiment *experiment,
                          struct text *warnings, struct error *error);

/* The context of its endpoint is the cluster. */
extern const struct driver recorded_probe_driver;

#endif
