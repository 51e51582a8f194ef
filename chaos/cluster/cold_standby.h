/* A cold standby opens its ports only while it leads. It looks like a node that starts slowly or
 * hangs, so Sever names each node that it takes for one. Any thread may call these functions. */
#ifndef SEVER_CHAOS_CLUSTER_COLD_STANDBY_H
#define SEVER_CHAOS_CLUSTER_COLD_STANDBY_H

#include "chaos/cluster/cluster.h"

enum cold_standby {
    COLD_STANDBY_NO,
    /* Another node leads and listens. This one has never listened, or was the last leader. */
    COLD_STANDBY_POSSIBLE,
    /* It has led, and its successor was a cold standby too or has reported no other role. */
    COLD_STANDBY_LIKELY,
};

/* Classifies a running node whose ports are closed. */
enum cold_standby cold_standby_classify(struct real_cluster *cluster, size_t node);
void cold_standby_note_role(struct real_cluster *cluster, size_t node, bool leads);
/* Records whether the node counts as ready only because it may be a cold standby. */
void cold_standby_set(struct real_cluster *cluster, size_t node, bool is_standby);
/* Appends a line about any nodes that count as ready only because they may be cold standbys. */
void cold_standby_warn(const struct real_cluster *cluster, struct text *warnings);

#define COLD_STANDBY_TEXT                                                                          \
    "counts as a cold standby, because it does not lead and its ports are closed"

#endif
