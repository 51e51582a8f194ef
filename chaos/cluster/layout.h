/* Describes where the nodes of a cluster are. It can be copied out of a guest as bytes. */
#ifndef SEVER_CHAOS_CLUSTER_LAYOUT_H
#define SEVER_CHAOS_CLUSTER_LAYOUT_H

#include <limits.h>
#include <sys/types.h>

#include "chaos/experiment/placeholders.h"

struct real_cluster;

struct cluster_layout {
    char experiment_directory[PATH_MAX];
    struct template_place places[EXPERIMENT_NODES_MAX];
    pid_t init_pids[EXPERIMENT_NODES_MAX];                        /* These are 0 without a lab. */
    char directories[EXPERIMENT_NODES_MAX][2 * RULESET_NAME_MAX]; /* A guest's paths are short. */
    char roots[EXPERIMENT_NODES_MAX][2 * RULESET_NAME_MAX]; /* These are empty without an image. */
};

/* Sever must have started the nodes itself. */
void cluster_get_layout(const struct real_cluster *cluster, struct cluster_layout *layout);
/* Copies a layout from another process, and repairs its pointers. */
void cluster_copy_layout(struct cluster_layout *layout, const void *bytes);

#endif
