/* Lets a blocking request of the startup end as soon as a node has exited for good. */
#ifndef SEVER_CHAOS_CLUSTER_EXIT_WATCH_H
#define SEVER_CHAOS_CLUSTER_EXIT_WATCH_H

#include "chaos/cluster/cluster.h"

struct exit_watch {
    int fd; /* It becomes readable at such an exit or an interruption. It may be -1. */
    int reapers[EXPERIMENT_NODES_MAX];
    size_t count;
};

void exit_watch_open(const struct real_cluster *cluster, struct exit_watch *watch);
void exit_watch_close(struct exit_watch *watch);

#endif
