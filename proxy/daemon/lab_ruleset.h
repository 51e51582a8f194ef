/* Updates the ruleset when one node joins or leaves the lab. These functions are pure.
 *
 * Theory of operation. A lab node is a node of the ruleset that has the lab's addresses. A node
 * that was in the ruleset before is taken over. It keeps its own addresses, and loses only the
 * lab's when the lab ends. A node that the lab added is removed with the lab, together with the
 * faults on its links, its part in partitions and its clock. It stays, however, if a route names
 * it. */
#ifndef SEVER_DAEMON_LAB_RULESET_H
#define SEVER_DAEMON_LAB_RULESET_H

#include <stdbool.h>

#include "proxy/base/error.h"
#include "proxy/fault/ruleset.h"
#include "proxy/lab/lab.h"

/* Adds the node to the ruleset with its kind and addresses, and sets *found if it already existed.
 * Returns -EINVAL if an existing node has no room for the addresses. The caller must then discard
 * *next. */
[[nodiscard]]
int lab_ruleset_join(struct ruleset *next, const struct lab_node *made, enum ruleset_node_kind kind,
                     bool *found, struct error *error);
/* `found` is the value from lab_ruleset_join. The ruleset need not have the node. */
void lab_ruleset_leave(struct ruleset *next, const struct lab_node *gone, bool found);
/* Checks that the ruleset has this node and its addresses. Returns 0, or -EINVAL with the location
 * "nodes". */
[[nodiscard]]
int lab_ruleset_check(const struct ruleset *ruleset, const struct lab_node *wanted,
                      struct error *error);

#endif
