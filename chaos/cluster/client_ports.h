/* Lists the ports on which a calibrated client may find its server. ports.c implements this. */
#ifndef SEVER_CHAOS_CLUSTER_CLIENT_PORTS_H
#define SEVER_CHAOS_CLUSTER_CLIENT_PORTS_H

#include "chaos/calibration/model/port_search.h"

struct real_cluster;

/* Adds the node's known ports, and in a lab or a rehearsal also those on which it listens. It
 * leaves out `avoid_ports`, and notes which are open. The thread moves to the node's network. */
void cluster_find_client_ports(struct real_cluster *cluster, size_t node,
                               struct port_search *search);
/* Returns whether any node with clients has opened a port. */
bool cluster_has_client_port(struct real_cluster *cluster);

#endif
