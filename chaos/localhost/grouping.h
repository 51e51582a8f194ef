/* Decides which programs form a node. This is a pure function of the programs and ports that have
 * been seen so far, so the census calls it again whenever a port opens or closes.
 *
 * Theory of operation
 *
 * 1. A program that has had a lasting port is a *server*.
 * 2. A server is a *launcher* instead if two separate servers have run below it at the same time.
 *    That does not apply if the user has listed it, or if it has a *peer*: an unrelated server with
 *    the same name. Three equal servers that each have workers are therefore three nodes.
 * 3. A server with a declared or pinned port belongs to that port's node.
 * 4. Any other server joins the *group* of the nearest server above it. Groups that have the same
 *    port open are one group.
 * 5. A group belongs to the node of the servers below it, or else to the node that has had its
 *    ports. Otherwise it is new.
 * 6. A program that has just opened a node's port belongs to that node for the time being, so that
 *    faults apply to its first packet. */
#ifndef SEVER_CHAOS_LOCALHOST_GROUPING_H
#define SEVER_CHAOS_LOCALHOST_GROUPING_H

#include "chaos/localhost/host.h"

enum { GROUPING_NONE = -1 };

struct grouping_program {
    int parent; /* the nearest ancestor in the list, or GROUPING_NONE */
    const char *name;
};

/* This says how firmly a port is tied to a node. A later value takes precedence. */
enum port_tie {
    PORT_FREE,
    PORT_KNOWN,    /* The node has had it. This names a group, but does not change one. */
    PORT_PINNED,   /* The node had it during a fault, so a recorded step depends on it. */
    PORT_DECLARED, /* The user has listed it. */
};

struct grouping_port {
    int program;
    struct host_port port;
    uint64_t opened_ns, closed_ns; /* The second is 0 while the port is open. */
    bool lasts;                    /* It has been open for longer than a test of the port takes. */
    enum port_tie tie;
    int node; /* This applies unless the port is free. */
};

struct grouping_facts {
    const struct grouping_program *programs;
    const struct grouping_port *ports;
    int program_count, port_count;
    bool expects_several_nodes; /* The user has asked for at least two. */
};

struct grouping_place {
    bool is_launcher;
    int group; /* a topmost server of its group, or GROUPING_NONE if it is in none */
    int node;  /* This is GROUPING_NONE in a new group. */
};

/* Fills in one place for each program. */
void grouping_compute(const struct grouping_facts *facts, struct grouping_place *places);

/* Returns whether a client can reach both ports at the same address. */
bool grouping_ports_overlap(const struct host_port *a, const struct host_port *b);

#endif
