/* Restricts what one node sees of the machine. proxy/base/inherit.h has the rules for a lab. */
#ifndef SEVER_LAB_VIEW_H
#define SEVER_LAB_VIEW_H

#include "proxy/base/error.h"

/* Call this in a node's mount namespace. It makes /sys/class/net list the node's devices. The
 * host's remain listed if the kernel refuses a new sysfs, as in a container that hides parts of
 * it. */
[[nodiscard]]
int view_show_devices(struct error *error);

/* Drops all capabilities of the calling process, because a program in its node could take control
 * of it. Returns 0 or -errno. */
[[nodiscard]]
int view_drop_capabilities(void);

#endif
