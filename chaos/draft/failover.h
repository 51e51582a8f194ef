/* Decides how long a failover of a recognized store may be worth waiting for. The first rule that
 * applies decides:
 *
 * 1. A store gets the whole wait, unless its system file has `failover: false` and it has no
 *    sentinels.
 * 2. If the cluster runs nothing but the store's servers and shells, no failover is possible.
 * 3. Another program is unlikely to promote a replica if the system file names the usual ones, as
 *    that of Redis does. The same holds if a stack has no other service.
 * 4. Otherwise that program may be an agent such as repmgrd, and gets the whole wait. */
#ifndef SEVER_CHAOS_DRAFT_FAILOVER_H
#define SEVER_CHAOS_DRAFT_FAILOVER_H

#include "chaos/draft/facts.h"
#include "chaos/draft/stores.h"

/* `programs` lists the names of all processes but shells, or is NULL if those are unknown. */
enum failover_chance failover_estimate(const struct recognized_store *store, size_t node_count,
                                       const json_t *programs);

#endif
