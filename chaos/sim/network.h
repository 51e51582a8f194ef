/* The virtual network of the simulator and of Maelstrom tests: links that carry packets through the
 * faults of a ruleset. A transport on top of it decides how long packets travel and what arrival
 * means. The simulator's transport models TCP (connection.c), and Maelstrom's sends datagrams. */
#ifndef SEVER_CHAOS_SIM_NETWORK_H
#define SEVER_CHAOS_SIM_NETWORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/experiment/node_set.h"
#include "chaos/sim/events.h"
#include "proxy/base/random.h"
#include "proxy/fault/pipeline.h"

struct sim_network;

/* Maps 64 random bits to the latency of a simulated wire, which is 0.1 to 0.3 ms. */
static inline uint64_t sim_wire_ns(uint64_t bits)
{
    return 100000 + random_below(bits, 200000);
}

enum sim_packet_kind { SIM_DIAL, SIM_ACCEPT, SIM_DATA, SIM_ACKNOWLEDGE, SIM_RESET };

struct sim_datagram {
    size_t from, to, length; /* The addresses are those of the transport. */
    char bytes[];
};

struct sim_packet {
    struct fault_unit unit; /* This comes first, so that a unit can be cast to its packet. */
    struct sim_link *link;
    struct sim_packet *next; /* The next spare packet. */
    enum sim_packet_kind kind;
    bool forward;      /* It comes from the node that opened the connection. */
    bool damaged;      /* A fault has corrupted or truncated it. */
    uint32_t bytes;    /* Its size when it was sent. */
    uint64_t epoch;    /* The epoch of its connection. */
    uint64_t number;   /* The number of its message, or how many messages it acknowledges. */
    const char *label; /* The label of its message, or NULL. */
    uint64_t sent_ns;
    struct sim_datagram *datagram; /* The packet owns it. It is NULL on a connection. */
};

/* A link carries what one node sends to another. */
struct sim_link {
    struct sim_network *network;
    size_t from, to;
    struct fault_pipeline *pipeline; /* It is NULL until the link has its first fault. */
    bool cut;                        /* A partition holds the link. The transport enforces that. */
    bool piped;                      /* Packets have to pass through the pipeline. */
    struct sim_timer timer;          /* It fires when the pipeline has a packet to release. */
    uint64_t key, sent;              /* They determine the next random latency. */
    uint64_t cut_packets;            /* The number of packets that were lost to cuts. */
};

/* The network frees a packet when it has arrived, has been dropped or could not depart. */
struct sim_transport {
    /* A packet has passed the faults. Returns its latency, or SIM_NEVER if it is lost. */
    uint64_t (*depart)(const struct sim_packet *packet);
    void (*arrive)(const struct sim_packet *packet);
    void (*drop)(const struct sim_packet *packet, enum fault_cause cause);
};

/* A packet is lost if a fault drops it, and refused if its destination is down. */
enum sim_fate { SIM_ARRIVED, SIM_CUT, SIM_LOST, SIM_REFUSED };
typedef void sim_fate_fn(void *context, const struct sim_packet *packet, enum sim_fate fate);

struct sim_message;

/* A connection carries the messages of the node that opened it, and their acknowledgements back. */
struct sim_connection {
    struct sim_network *network;
    size_t from, to;
    enum { SIM_CLOSED, SIM_DIALLING, SIM_OPEN } state;
    uint64_t epoch;
    struct sim_message *first, **end; /* These messages are not acknowledged yet. */
    uint64_t made, acknowledged, taken;
    uint64_t repeated;          /* Earlier messages were in flight at the last retransmission. */
    uint64_t retry_ns, wait_ns; /* The time of the next retransmission, and the current timeout. */
    uint64_t progress_ns;       /* The last time that it made progress. */
    struct sim_timer timer;     /* It fires for the next attempt. */
    unsigned redials;           /* The number of attempts since it last made progress. */
    bool broken;                /* The process that accepted it has ended. */
    bool unread;                /* The receiver is paused and has not read the last message. */
};

/* These hooks connect the transport to the nodes. Maelstrom's transport uses only the context. */
struct sim_network_hooks {
    void *context;
    bool (*listens)(void *context, size_t node); /* Returns whether the node has a process. */
    /* Delivers a message. If it returns false, the node is paused and does not acknowledge it. */
    bool (*take)(void *context, size_t node, size_t from, const void *bytes, size_t length);
    void (*changed)(void *context, size_t node); /* One of its connections opened or closed. */
    sim_fate_fn *fate;                           /* It may be NULL. */
    void *fate_context;
};

struct sim_network {
    struct sim_events *events;
    const struct sim_transport *transport; /* It must be set before the first packet is sent. */
    struct sim_network_hooks hooks;
    size_t node_count;
    unsigned client_cuts[RULESET_NODES_MAX]; /* how many partitions keep clients from each node */
    node_set unpowered;                      /* These nodes neither send nor receive anything. */
    struct sim_link *links;                  /* [from * node_count + to] */
    struct sim_connection *connections;      /* [from * node_count + to] */
    struct ruleset ruleset;
    struct fault_plan *plan;
    struct fault_states *states;
    size_t state_count;                /* The number of its slots that are initialized. */
    uint64_t *touched;                 /* The number of affected packets for each fault slot. */
    struct fault_connections *tracked; /* This large table is NULL until a reset needs it. */
    struct sim_packet *spare;
    struct sim_packet **blocks; /* These blocks hold all packets. */
    size_t block_count;
    size_t datagram_bytes; /* The memory that datagrams in flight take up. */
    struct random_stream redials;
    /* If this is set before a node starts, there are no connections. Each message is one packet, so
     * nodes see what faults lose, duplicate and reorder. */
    bool datagrams;
};

/* Nodes with an empty name may follow the others. No fault or partition affects their links. */
void sim_network_create(struct sim_network *network, struct sim_events *events,
                        const struct sim_network_hooks *hooks,
                        const char (*nodes)[RULESET_NAME_MAX], size_t node_count, uint64_t seed);
void sim_network_free(struct sim_network *network);
/* Applies network->ruleset after a change. If it is invalid, *before is restored. Frees *before. */
[[nodiscard]]
int sim_network_apply(struct sim_network *network, struct ruleset *before, struct error *error);
uint64_t sim_network_touched(const struct sim_network *network, const char *fault);
/* Counts a packet that the fault has affected outside the links. */
void sim_network_touch(struct sim_network *network, const char *fault);

static inline struct sim_link *sim_link_at(const struct sim_network *network, size_t from,
                                           size_t to)
{
    return &network->links[from * network->node_count + to];
}

/* Sends a copy of the packet, which takes over its datagram. The caller sets unit.segments. */
void sim_link_send(struct sim_link *link, const struct sim_packet *packet, bool skips_faults);
struct sim_datagram *sim_datagram_create(size_t from, size_t to, const void *bytes, size_t length);

/* ---- connections ----------------------------------------------------------------------------- */

/* Call these after sim_network_create and before sim_network_free. */
void sim_connections_create(struct sim_network *network);
void sim_connections_free(struct sim_network *network);
void sim_send(struct sim_network *network, size_t from, size_t to, const char *label,
              const void *bytes, size_t length);
bool sim_reaches(const struct sim_network *network, size_t from, size_t to);
/* Call these when a node's process starts, ends or resumes. */
void sim_connect_all(struct sim_network *network, size_t node);
void sim_disconnect_all(struct sim_network *network, size_t node);
void sim_acknowledge_all(struct sim_network *network, size_t node);

#endif
