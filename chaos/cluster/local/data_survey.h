/* Finds out where the servers of a cluster on localhost keep their data. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_DATA_SURVEY_H
#define SEVER_CHAOS_CLUSTER_LOCAL_DATA_SURVEY_H

#include "chaos/draft/facts.h"

struct real_cluster;

/* Call this on a running cluster on localhost, inside its private view. It sets `outside`, the
 * `data` of each node, and either `data` and `own_data`, or `no_power`. Directories that the
 * experiment names already are kept. */
void data_survey(const struct real_cluster *cluster, bool needs_fuse, struct cluster_facts *facts);

#endif
