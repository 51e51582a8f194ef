/* Changes where the requests of an experiment go, once a rehearsal has shown a better place. The
 * sets and arrays have the indexes of the experiment. A repeated call changes nothing. */
#ifndef SEVER_CHAOS_DRAFT_ROUTES_H
#define SEVER_CHAOS_DRAFT_ROUTES_H

#include "chaos/calibration/model/target.h"
#include "chaos/draft/facts.h"

/* Moves all clients to `front`. The nodes in `behind` have accepted the requests too. */
void routes_move_clients(struct cluster_facts *facts, node_set front, node_set behind);
/* Gives --check these values for {port} on the `moved` nodes. With "", a node gets no check. */
void routes_move_check(struct cluster_facts *facts, node_set moved,
                       const char (*ports)[TARGET_PORT_MAX]);

#endif
