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
    const char *subnet;  /* IPv4 network "10.77.0.0/24", the k-th node has its k-th host address */
    const char *subnet6; /* IPv6 network "fd77::/64"; "": none */
    bool subnet6_optional;           /* none where the machine has no IPv6, or it is switched off */
    uint32_t mtu;                    /* LAB_MTU_MIN (with IPv6 LAB_MTU_MIN_IPV6) .. LAB_MTU_MAX */
    uint64_t ring_bytes;             /* of each node's port; 0: the default */
    const char *private_directories; /* each node has its own, empty; one a line; NULL: none */
    const char *shared_directories;  /* the machine's, though they lie in such a one */
};

/* What the node is, once it is there. */
struct lab_node {
    char name[LAB_NAME_MAX];
    unsigned number; /* 1, 2, ...: of its addresses; kept when others go */
    pid_t pid;       /* This is the node init's PID in this process's namespace. */
    unsigned char mac[6];
    struct address addresses[LAB_NODE_ADDRESSES]; /* port 0 */
    size_t address_count;
    bool on_host;              /* see lab_add_host */
    int sockets[PACKET_RINGS]; /* of packet_sockets_open; the caller's from now on */
    int diagnosis;             /* a NETLINK_SOCK_DIAG socket of its namespace; the caller's */
};

struct lab;

/* Starts the supervisor, which takes some milliseconds. Returns -EPERM with advice if the kernel
 * allows no namespaces, and -EINVAL with a place such as "subnet" for invalid options. */
int lab_create(const struct lab_options *options, struct lab **lab, struct error *error);
/* Ends all that runs in it; returns when it is gone. A process that was started from outside stays
 * a zombie until its parent has waited for it; that is not waited for longer than 5 s. NULL is
 * fine. */
void lab_destroy(struct lab *lab);
/* These return the supervisor's PID, and whether it runs in a user namespace. */
pid_t lab_supervisor(const struct lab *lab);
bool lab_in_user_namespace(const struct lab *lab);
/* Whether its nodes have IPv6 addresses, too. */
bool lab_has_ipv6(const struct lab *lab);

/* -EEXIST, -ENOSPC (no address left), -EINVAL for a name that is no host name, or means loopback.
 * The number is the one that a node of that name had before, if it is free, else the smallest that
 * no node has had, and when there is no such one the smallest that is free. */
int lab_add_node(struct lab *lab, const char *name, struct lab_node *node, struct error *error);
/* Works like lab_add_node, but the node's resolver asks the node with the number `name_server`,
 * which need not exist yet. With 0, the node keeps the host's /etc/resolv.conf. */
int lab_add_node_with_dns(struct lab *lab, const char *name, unsigned name_server,
                          struct lab_node *node, struct error *error);
/* Returns the number of the node with this name, or 0 if there is none. */
unsigned lab_node_number(struct lab *lab, const char *name);
/* Kills what runs in it; its device is gone, and so are its name, its number, and ports that lead
 * to it (all ports, when it is the gateway). Zombies: as in lab_destroy, 2 s. -ENOENT. */
int lab_remove_node(struct lab *lab, const char *name, struct error *error);

/* A host port that leads to a node's: what connects to `listen` on the host reaches port `port` of
 * the node as a connection from the gateway, a node of the lab by the name of LAB_GATEWAY, which is
 * there from the first such port on; lab_add_host or lab_add_node must have made it. bound: where
 * it listens. TCP. -EADDRINUSE, ... with place "listen". */
#define LAB_GATEWAY "gateway"
/* Works like lab_add_node, for a gateway that is the host itself. Its device is in the host's
 * network, where the node's processes also run, and host and lab reach each other by address.
 * Returns -EINVAL unless severd is root, and -EADDRINUSE, naming free subnets, if the host has
 * another route to the lab's. */
int lab_add_host(struct lab *lab, struct lab_node *node, struct error *error);
int lab_add_port(struct lab *lab, const struct address *listen, const char *node, uint16_t port,
                 struct address *bound, struct error *error);
int lab_remove_port(struct lab *lab, const struct address *bound, struct error *error);
/* The other way: what connects to that port of the gateway reaches `service`, an IP address, from
 * the host, marked as relayed (io/socket.h). -EADDRINUSE with place "port", -EINVAL with "out". */
int lab_add_port_out(struct lab *lab, uint16_t port, const struct address *service,
                     struct error *error);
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
