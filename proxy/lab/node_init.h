/* A holder: pid 1 of a node's namespaces. It waits, and what ends in the node is reaped. */
#ifndef SEVER_PROXY_LAB_NODE_INIT_H
#define SEVER_PROXY_LAB_NODE_INIT_H

#include <stdint.h>
#include <sys/types.h>

#include "proxy/base/error.h"
#include "proxy/lab/directories.h"

struct node_init {
    pid_t pid;
    int pidfd;
    int socket; /* that it holds the other end of: it dies when this closes */
};

/* A child of the calling process, which has one thread and ignores SIGCHLD, in pid, network, mount,
 * uts and ipc namespaces of its own, with host name `name` and a /proc that shows the node's
 * processes; where the kernel refuses a new /proc (a container that hides parts of its own) the old
 * one stays. folders: those of its own. network:
 * of a network namespace to be in, -1: one of its own. It dies with the calling process. */
int node_init_start(const char *name, const struct directories *directories, int network,
                    struct node_init *node_init, struct error *error);
/* SIGKILL: every process of the node dies with it. */
void node_init_kill(const struct node_init *node_init);
/* Waits until it and all of its node's processes are gone, but not longer than until the monotonic
 * deadline: a process that was started from outside stays, dead, until its parent has waited for
 * it, and that parent may be waiting for this. Then it is only forgotten. */
void node_init_reap(struct node_init *node_init, uint64_t deadline_ns);

#endif
