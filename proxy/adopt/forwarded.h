/* Detects `kubectl port-forward`, whose packets never cross a device of the pod.
 *
 * The container runtime creates a socket in the pod's network namespace, and connects it to the
 * loopback address. Such a socket is open in a process of the host's network namespace, unlike
 * those of the pod's own programs and of its exec probes. */
#ifndef SEVER_ADOPT_FORWARDED_H
#define SEVER_ADOPT_FORWARDED_H

#include <stdint.h>

/* Keeps the last result, because searching the host's processes is slow. Zero-initialise it. */
struct forwarded {
    uint64_t sockets; /* a hash of the loopback connections that the result is for */
    uint16_t port;
};

/* Returns the port to which a connection is being forwarded, or 0. `sock_diag_fd` is a
 * NETLINK_SOCK_DIAG socket of the pod's namespace. */
uint16_t forwarded_find(struct forwarded *last, int sock_diag_fd);

#endif
