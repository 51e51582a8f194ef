/* Restricts what a node sees of the machine. A node shares the host's files and kernel, so paths
 * that would change the whole machine are read-only, and paths that would bypass the lab or lead
 * out of it are hidden. */
#ifndef SEVER_LAB_VIEW_H
#define SEVER_LAB_VIEW_H

#include "proxy/base/error.h"

/* Call this in the supervisor's mount namespace, which the nodes copy. It makes everything in /sys
 * read-only, and hides the host's nscd. */
int view_limit(struct error *error);
/* Call this in a node's mount namespace. It makes /sys/class/net list the node's devices. The
 * host's remain listed if the kernel refuses a new sysfs, as in a container that hides parts of
 * it. */
int view_show_devices(struct error *error);

/* Drops all capabilities of the calling process, because a program in its node could take control
 * of it. Returns 0 or -errno. */
int view_drop_capabilities(void);

#endif
