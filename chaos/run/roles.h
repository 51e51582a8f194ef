/* Gives roles to the nodes of a running wrap (chaos/cluster/store_roles.h). */
#ifndef SEVER_CHAOS_RUN_ROLES_H
#define SEVER_CHAOS_RUN_ROLES_H

#include "chaos/cluster/store_roles.h"
#include "chaos/run/context.h"

/* Replaces the source of the roles, and the cluster's leader line, which may be NULL. `user` is the
 * name for the login, or NULL. Call it only while the wrap accepts steps. */
[[nodiscard]]
int run_use_store_roles(struct run_context *context, const struct store_roles *roles,
                        const char *leader_line, const char *user, struct error *error);
/* Call this before the audit, which must not demand a leader that the start did not wait for. */
void run_forget_store_roles(struct run_context *context);
/* Returns the name of a node that has last reported to lead, or NULL. */
const char *run_find_leader(const struct run_context *context);

#endif
