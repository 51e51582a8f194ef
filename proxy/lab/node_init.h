/* The node init is PID 1 of a node's namespaces. It only waits and reaps processes. */
#ifndef SEVER_PROXY_LAB_NODE_INIT_H
#define SEVER_PROXY_LAB_NODE_INIT_H

#include <stdint.h>
#include <sys/types.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/lab/directories.h"

struct node_init {
    pid_t pid;
    int pidfd;
    int socket; /* The init process exits when this socket is closed. */
};

/* Starts a child in new PID, network, mount, UTS and IPC namespaces, with the host name `name`, the
 * given private directories and its own /proc. The old /proc stays if the kernel refuses a new one,
 * as in a container that hides parts of it. `network` is a network namespace to join, or -1 for a
 * new one. If `name_server` is set, the node sends its lookups there. The caller must have one
 * thread and ignore SIGCHLD, and the child dies with it. */
[[nodiscard]]
int node_init_start(const char *name, const struct directories *directories,
                    const struct address *name_server, int network, struct node_init *node_init,
                    struct error *error);
/* Sends SIGKILL to the init process, which kills every process in the node. */
void node_init_kill(const struct node_init *node_init);
/* Waits until all the node's processes are gone or the monotonic deadline has passed, and closes
 * the descriptors. The deadline is needed because a process that entered from outside remains a
 * zombie until its parent reaps it, and that parent may be waiting for the caller. */
void node_init_reap(struct node_init *node_init, uint64_t deadline_ns);

#endif
