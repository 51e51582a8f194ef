/* This fixture is a lab with up to NETWORK_NODES_MAX nodes n1, n2, ... in namespaces (network.h).
 * The packet planes of one or two workers connect them, all in this thread.
 *
 * A test opens the rig, changes rig.ruleset, calls rig_apply, and uses `await` to run the loops
 * until a condition holds. The functions number the nodes from 0. */
#ifndef SEVER_TESTS_PACKET_RIG_H
#define SEVER_TESTS_PACKET_RIG_H

#include "tests/unit/proxy/packet/network.h"
#include "tests/unit/proxy/rig.h"

#include <stdlib.h>

#include <linux/if_packet.h>

#include "proxy/base/monotonic.h"
#include "proxy/io/sparse.h"
#include "proxy/packet/packet.h"

enum { RIG_WORKERS_MAX = 2, RIG_ETHERTYPE = 0x88b5 /* for local experiments */, RIG_HEADER = 14 };

struct rig_worker {
    struct loop *loop;
    struct pool *pool;
    struct fault_counters *counters;
    struct packet_plane *plane;
};

struct rig {
    struct network network;
    struct rig_worker workers[RIG_WORKERS_MAX];
    unsigned worker_count;
    struct fault_states *states;
    struct fault_connections *connections;
    struct ruleset ruleset;
    struct fault_plan *plan;
    struct match_set *matches;
    struct packet_port *ports[NETWORK_NODES_MAX]; /* NULL for a node without a port */
    uint64_t serials[NETWORK_NODES_MAX];
    uint64_t ring_bytes;
    struct rig_table {
        struct packet_port_spec specs[NETWORK_NODES_MAX];
        struct packet_table table;
    } tables[2][RIG_WORKERS_MAX]; /* the active and the previous tables, which the planes borrow */
    unsigned turn;                /* the index of the active tables */
    unsigned turns;               /* the number of loop iterations so far */
    struct capture_set *captures;
    void (*publish)(struct rig *rig); /* Set this if the planes run on their own threads. */
};

struct rig_options {
    unsigned nodes;
    unsigned workers;    /* 0 selects 1. */
    uint32_t mtu;        /* 0 selects 1500. */
    uint64_t pool_bytes; /* 0 selects 64 MiB. */
    uint64_t ring_bytes;
    bool quiet; /* Disable IPv6, so that the nodes send no packets of their own. */
};

/* Runs one iteration of each worker's loop, which waits at most a millisecond. Tests check
 * promptness by counting iterations, because that count does not grow on a busy machine. */
void rig_turn(struct rig *rig);

const char *rig_name(unsigned node);
uint16_t rig_slot(const struct rig *rig, unsigned node);

/* Builds one worker's table of the current ports. */
const struct packet_table *rig_make_table(struct rig *rig, unsigned worker);

void rig_apply(struct rig *rig);

/* Creates a port with a new serial on the node's device. */
void rig_add_port(struct rig *rig, unsigned node);

void rig_remove_port(struct rig *rig, unsigned node);
void rig_open(struct rig *rig, struct rig_options options);
void rig_close(struct rig *rig);

/* Returns the packets delivered on a link, summed over all workers. */
uint64_t rig_units(struct rig *rig, unsigned from, unsigned to);
uint64_t rig_bytes(struct rig *rig, unsigned from, unsigned to);
uint64_t rig_dropped_at(struct rig *rig, uint16_t from, uint16_t to, enum fault_cause cause);
uint64_t rig_dropped(struct rig *rig, unsigned from, unsigned to, enum fault_cause cause);

/* Returns the node's dropped packets that had no destination node. */
uint64_t rig_stray(struct rig *rig, unsigned from, enum fault_cause cause);

uint64_t rig_touched(struct rig *rig, const char *fault);
void rig_cut(struct rig *rig, unsigned from, unsigned to);
void rig_heal(struct rig *rig);
void rig_add_fault(struct rig *rig, unsigned from, unsigned to, struct ruleset_fault fault);
void rig_remove_fault(struct rig *rig, const char *name);

/* Opens a packet socket in the node for frames of RIG_ETHERTYPE. */
int rig_open_raw(struct rig *rig, unsigned node);

/* Builds a frame with a payload of `bytes` bytes: the number, followed by a pattern derived from
 * it. */
void rig_make_frame(unsigned char *frame, const unsigned char *to, uint32_t number, uint32_t bytes);

void rig_send_raw_to(int fd, const unsigned char *to, uint32_t number, uint32_t bytes);
void rig_send_raw(struct rig *rig, int fd, unsigned to, uint32_t number, uint32_t bytes);

/* Receives one frame's payload and returns its length, or -1 if none is waiting. */
int rig_take_raw(int fd, unsigned char *packet, size_t size);

/* Receives and verifies one frame, and sets *number. Returns false if none is waiting. */
bool rig_take_number(int fd, uint32_t *number);

/* Receives all waiting frames, and returns their number. */
unsigned rig_drain(int fd);

#endif
