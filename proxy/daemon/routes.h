/* Manages the routes' listening sockets and the tables that workers read, on the control thread.
 *
 * A change is first prepared, which binds the sockets and is the only step that can fail. If it is
 * published, the previous routes are destroyed. If it is abandoned, the prepared routes are
 * destroyed and nothing changes. Sockets that both have stay open. A route runs on one worker,
 * which its slot selects, or on all workers if it is spread. */
#ifndef SEVER_DAEMON_ROUTES_H
#define SEVER_DAEMON_ROUTES_H

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/daemon/worker.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/ruleset.h"

struct routes; /* the listeners of one ruleset, and their publication */

/* Prepares the routes of `ruleset`. Sockets that are still needed are shared with `current`, which
 * may be NULL and is not changed. `plan` and `matches` are borrowed. Returns 0, -EADDRINUSE,
 * -EADDRNOTAVAIL, -EACCES, -EINVAL or -ENOENT, with a location such as "routes[i].listen". */
[[nodiscard]]
int routes_prepare(const struct ruleset *ruleset, const struct fault_plan *plan,
                   const struct match_set *matches, unsigned workers, const struct routes *current,
                   struct routes **routes, struct error *error);
/* Returns the publication, which has no lab ports or captures. */
const struct publication *routes_publication(const struct routes *routes);
/* Frees the routes, and closes the sockets that are not shared. Accepts NULL. */
void routes_destroy(struct routes *routes);

/* Returns the bound address of the route in this slot of the plan, or NULL. */
const struct address *routes_listening(const struct routes *routes, uint16_t slot);

#endif
