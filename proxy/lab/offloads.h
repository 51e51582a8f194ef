/* Disables the offloads of a node's device that packet sockets cannot represent. */
#ifndef SEVER_LAB_OFFLOADS_H
#define SEVER_LAB_OFFLOADS_H

/* Disables the offloads that a virtio-net header cannot describe, for the named device in the
 * caller's network namespace. These are GSO for tunnels and for protocols other than TCP and UDP,
 * SCTP checksums, and before Linux 6.2 also UDP GSO. The kernel then does that work before it sends
 * a packet. lo must be up, and the caller needs CAP_NET_ADMIN and CAP_NET_RAW. Returns 0 or
 * -errno. */
[[nodiscard]]
int offloads_limit(const char *device);

#endif
