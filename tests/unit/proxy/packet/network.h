/* Creates anonymous network namespaces for tests. Node N has a device eth0 with the addresses
 * 10.77.0.N and fd77::N. Its veth peer vN is in the test's own namespace, where the ports are.
 *
 * For an ordinary user, the namespaces belong to a new user namespace. The calling thread is in the
 * test's namespace except between network_enter and network_leave. A socket stays in the namespace
 * in which it was created. */
#ifndef SEVER_TESTS_PACKET_NETWORK_H
#define SEVER_TESTS_PACKET_NETWORK_H

#include "tests/lib/test.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <netlink/netlink.h>
#include <netlink/route/addr.h>
#include <netlink/route/link.h>
#include <netlink/route/link/veth.h>

enum { NETWORK_NODES_MAX = 8 };

struct network {
    int own; /* the test's network namespace */
    int nodes[NETWORK_NODES_MAX];
    int devices[NETWORK_NODES_MAX]; /* the interface index of each outer veth end */
    unsigned char macs[NETWORK_NODES_MAX][6];
    unsigned count;
};

void network_write_file(const char *path, const char *text);
void network_enter(const struct network *network, unsigned node);
void network_leave(const struct network *network);
struct nl_sock *network_netlink(void);
void network_set_up(struct nl_sock *netlink, const char *name, uint32_t mtu);

/* Creates a network of nodes, and permanently moves the caller into a new namespace for it. An MTU
 * of 0 selects 1500. */
void network_open(struct network *network, unsigned nodes, uint32_t mtu);

/* Disables IPv6 in the node, so that its kernel sends no packets of its own. */
void network_silence(const struct network *network, unsigned node);

void network_close(struct network *network);

/* Opens a non-blocking socket in the node's namespace. */
int network_socket(const struct network *network, unsigned node, int family, int type);

/* Sends a message, and waits if the send buffer is full, which can happen on a slow machine. */
void network_send(int fd, const void *bytes, size_t size, const void *to, socklen_t to_size);

/* Writes the node's socket address, and returns its length. */
socklen_t network_address(unsigned node, int family, uint16_t port,
                          struct sockaddr_storage *storage);

#endif
