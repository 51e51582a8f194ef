/* Declares severd's side of a lab, which lab.c, request.c, ports.c and spawn.c share. */
#ifndef SEVER_LAB_INTERNAL_H
#define SEVER_LAB_INTERNAL_H

#include "proxy/lab/follower.h"
#include "proxy/lab/lab.h"
#include "proxy/lab/subnet.h"
#include "proxy/lab/supervisor.h"

struct lab_member {
    bool used; /* If this is false, `name` is the number's previous owner, or "". */
    char name[LAB_NAME_MAX];
    uint64_t serial;
    bool on_host;
    struct address addresses[LAB_NODE_ADDRESSES];
    int lookup_fd, interface; /* The socket is a duplicate of that in struct lab_node, or -1. */
};

struct lab_port {
    bool used;
    char node[LAB_NAME_MAX];
    struct address bound;
    uint16_t node_port; /* An inbound port leads to this port of the node. */
    uint16_t out;       /* An outbound port has this port of the gateway instead of `bound`. */
};

struct lab_supervisor {
    pid_t pid;
    int pidfd, control, notes; /* Each is -1 when it is closed. */
};

struct lab {
    struct lab_supervisor supervisor;
    bool user_namespace;
    bool lost; /* The supervisor has ended or does not respond, as lab_check reports. */
    bool loss_reported;
    int poll;                     /* Watches supervisor.notes, gateway and outlet.control. */
    int gateway;                  /* the socket to the gateway's process, or -1 */
    struct lab_supervisor outlet; /* The first outbound port starts this process (gateway.h). */
    struct subnet subnets[LAB_NODE_ADDRESSES];
    size_t subnet_count;
    uint32_t mtu;
    uint64_t ring_bytes;
    uint64_t serials;
    unsigned numbers;   /* the highest usable node number */
    unsigned last_host; /* the position in the subnets of the latest new address */
    struct lab_member members[LAB_NODES_MAX]; /* Node number k has the index k - 1. */
    struct address ipv4[LAB_NODES_MAX];       /* the address of each number; all are different */
    struct lab_port ports[LAB_PORTS_MAX];     /* indexed by slot */
    struct follower *follower;                /* It exists while there is a port to follow. */
    char ended[LAB_NAME_MAX];                 /* the name that lab_check last returned */
};

/* Starts the supervisor, which then waits for its first request. */
[[nodiscard]]
int lab_supervisor_spawn(struct lab_supervisor *supervisor, struct error *error);
/* Returns whether a signal or a debugger has stopped the supervisor. */
bool lab_supervisor_is_stopped(const struct lab_supervisor *supervisor);
/* Closes the supervisor's sockets, and waits until it and its descendants have exited. */
void lab_supervisor_end(struct lab_supervisor *supervisor);

/* Returns the member with this name, or NULL. */
struct lab_member *lab_find_member(struct lab *lab, const char *name);
/* Sends a request to the supervisor and receives the response. `fds` has room for fd_count. A
 * supervisor that does not respond is killed, and the lab is lost. */
[[nodiscard]]
int lab_request(struct lab *lab, const struct supervisor_request *request,
                struct supervisor_reply *reply, int *fds, size_t fd_count, struct error *error);
/* Removes the forwarded ports of a node that is gone, or all ports if it was the gateway. */
void lab_ports_forget_node(struct lab *lab, const char *name);
/* Points the forwarded ports of a member to its new address. */
[[nodiscard]]
int lab_ports_follow_node(struct lab *lab, const struct lab_member *member, struct error *error);
/* Returns whether the gateway's process or the outlet has exited. */
bool lab_ports_have_ended(const struct lab *lab);
/* Adds `fd` to the epoll set of lab_poll_fd. */
[[nodiscard]]
int lab_watch(struct lab *lab, int fd, struct error *error);

#endif
