/* Creates the supervisor's own namespaces. */
#ifndef SEVER_LAB_NAMESPACES_H
#define SEVER_LAB_NAMESPACES_H

#include <stdbool.h>

#include "proxy/base/error.h"

/* Moves the single-threaded caller into new network and mount namespaces. If it lacks the
 * privileges, it first enters a user namespace in which it keeps its IDs, or with `maps_root` is
 * root and has its subordinate IDs. Later mounts are not visible outside. Returns 0, or -errno such
 * as -EPERM or -ENOSPC with advice in the message. */
[[nodiscard]]
int namespaces_enter(bool maps_root, bool *user_namespace, struct error *error);

#endif
