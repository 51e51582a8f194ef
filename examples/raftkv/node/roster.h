/* The roster lists the names of all present and former members, so that a repeated removal can be
 * told from a mistyped name. */
#ifndef RAFTKV_NODE_ROSTER_H
#define RAFTKV_NODE_ROSTER_H

#include "examples/raftkv/node/node.h"

/* Adds the members of the encoded membership that holds at the node's applied index. */
void roster_add(struct node *node, const struct raft_payload *membership);
/* Returns whether the name belongs to a founder, or to a member of any applied membership. */
bool roster_has(const struct node *node, const char *name);

#endif
