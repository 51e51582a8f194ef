/* Declares what the files of the lab's state share. Only lab_state.c changes the nodes,
 * lab_state_ports.c manages the host ports, and lab_state_view.c reports on both. */
#ifndef SEVER_DAEMON_LAB_STATE_INTERNAL_H
#define SEVER_DAEMON_LAB_STATE_INTERNAL_H

#include "proxy/daemon/lab_state.h"
#include "proxy/lab/lab.h"

struct lab_entry {
    struct lab_node node;
    enum ruleset_node_kind kind;
    struct packet_port *port; /* NULL once the node has exited */
    uint64_t serial;
    uint64_t lost; /* the port's final count of lost packets */
    bool joining, leaving, running;
    bool in_lab;                     /* The supervisor still has the node. */
    bool found;                      /* The node was in the ruleset before it joined. */
    char warning[ERROR_MESSAGE_MAX]; /* as in struct wire_lab_node */
};

struct lab_state {
    /* The lab's thread owns these members. */
    struct lab *lab; /* the lab, or NULL */
    struct wire_lab_wanted options;
    struct lab_entry *made[LAB_NODES_MAX]; /* These are not active yet. */
    size_t made_count;
    struct lab_entry *gone[LAB_NODES_MAX]; /* These are no longer active, and await release. */
    size_t gone_count;
    struct address moved[LAB_NODE_ADDRESSES]; /* the result of lab_state_move */
    /* The control thread owns the remaining members. The lab's thread also reads `up` and `lost`,
     * which change only while it waits. */
    bool up, user_namespace;
    pid_t supervisor;
    struct lab_entry *entries[LAB_NODES_MAX];
    size_t count;
    struct wire_lab_port ports[LAB_PORTS_MAX];
    size_t port_count;
    uint64_t serials;
    bool ending; /* All nodes are leaving. */
    bool lost;   /* The supervisor has ended. */
};

/* lab_state.c */
/* Returns the node with this name, or NULL. */
struct lab_entry *lab_state_find(const struct lab_state *state, const char *name);
/* Sets an error that explains how to start a lab, and returns -ENOENT. */
[[nodiscard]]
int lab_state_no_lab(struct error *error);
/* Sets the error for a lab that has stopped unexpectedly, and returns -EINVAL. */
[[nodiscard]]
int lab_state_has_ended(struct error *error);

/* lab_state_ports.c */
/* Unlists the forwarded ports of this node, or all ports if it is the gateway. */
void lab_state_forget_ports(struct lab_state *state, const char *node);

#endif
