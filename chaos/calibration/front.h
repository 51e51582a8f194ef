/* A balancer or a master often accepts the same requests as the servers behind it, and other
 * servers accept none. This pure module decides which of them the users talk to. */
#ifndef SEVER_CHAOS_CALIBRATION_FRONT_H
#define SEVER_CHAOS_CALIBRATION_FRONT_H

#include "chaos/experiment/node_set.h"

struct front_map {          /* Each array has an entry for each node. */
    const node_set *groups; /* the nodes of its group, or 0 for a job */
    const node_set *calls;
    size_t node_count;
    node_set members; /* These have the clients so far. */
};

/* Returns the other nodes that may be in front of the members, because those do not call them. */
node_set front_find_candidates(const struct front_map *map);
/* A group is behind another if both accept the requests, and the other calls it without being
 * called by it. Returns the groups that are left then, or 0 if no member is behind any. */
node_set front_choose(const struct front_map *map, node_set accepting);

/* Returns whether this response to a write may come from a standby, which serves after a failover.
 * Without HTTP, the status is 0. A failure then says little, but several writers need no
 * standby. */
bool front_may_be_standby(int http_status, const char *output, size_t writer_count);
/* Returns the members that only work for the `serving` groups. Those call their group, which does
 * not call back as a backup does to watch its primary, and has none of the `standbys`. */
node_set front_find_dependencies(const struct front_map *map, node_set serving, node_set standbys);

#endif
