/* Declares severd's side of a lab, which lab.c, ask.c, ports.c and spawn.c share. */
#ifndef SEVER_LAB_INTERNAL_H
#define SEVER_LAB_INTERNAL_H

#include "proxy/lab/lab.h"
#include "proxy/lab/subnet.h"
#include "proxy/lab/supervisor.h"

struct lab_member {
    bool used; /* else: name is who had the number before, "" for nobody */
    char name[LAB_NAME_MAX];
    uint64_t serial;
    bool on_host;
    struct address addresses[LAB_NODE_ADDRESSES];
};

struct lab_port {
    bool used;
    char node[LAB_NAME_MAX];
    struct address bound;
    uint16_t out; /* in place of bound: the gateway's port that leads out */
};

struct lab_supervisor {
    pid_t pid;
    int pidfd, control, notes; /* -1: not there */
};

struct lab {
    struct lab_supervisor supervisor;
    bool user_namespace;
    bool lost; /* The supervisor has ended or does not respond, as lab_check reports. */
    bool loss_reported;
    int poll;                     /* Watches supervisor.notes, gateway and outlet.control. */
    int gateway;                  /* socket to its process; -1: there is none */
    struct lab_supervisor outlet; /* gateway.h; from the first port that leads out */
    struct subnet subnets[LAB_NODE_ADDRESSES];
    size_t subnet_count;
    uint32_t mtu;
    uint64_t ring_bytes;
    uint64_t serials;
    unsigned numbers;                         /* 1 to this */
    struct lab_member members[LAB_NODES_MAX]; /* the node of number k is at k - 1 */
    struct lab_port ports[LAB_PORTS_MAX];     /* by slot */
    char ended[LAB_NAME_MAX];                 /* what lab_check said last */
};

/* Starts the supervisor, which then waits for its first request. */
int lab_supervisor_spawn(struct lab_supervisor *supervisor, struct error *error);
/* Whether somebody has stopped it: it does not even run. */
bool lab_supervisor_is_stopped(const struct lab_supervisor *supervisor);
/* Closes its sockets, and waits until it is gone, with all that it has started. */
void lab_supervisor_end(struct lab_supervisor *supervisor);

/* NULL when there is none. */
struct lab_member *lab_find_member(struct lab *lab, const char *name);
/* Sends a request to the supervisor and receives the response. `fds` has room for fd_count. A
 * supervisor that does not respond is killed, and the lab is lost. */
int lab_ask(struct lab *lab, const struct supervisor_request *request,
            struct supervisor_reply *reply, int *fds, size_t fd_count, struct error *error);
/* The node has gone: so have the ports that lead to it, or all when it was the gateway. */
void lab_ports_forget_node(struct lab *lab, const char *name);
/* Whether a process that relays for ports has ended. */
bool lab_ports_have_ended(const struct lab *lab);
/* Waits on more, or on less. */
int lab_watch(struct lab *lab, int fd, struct error *error);

#endif
