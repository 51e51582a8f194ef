/* The exit of a node's command normally kills its other processes. That would hide a worker that
 * keeps serving from the expectation "minority shuts down", so such workers are watched. Nodes in
 * images are exempt, because a container ends with its entry point.
 *
 * The node counts as running while a worker holds its port. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_ORPHANS_H
#define SEVER_CHAOS_CLUSTER_LOCAL_ORPHANS_H

#include "proxy/base/text.h"

struct real_cluster;

/* Call this once the cluster is ready, so that a server that daemonizes is still refused. */
void orphans_begin_watching(struct real_cluster *cluster);
/* Call this after each start of a node. */
void orphans_watch_node(struct real_cluster *cluster, size_t index);
/* Appends a line for each node whose orphaned worker was killed. */
void orphans_append_warnings(const struct real_cluster *cluster, struct text *warnings);

#endif
