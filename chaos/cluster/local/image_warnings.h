/* Tells the user where nodes in images differ from what their Compose file or Docker promises. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_IMAGE_WARNINGS_H
#define SEVER_CHAOS_CLUSTER_LOCAL_IMAGE_WARNINGS_H

#include "proxy/base/text.h"

struct real_cluster;

/* Appends a line for each way in which a node could not be set up as under Docker. */
void image_warnings_append_setup(const struct real_cluster *cluster, struct text *warnings);
/* Appends a line for each node that has synced data outside its volumes during the workload. Only a
 * node with a disk can be observed. */
void image_warnings_append_stray_data(struct real_cluster *cluster, struct text *warnings);

#endif
