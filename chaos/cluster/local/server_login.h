/* Finds a store's login in the commands with which a launcher on localhost has started its servers.
 * Those are known only once the servers run. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_SERVER_LOGIN_H
#define SEVER_CHAOS_CLUSTER_LOCAL_SERVER_LOGIN_H

#include "chaos/cluster/cluster.h"

/* Adds the command of the node's server, and the files that it names, to the node's settings. */
void server_login_note(const struct real_cluster *cluster, size_t node);
/* Does that for each node of a run's system. Most clients try those settings after a refusal, but a
 * calibrated one cannot report that, and gets its login at once. */
[[nodiscard]]
int server_login_prepare(struct real_cluster *cluster, struct error *error);

#endif
