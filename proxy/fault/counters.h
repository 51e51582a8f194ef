/* Each worker writes its own counters, and any thread may read them. They are relaxed atomics.
 *
 * The reader sums over the workers. Writers never reset a counter, so the reader subtracts what a
 * slot counted before it was reassigned (see `generation` in plan.h). */
#ifndef SEVER_FAULT_COUNTERS_H
#define SEVER_FAULT_COUNTERS_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/relaxed.h"
#include "proxy/fault/pipeline.h"

typedef _Atomic uint64_t fault_counter;

/* A reject fault sends one of these replies to a lab's packet, on behalf of the receiver. */
enum fault_reply { FAULT_REPLY_RESET, FAULT_REPLY_UNREACHABLE, FAULT_REPLIES };

enum { FAULT_KINDS = 4 };

struct fault_link_counters {
    fault_counter units; /* delivered packets, datagrams or chunks */
    fault_counter bytes; /* delivered bytes */
    /* Counts dropped datagrams and chunks, rejected connections, and the segments that the kernel
     * dropped for a cut or a loss fault. */
    fault_counter dropped[FAULT_CAUSES];
    /* Counts the bytes that arrived during a cut, or were queued when it began. */
    fault_counter held_bytes;
    fault_counter held_connections;      /* connections that were open or attempted during a cut */
    fault_counter connections;           /* connections opened in this direction */
    fault_counter refused;               /* failed attempts to connect to the upstream */
    fault_counter significant;           /* connection attempts and data, whatever their fate */
    fault_counter data;                  /* the part of `significant` that is no handshake */
    fault_counter untold[FAULT_REPLIES]; /* Counts a lab's rate-limited reject replies. */
    /* If the sender of a packet link is a client, these are the kinds of its latest data. */
    _Atomic uint32_t kinds[FAULT_KINDS];
    uint8_t next_kind; /* Only the worker reads these two. */
    bool is_from_client;
};

/* Index 0 is upstream (client->server), and 1 is downstream. Bytes count as received when they are
 * read from one peer, and as sent when they are written to the other. On a stream, the difference
 * is either still queued or was dropped, by a fault or because a peer disconnected. */
struct fault_route_counters {
    fault_counter received[2]; /* bytes */
    fault_counter sent[2];     /* bytes */
    fault_counter dropped[2];  /* bytes; streams only */
    fault_counter connections; /* all connections or UDP sessions so far */
    fault_counter ended;       /* the connections or sessions that have ended */
    fault_counter untold;      /* Counts the rate-limited replies to rejected datagrams. */
    /* This gauge is 1 while a reject fault makes the kernel refuse all connections to the listener.
     * Those connections cannot be counted. */
    fault_counter refusing;
    /* This gauge counts the TCP sockets whose filter the kernel refused. On them, a cut only stalls
     * the stream, and loss has no effect. */
    fault_counter unfiltered;
};

struct fault_counters {
    /* The indexes are [from][to]. The last row and column stand for FAULT_NO_NODE. */
    struct fault_link_counters links[RULESET_NODES_MAX + 1][RULESET_NODES_MAX + 1];
    fault_counter touched[RULESET_FAULTS_MAX];              /* indexed by fault slot */
    fault_counter significant[RULESET_FAULTS_MAX];          /* See fault_sink in pipeline.h. */
    struct fault_route_counters routes[RULESET_ROUTES_MAX]; /* indexed by route slot */
    fault_counter unfiltered; /* the total of `unfiltered` over all routes */
};

static inline uint64_t fault_counter_get(const fault_counter *counter)
{
    return atomic_load_explicit(counter, memory_order_relaxed);
}

static inline struct fault_link_counters *fault_counters_link(struct fault_counters *counters,
                                                              uint16_t from, uint16_t to)
{
    return &counters->links[from < RULESET_NODES_MAX ? from : RULESET_NODES_MAX]
                           [to < RULESET_NODES_MAX ? to : RULESET_NODES_MAX];
}

#endif
