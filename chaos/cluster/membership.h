/* These functions implement the operations on membership of chaos/nemesis/cluster.h. */
#ifndef SEVER_CHAOS_CLUSTER_MEMBERSHIP_H
#define SEVER_CHAOS_CLUSTER_MEMBERSHIP_H

#include "chaos/cluster/cluster.h"

/* The observer's threads note each status that they receive. */
void cluster_note_membership(const struct real_cluster *cluster, size_t node,
                             const struct text *info);
bool cluster_get_membership(const struct real_cluster *cluster, size_t node,
                            struct cluster_membership *membership);

[[nodiscard]]
int cluster_send_request(struct real_cluster *cluster, size_t slot, enum experiment_action action,
                         size_t node, size_t subject, struct error *error);
[[nodiscard]]
int cluster_poll_request(struct real_cluster *cluster, size_t slot, struct text *reply);
void cluster_free_requests(struct real_cluster *cluster);

#endif
