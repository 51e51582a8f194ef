/* Builds the guest's file system. Only the guest's init may call these functions. */
#ifndef SEVER_CHAOS_VIRTUAL_MOUNTS_H
#define SEVER_CHAOS_VIRTUAL_MOUNTS_H

#include "proxy/base/error.h"

/* Returns a descriptor of the directory that has the kernel's descriptors (layout.h), or -1. This
 * is the only writable view of the host, and no path leads to it. */
int mounts_open_host(void);
/* Replaces the root with an overlay, and mounts everything below it. The list of the
 * paths that must not appear there ends with NULL. */
[[nodiscard]]
int mounts_build_root(char *const *hidden, struct error *error);

#endif
