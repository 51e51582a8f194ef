/* A lab gives each node its own namespaces and one network device, whose peer severd holds.
 *
 * Theory of operation. severd starts its own program again as the lab's *supervisor*. The
 * supervisor enters a user namespace (unless severd is root) and a network namespace for the outer
 * ends of the devices. For each node it starts a *node init*, which is PID 1 in the node's PID,
 * network, mount, UTS and IPC namespaces, and only reaps processes. A veth pair joins the two
 * network namespaces. The supervisor opens the sockets on its outer end (packet/ring.h) and passes
 * them to severd.
 *
 * Only processes keep a lab alive, and no part of it has a name outside. However severd exits, the
 * supervisor gets a signal and sees its socket close. The node inits die with it, each node's
 * processes die with their init, and the kernel frees the namespaces and devices. Nothing needs
 * cleaning up, and two labs cannot conflict.
 *
 * A node has lo, eth0 with its addresses, and a host name. /etc/hosts names all nodes and is
 * consulted first. The default route lets programs discover their own address, but traffic to the
 * outside, including DNS, fails at once with ENETUNREACH. An idle node sends only a few IPv6
 * multicast membership reports, in its first second. It sees the host's files, with the
 * restrictions of view.h. A process enters a node by the PID of its init (wire/lab_entry.h or
 * nsenter(1)), and lab_entry_limit leaves it the capabilities that a server needs.
 *
 * Use a lab from one thread only; it dies with the thread that created it. Calls wait for the
 * supervisor, about 30 ms per node. Most of that goes to opening the packet sockets, and closing
 * them takes as long, because the kernel waits until no CPU can be using them. A supervisor that
 * does not respond for 20 s (5 s if it is stopped) is killed with its lab, and the call returns
 * -ETIMEDOUT. */
#ifndef SEVER_LAB_LAB_H
#define SEVER_LAB_LAB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/packet/ring.h"

enum { LAB_NAME_MAX = 64, LAB_NODES_MAX = 128, LAB_PORTS_MAX = 64, LAB_NODE_ADDRESSES = 2 };
enum { LAB_MTU_MIN = 576, LAB_MTU_MIN_IPV6 = 1280, LAB_MTU_MAX = 65535 };

struct lab_options {
    /* This is an IPv4 subnet such as "10.77.0.0/24". Node k gets its k-th host address. */
    const char *subnet;
    const char *subnet6;   /* an IPv6 subnet such as "fd77::/64", or "" for none */
    bool subnet6_optional; /* subnet6 is ignored if IPv6 is missing or disabled. */
    uint32_t mtu;          /* LAB_MTU_MIN (with IPv6 LAB_MTU_MIN_IPV6) .. LAB_MTU_MAX */
    uint64_t ring_bytes;   /* the ring size of each node's port, or 0 for the default */
    /* Each node gets its own empty copy of these. There is one per line, and the list may be
     * NULL. */
    const char *private_directories;
    const char *shared_directories; /* These stay shared, even inside a private directory. */
    bool maps_root;                 /* See namespaces_enter. */
    bool shares_loopback;           /* See proxy/packet/loopback.h. */
};

/* Describes a node that has been created. */
struct lab_node {
    char name[LAB_NAME_MAX];
    unsigned number; /* This starts at 1, selects the first addresses, and never changes. */
    pid_t pid;       /* This is the node init's PID in this process's namespace. */
    unsigned char mac[6];
    struct address addresses[LAB_NODE_ADDRESSES]; /* Their port is 0. */
    size_t address_count;
    bool on_host;              /* see lab_add_host */
    int sockets[PACKET_RINGS]; /* The caller owns these sockets from packet_sockets_open. */
    int sock_diag_fd;          /* The caller owns this NETLINK_SOCK_DIAG socket of the node. */
    int lookup_fd;             /* It also owns this second one, which is for the workers. */
    int interface;             /* This is the index of the device inside the node. */
};

enum { LAB_ALIASES_MAX = 17 * LAB_NAME_MAX };

struct lab_node_options {
    /* The node's resolver asks the node with this number, which need not exist yet. With 0, the
     * node keeps the host's /etc/resolv.conf. */
    unsigned name_server;
    /* Each of these may be "". The aliases are separated by spaces, and the address is IPv4. */
    const char *hostname, *aliases, *address;
};

struct lab;

/* Starts the supervisor, which takes a few milliseconds. Returns -EPERM with advice if the kernel
 * allows no namespaces, -ENOSPC if their limit is reached, and -EINVAL with a location such as
 * "subnet" for invalid options. */
[[nodiscard]]
int lab_create(const struct lab_options *options, struct lab **lab, struct error *error);
/* Kills all processes in the lab, and waits until it is gone. A process that entered from outside
 * remains a zombie until its parent reaps it, and this waits at most 5 s for that. Accepts NULL. */
void lab_destroy(struct lab *lab);
/* These return the supervisor's PID, and whether it runs in a user namespace. */
pid_t lab_supervisor(const struct lab *lab);
bool lab_in_user_namespace(const struct lab *lab);
bool lab_has_ipv6(const struct lab *lab);

/* Creates a node. It gets the number that its name had before if that is free, or else the smallest
 * that was never used, or else the smallest free one. Returns -EEXIST, -ENOSPC if no address is
 * left, or -EINVAL if the name is not a valid host name or is reserved for loopback. */
[[nodiscard]]
int lab_add_node(struct lab *lab, const char *name, struct lab_node *node, struct error *error);
[[nodiscard]]
int lab_add_node_with(struct lab *lab, const char *name, const struct lab_node_options *options,
                      struct lab_node *node, struct error *error);
/* Keeps an IPv4 address for the node with this number, which does not exist yet. */
[[nodiscard]]
int lab_reserve_address(struct lab *lab, unsigned number, const char *address, struct error *error);
/* Gives a node other addresses, which the hosts file and its forwarded ports follow. An address is
 * used again only after all other free ones. Returns -ENOENT, -EINVAL for the gateway, or -ENOSPC
 * if none is free. */
[[nodiscard]]
int lab_move_node(struct lab *lab, const char *name, struct address addresses[LAB_NODE_ADDRESSES],
                  struct error *error);
/* Returns the number of the node with this name, or 0 if there is none. */
unsigned lab_node_number(struct lab *lab, const char *name);
/* Kills the node's processes, and removes its device, its name and its forwarded ports. Removing
 * the gateway removes all ports. Waits at most 2 s for zombies (see lab_destroy). Returns -ENOENT
 * if there is no such node. */
[[nodiscard]]
int lab_remove_node(struct lab *lab, const char *name, struct error *error);

/* Forwarded connections pass through the node with this name. Create it with lab_add_host or
 * lab_add_node before adding a port. */
#define LAB_GATEWAY "gateway"
/* Works like lab_add_node, for a gateway that is the host itself. Its device is in the host's
 * network, where the node's processes also run, and host and lab reach each other by address.
 * Returns -EINVAL unless severd is root, and -EADDRINUSE, naming free subnets, if the host has
 * another route to the lab's. */
[[nodiscard]]
int lab_add_host(struct lab *lab, struct lab_node *node, struct error *error);
/* Forwards TCP connections from `listen` on the host to `port` of the node, which sees them come
 * from the gateway. Sets *bound to the listening address. Errors of the listener, such as
 * -EADDRINUSE, have the location "listen". A port that `follows` refuses its clients while no
 * socket of the node listens (follower.h). */
[[nodiscard]]
int lab_add_port(struct lab *lab, const struct address *listen, const char *node, uint16_t port,
                 bool follows, struct address *bound, struct error *error);
[[nodiscard]]
int lab_remove_port(struct lab *lab, const struct address *bound, struct error *error);
/* Forwards connections to the gateway's `port` to `service`, which must be an IP address. They are
 * made from the host, and are marked as relayed (io/socket.h). Returns -EADDRINUSE with the
 * location "port", or -EINVAL with the location "out". */
[[nodiscard]]
int lab_add_port_out(struct lab *lab, uint16_t port, const struct address *service,
                     struct error *error);
[[nodiscard]]
int lab_remove_port_out(struct lab *lab, uint16_t port, struct error *error);

/* This descriptor is readable when a node or the supervisor has ended unexpectedly. lab_check then
 * returns each name once, valid until the next call, and NULL if none is left. The node is gone as
 * if it had been removed. "" means the supervisor: the lab must be destroyed, and the descriptor
 * stays readable. The gateway ends if its process exits or is silent for 10 s. */
int lab_poll_fd(const struct lab *lab);
const char *lab_check(struct lab *lab);

/* severd's main calls this first. It does not return if the process was started as a supervisor. */
void lab_supervisor_main(int argc, char **argv);

#endif
