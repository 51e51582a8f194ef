/* Implements the membership's `start_when_added`, for servers that can run only as members.
 *
 * A node on standby has no processes, but counts as running. To the nemesis it is like a spare that
 * waits to be added, so steps and replays do not depend on when a change takes effect. Without
 * that key, these functions do nothing. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_STANDBY_H
#define SEVER_CHAOS_CLUSTER_LOCAL_STANDBY_H

#include "chaos/cluster/cluster.h"

enum standby_phase {
    STANDBY_JOINED,  /* It is a founder, or has responded since it was added. */
    STANDBY_OUTSIDE, /* It is a spare or has been removed, so its data is obsolete. */
    STANDBY_JOINING, /* Its directory has been emptied, and it has not responded since. */
};

struct standby {
    enum standby_phase phase;
    bool was_listed;
    unsigned attempts;
};

/* Puts a node on standby instead of starting it, and returns true, if it has to wait. */
bool standby_defers_start(struct real_cluster *cluster, size_t node);
/* Puts a node that has just exited on standby, and returns true, if its membership explains
 * that. */
bool standby_absorbs_exit(struct real_cluster *cluster, size_t node);
/* Starts the nodes that have been added. Call it after each members_advance. */
[[nodiscard]]
int standby_advance(struct real_cluster *cluster, struct error *error);

/* Returns those of the members that have not responded since they were added. */
node_set standby_find_joining(const struct real_cluster *cluster, node_set members);

#endif
