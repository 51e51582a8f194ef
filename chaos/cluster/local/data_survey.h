/* Finds out where the servers of a cluster on localhost keep their data. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_DATA_SURVEY_H
#define SEVER_CHAOS_CLUSTER_LOCAL_DATA_SURVEY_H

#include <jansson.h>

struct real_cluster;

/* Call this on a running cluster on localhost, inside its private view. It sets these members:
 *
 * - "data" is the value of the cluster's key `data` with which `power-off: all` reaches the files
 *   of every node. Directories that the experiment names already are kept.
 * - "no_power" takes its place if that is impossible, and gives the reason.
 * - "outside" lists the directories outside the private view that have data. It may be empty. */
void data_survey(const struct real_cluster *cluster, json_t *survey);
/* Call this on a wrapped cluster, which has no view. It returns a directory with data that the view
 * of a later run would not protect, or NULL. The caller frees it. */
char *data_survey_find_unprotected(const struct real_cluster *cluster, const char *project);

#endif
