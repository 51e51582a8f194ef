/* Tracks an adopted node's network namespace, its address there, and its process. */
#ifndef SEVER_CHAOS_CLUSTER_ADOPTED_LOCATION_H
#define SEVER_CHAOS_CLUSTER_ADOPTED_LOCATION_H

#include "chaos/cluster/internal.h"

/* Enters the namespace that severd has reported for the node, and moves the node there. The first
 * call needs a single-threaded process, because it may change the user namespace. */
[[nodiscard]]
int location_update(struct real_cluster *cluster, size_t node, struct error *error);
/* Chooses among the "addresses" of a list of devices. The result has length 0 if there is none. */
struct address location_choose_address(const struct real_cluster *cluster, size_t node,
                                       json_t *devices);
/* Moves the node to an address, and takes ownership of `network`, which is a descriptor of its
 * namespace or 0. Fails with -EADDRNOTAVAIL if the address has length 0. */
[[nodiscard]]
int location_set(struct real_cluster *cluster, size_t node, int network,
                 const struct address *address, struct error *error);
/* Works like cluster_go_to_node. */
[[nodiscard]]
int location_enter(const struct real_cluster *cluster, size_t node, struct error *error);
/* Returns whether the location's process has exited, or false if no process is known. */
bool location_has_ended(const struct cluster_location *location);
/* Frees the location and all earlier ones. */
void location_free(struct cluster_location *location);

#endif
