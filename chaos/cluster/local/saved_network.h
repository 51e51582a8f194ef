/* A record of the devices, addresses, static neighbours, routes and routing rules of a network
 * namespace. The functions return 0 or -errno. */
#ifndef SEVER_CHAOS_CLUSTER_LOCAL_SAVED_NETWORK_H
#define SEVER_CHAOS_CLUSTER_LOCAL_SAVED_NETWORK_H

#include <stddef.h>

struct saved_network {
    struct nl_sock *socket;
    struct nlmsghdr **items;
    size_t count;
};

/* Records the calling thread's namespace, on which the other functions then act. */
[[nodiscard]]
int saved_network_read(struct saved_network *saved);
/* Takes all recorded devices down, except for the loopback device. */
[[nodiscard]]
int saved_network_take_down(const struct saved_network *saved);
/* Removes what has been added, and restores what it can while the devices are down. */
[[nodiscard]]
int saved_network_restore(const struct saved_network *saved);
/* Brings the devices up as they were, and restores the rest. */
[[nodiscard]]
int saved_network_bring_up(const struct saved_network *saved);
void saved_network_free(struct saved_network *saved);

#endif
