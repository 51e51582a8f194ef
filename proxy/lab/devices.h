/* Creates a node's veth pair and configures its network namespace, over netlink. */
#ifndef SEVER_LAB_DEVICES_H
#define SEVER_LAB_DEVICES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/base/error.h"
#include "proxy/lab/lab.h"

enum { DEVICE_DIAG_FDS = 2 }; /* One is for the control thread, and one is for the workers. */

enum { DEVICE_NAME_MAX = 16 };

struct device_spec {
    unsigned number; /* the node's number, from which the outer end is named */
    /* If this is set, the node's end gets this name in the host's network namespace. Nothing else
     * there is changed, and its subnets must be unused (overlap.h). If it is empty, the node's end
     * is eth0 in the node's own namespace. */
    char host_name[DEVICE_NAME_MAX];
    uint32_t mtu;
    /* This belongs to the node's end. The outer end's differs in the third byte. */
    unsigned char mac[6];
    struct address addresses[LAB_NODE_ADDRESSES];
    unsigned prefixes[LAB_NODE_ADDRESSES]; /* the prefix length of each address */
    size_t address_count;
};

struct nl_sock;

/* Represents the network namespace of the outer ends, in which devices_open was called. */
struct devices {
    struct nl_sock *socket;
    int namespace; /* a descriptor of the namespace, or -1 */
    bool ipv6;     /* Nodes can use IPv6. */
    bool shares_loopback;
};

/* Reports the changes of a node's device. */
struct device_watch {
    int fd;    /* a netlink socket in the node's namespace; -1 if the device is not watched */
    int index; /* the device's index in that namespace */
};

[[nodiscard]]
int devices_open(struct devices *devices, struct error *error);

/* Creates the veth pair, and sets *index to the outer end's index. The node's end is in the network
 * namespace of process `pid`, and is still down. The outer end is up, but has no address and sends
 * nothing itself. */
[[nodiscard]]
int devices_create(struct devices *devices, const struct device_spec *spec, pid_t pid, int *index,
                   struct error *error);
/* Configures lo, eth0, addresses, routes and sysctls in the namespace of the process `pidfd`. The
 * addresses are usable immediately. The calling process must have only one thread.
 *
 * `sock_diag_fds` receives NETLINK_SOCK_DIAG sockets of that namespace. The caller closes them and
 * watch->fd, even after a failure. A device in the host's namespace is not watched. */
[[nodiscard]]
int devices_configure(struct devices *devices, const struct device_spec *spec, int pidfd,
                      int sock_diag_fds[DEVICE_DIAG_FDS], struct device_watch *watch,
                      struct error *error);
/* Call this when watch->fd is readable. If the node has brought its device up again, it restores
 * the IPv6 addresses and the routes, which the kernel removed when the device went down. */
void devices_restore(struct devices *devices, const struct device_spec *spec, int pidfd,
                     const struct device_watch *watch);
/* Replaces the addresses of the node's device, and those in *spec. */
[[nodiscard]]
int devices_move(struct devices *devices, struct device_spec *spec,
                 const struct address addresses[LAB_NODE_ADDRESSES], int pidfd,
                 const struct device_watch *watch, struct error *error);
/* Returns a TCP socket that listens on an address of the node, or -errno. It is bound to the node's
 * device, so the host's other networks cannot reach it. */
[[nodiscard]]
int devices_listen(struct devices *devices, const struct device_spec *spec, int pidfd,
                   const struct address *address, struct error *error);
/* Deletes both ends of the pair immediately, if they still exist. */
void devices_delete(struct devices *devices, int index);

#endif
