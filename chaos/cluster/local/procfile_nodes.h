/* Treats the lines of a Procfile as the servers, workers and jobs of a stack.
 *
 * Theory of operation. All lines start at once, as under foreman. The startup then waits until each
 * has opened a port or has finished. A slow server looks like a worker, so that wait is limited,
 * unless the experiment needs the port. Afterwards, the lines without ports get no requests, and
 * chaos/cluster/services.h handles them as it does the services of a Compose file.
 *
 * Without a Procfile, these functions do nothing. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_PROCFILE_NODES_H
#define SEVER_CHAOS_CLUSTER_LOCAL_PROCFILE_NODES_H

#include "chaos/cluster/cluster.h"

/* Returns whether a line of the Procfile has the node's name. */
bool procfile_nodes_include(const struct real_cluster *cluster, size_t node);
/* Returns the command of that line, or NULL. */
const char *procfile_nodes_find_command(const struct real_cluster *cluster, size_t node);
/* Returns whether the node is the line `release`, or one that `jobs` lists. */
bool procfile_nodes_is_job(const struct real_cluster *cluster, size_t node);
/* Call this once the lines have been started. It also prints the warnings about the files. */
[[nodiscard]]
int procfile_nodes_await(struct real_cluster *cluster, uint64_t deadline_ns, struct error *error);
/* Returns whether that wait has given each node enough time to open its first port. */
bool procfile_nodes_are_settled(const struct real_cluster *cluster);
/* Records the workers and jobs in the experiment. Call it whenever the nodes' ports are updated. */
void procfile_nodes_classify(struct real_cluster *cluster);
/* If the node is a line that has finished or has no port, appends its row and returns true. */
bool procfile_nodes_describe(const struct real_cluster *cluster, size_t node, struct text *out);
/* Call this while the startup waits. It warns once if no line has opened a port for a long time. */
void procfile_nodes_warn_without_ports(struct real_cluster *cluster);

#endif
