/* Gives the daemons of a cluster on localhost their places (chaos/localhost/supervision.h). */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_DAEMON_SURVEY_H
#define SEVER_CHAOS_CLUSTER_LOCAL_DAEMON_SURVEY_H

#include "chaos/cluster/cluster.h"

/* Returns whether a client keeps the launcher from its final `wait`. Such a command probably sets
 * the cluster up, and is no worker. */
bool daemon_survey_sees_setup(const struct real_cluster *cluster);
/* Call this once a cluster that may grow has started. It adds the daemons to the experiment's
 * nodes, and makes new nodes of the workers. Each daemon that is left over gets a notice. */
[[nodiscard]]
int daemon_survey(struct real_cluster *cluster, struct error *error);

#endif
