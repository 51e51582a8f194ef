/* Finds the link that a route carries, for `severctl cut --route`. */
#ifndef SEVER_CTL_COMMANDS_ROUTE_LINK_H
#define SEVER_CTL_COMMANDS_ROUTE_LINK_H

#include "ctl/lib/session.h"
#include "proxy/fault/ruleset.h"

/* Sets *link to the link from the route's client to its server, and returns an exit code. A
 * partition needs a node at each end, so a route that lacks one gets the node ROUTE-client or
 * ROUTE-server. The route's connections stay open. */
int route_link_find(struct session *session, const char *name, struct ruleset_link *link);

#endif
