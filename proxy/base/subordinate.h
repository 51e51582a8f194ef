/* Gives an ordinary user a namespace with further users, through subordinate IDs (subuid(5)). */
#ifndef SEVER_BASE_SUBORDINATE_H
#define SEVER_BASE_SUBORDINATE_H

#include <stdbool.h>

#include "proxy/base/platform.h"

#define SUBORDINATE_ADVICE                                                                         \
    "install newuidmap (the package uidmap), and give this user 65536 unused IDs in /etc/subuid "  \
    "and /etc/subgid, as with 'sudo usermod --add-subuids 1000000-1065535 --add-subgids "          \
    "1000000-1065535 $USER'" IF_VIRTUAL_TIME("; or use 'sever run --virtual'")

/* A user or group that has no ID in the caller's user namespace appears with this one. */
enum { SUBORDINATE_UNMAPPED_ID = 65534 };

/* Returns whether /etc/subuid and /etc/subgid both list this user. */
bool subordinate_has_ranges(void);
/* Moves the single-threaded caller into a new user namespace, in which it is root and its
 * subordinate IDs are the users and groups from 1 on. A map that this cannot set up stays empty.
 * Returns 0, or -errno if there is no new namespace. */
[[nodiscard]]
int subordinate_enter_namespace(void);
/* Fills the empty maps of a new user namespace with the IDs that the caller had outside it. They
 * become root's or stay the same. This needs no privileges. Returns 0 or -errno. */
[[nodiscard]]
int subordinate_map_own_ids(unsigned uid, unsigned gid, bool is_root);
/* Returns whether the caller's user namespace has more than one user and more than one group. */
bool subordinate_has_other_ids(void);
/* Returns false in the machine's own user namespace, which has all IDs. */
bool subordinate_is_in_namespace(void);

#endif
