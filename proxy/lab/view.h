/* Restricts what a node sees of the machine. A node shares the host's files and kernel, so paths
 * that would change the whole machine are read-only, and paths that would bypass the lab or lead
 * out of it are hidden. */
#ifndef SEVER_LAB_VIEW_H
#define SEVER_LAB_VIEW_H

#include "proxy/base/error.h"

/* Call this in the supervisor's mount namespace, which the nodes copy. It makes everything in /sys
 * read-only, and hides the host's nscd. */
int view_limit(struct error *error);
/* In a node's own, with its own /proc: what of it is the whole kernel's is read-only, /proc/sys but
 * for the settings of the node's namespaces among it. */
int view_limit_proc(struct error *error);
/* There too: /sys/class/net has the node's devices. Where the kernel allows no new sysfs, as in a
 * container that covers parts of its own, it keeps the host's. */
int view_show_devices(struct error *error);

/* The calling process gives up all capabilities: a program in its node could get hold of it. 0 or
 * -errno. */
int view_disarm(void);

#endif
