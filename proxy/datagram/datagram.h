/* The datagram plane serves the UDP routes of one worker.
 *
 * Threading works as in the stream plane. Each client address that sends to a route has a session,
 * with a connected upstream socket and a pipeline in each direction. A session ends after idle_ns
 * without traffic. However short a cut is, it drops the datagrams that arrive or that a fault
 * releases while it is active (counted as cut). Datagrams are also dropped (counted as queue) when
 * the session table, the buffers or a socket's send buffer are full, or descriptors run out. An
 * ICMP refusal from the upstream is counted, and reaches the client only with follow_upstream.
 *
 * An upstream may reply from other ports of its host, as TFTP servers do (relay_port.c). The client
 * sees each as a separate port of severd, which forwards to that port of the upstream. A session
 * has at most four of these, and a new one replaces the least recently used.
 *
 * If a route's upstream is a host name, each new session resolves it. The first few datagrams wait
 * for the result, and the others are dropped (counted as queue). If there is no address, all are
 * dropped and the next datagram retries. A session keeps the address that it got. */
#ifndef SEVER_DATAGRAM_DATAGRAM_H
#define SEVER_DATAGRAM_DATAGRAM_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/error.h"
#include "proxy/fault/counters.h"
#include "proxy/fault/plan.h"
#include "proxy/fault/states.h"
#include "proxy/io/descriptors.h"
#include "proxy/io/loop.h"
#include "proxy/io/pool.h"
#include "proxy/io/resolver.h"
#include "proxy/io/route.h"
#include "proxy/match/match.h"

struct datagram_plane;

struct datagram_options { /* A limit of 0 selects its default. All pointers are borrowed. */
    /* The default is 8192. One route may use at most half of them plus one. */
    uint32_t sessions_max;
    uint64_t idle_ns; /* The default is 60 s. */
    /* This limits the bytes held in one direction of a session, and is 16 MiB by default. A flow
     * also gets at most an eighth of the pool's free memory. */
    uint64_t flow_bytes_max;
    struct loop *loop;
    struct pool *pool;               /* Other planes of the thread may share it. */
    struct fault_counters *counters; /* this worker's counters */
    /* Each session takes one descriptor from this budget, which all workers share. NULL means no
     * limit. */
    struct descriptors *descriptors;
    struct resolver *resolver;   /* If this is NULL, no host name resolves. */
    struct fault_states *states; /* If this is NULL, no fault counts sessions or shares a rate. */
};

[[nodiscard]]
int datagram_plane_create(const struct datagram_options *options, struct datagram_plane **plane,
                          struct error *error);
void datagram_plane_destroy(struct datagram_plane *plane); /* Accepts NULL. */

/* Applies a plan, its match programs (or NULL) and this plane's routes, and borrows them until the
 * next apply returns. Datagrams that wait on a healed link are first processed under the previous
 * plan. On return, no datagram crosses a link that the plan cuts, and the datagrams that faults
 * released have been sent. */
void datagram_plane_apply(struct datagram_plane *plane, const struct fault_plan *plan,
                          const struct match_set *matches, const struct route_table *table);

/* Returns whether a plane that is created now can send ICMP port unreachable for a reject fault,
 * which needs CAP_NET_RAW. Otherwise the fault drops datagrams silently. */
bool datagram_can_refuse(void);

/* These return the number of open sessions and of all sessions so far. Any thread may call them. */
uint64_t datagram_plane_open(const struct datagram_plane *plane);
uint64_t datagram_plane_total(const struct datagram_plane *plane);
/* Returns whether a client has got no session for lack of room, descriptors or source ports. */
bool datagram_plane_lacked_session(const struct datagram_plane *plane);

#endif
