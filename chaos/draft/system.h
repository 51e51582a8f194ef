/* Writes what the experiment takes from the system file of a recognized store. */
#ifndef SEVER_CHAOS_DRAFT_SYSTEM_H
#define SEVER_CHAOS_DRAFT_SYSTEM_H

#include "chaos/draft/requests.h"

/* Sets the cluster's `system`, and its `once` and the `vars` if the store needs them. */
void draft_use_system(struct request_choice *choice, const struct recognized_store *store);
/* Applies --set to those variables, and describes them in the facts. */
[[nodiscard]]
int draft_assign_variables(struct request_choice *choice, struct error *error);
/* If commands write to a Redis in cluster mode, this adds its logins and its check `formed`. */
void draft_describe_cluster_mode(struct request_choice *choice);

#endif
