/* Answers DNS queries at Docker's address 127.0.0.11 in each node that has an image. Programs such
 * as nginx and HAProxy ask there, and ignore /etc/hosts. It knows the IPv4 addresses of nodes and
 * jobs. The queries never leave their node, so no fault affects them. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_NAME_SERVER_H
#define SEVER_CHAOS_CLUSTER_LOCAL_NAME_SERVER_H

#include "chaos/cluster/cluster.h"

#define NAME_SERVER_ADDRESS "127.0.0.11"

/* A cluster with `dns` has its own name server, and a node with port 53 needs that port itself. */
bool name_server_serves(const struct real_cluster *cluster, size_t node);
/* Starts a thread if any node is served. Call name_server_stop even after a failure. */
[[nodiscard]]
int name_server_start(struct real_cluster *cluster, struct error *error);
/* As under Docker, the names of a node that has gone down do not resolve in other images. This
 * updates the server and their hosts files. The nodes in `starting` count as running. */
void name_server_update(struct real_cluster *cluster, node_set starting);
/* Changes a node's addresses in the server and in the hosts files of all images. Its place must
 * still have the old address. */
[[nodiscard]]
int name_server_move(struct real_cluster *cluster, size_t node, const char *ipv4, const char *ipv6,
                     struct error *error);
void name_server_stop(struct real_cluster *cluster);

#endif
