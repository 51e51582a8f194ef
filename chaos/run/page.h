/* Shows a real run in severd's web UI, and tells severd the state of the nodes' processes.
 *
 * `sever run --page` only shows an experiment, so severd refuses all changes on the page's port. */
#ifndef SEVER_CHAOS_RUN_PAGE_H
#define SEVER_CHAOS_RUN_PAGE_H

#include <stdatomic.h>

#include "chaos/cluster/cluster.h"

struct run_page {
    atomic_bool leads[EXPERIMENT_NODES_MAX]; /* The observer's threads set these. */
    struct run_page_node {
        enum cluster_node_state state;
        pid_t pid;
        bool leads;
    } reported[EXPERIMENT_NODES_MAX];
};

/* Prints the URL to standard error, which keeps its token out of the reports. In the foreground of
 * a terminal, it then waits for Enter or for `abort_fd`, so that the user can open the page. */
void run_page_announce(const struct real_cluster *cluster, unsigned port, int abort_fd);
/* Reports the processes that have changed. Sever must have started the nodes itself. */
void run_page_update(struct run_page *page, struct real_cluster *cluster);

#endif
