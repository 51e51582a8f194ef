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

/* Has the node, of that kind, with its addresses. *found: it was there before. -EINVAL when it was,
 * and has no room for them; *next is to be thrown away then. */
int lab_ruleset_join(struct ruleset *next, const struct lab_node *made, enum ruleset_node_kind kind,
                     bool *found, struct error *error);
/* `found` is the value from lab_ruleset_join. The ruleset need not have the node. */
void lab_ruleset_leave(struct ruleset *next, const struct lab_node *gone, bool found);
/* Has the ruleset this node, with its addresses? -EINVAL, place "nodes". */
int lab_ruleset_check(const struct ruleset *ruleset, const struct lab_node *wanted,
                      struct error *error);

#endif
