/* Follows and changes the membership of any system, through the experiment's commands. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_MEMBERS_H
#define SEVER_CHAOS_CLUSTER_LOCAL_MEMBERS_H

#include "chaos/cluster/cluster.h"

/* What the commands have shown so far. */
struct members_view {
    node_set listed;    /* The latest list has these nodes. */
    node_set uncertain; /* A command may have added or removed these nodes since then. */
    uint64_t version;   /* It counts the lists. */
    bool is_outdated;   /* The latest attempt to get a list has failed. */
};

/* Sets cluster->members if the experiment has the command `members`. Fails if a program is
 * missing. */
[[nodiscard]]
int members_prepare(struct real_cluster *cluster, struct error *error);
void members_free(struct real_cluster *cluster);
/* Collects the commands that have ended, and starts `members` when it is due. It does not wait. */
[[nodiscard]]
int members_advance(struct real_cluster *cluster, struct error *error);
const struct members_view *members_get_view(const struct real_cluster *cluster);

/* These implement send_request and poll_request of chaos/nemesis/cluster.h. */
[[nodiscard]]
int members_send_request(struct real_cluster *cluster, size_t slot, enum experiment_action action,
                         size_t node, size_t subject, struct error *error);
[[nodiscard]]
int members_poll_request(struct real_cluster *cluster, size_t slot, struct text *reply);

#endif
