/* Sends the probes that `sever wrap` writes, which have the key `recorded` or `connect`. They run
 * on Sever's own threads. */
#ifndef SEVER_CHAOS_CLUSTER_RECORDED_PROBE_H
#define SEVER_CHAOS_CLUSTER_RECORDED_PROBE_H

#include "chaos/cluster/cluster.h"

/* Waits before the faults until a node answers each recorded request. If the fresh cluster rejects
 * one, this drops it with a warning. Its probe then only connects, so that faults on the clients'
 * links still have an effect. `experiment` is the cluster's own. */
int recorded_probes_await(struct real_cluster *cluster, struct experiment *experiment,
                          struct text *warnings, struct error *error);

/* The context of its endpoint is the cluster. */
extern const struct driver recorded_probe_driver;

#endif
