/* Declares what the files of the datagram plane share. No other module includes this header. */
#ifndef SEVER_DATAGRAM_INTERNAL_H
#define SEVER_DATAGRAM_INTERNAL_H

#include <netinet/in.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>

#include "proxy/base/reply_limit.h"
#include "proxy/datagram/datagram.h"
#include "proxy/fault/pipeline.h"
#include "proxy/io/unreachable.h"
#include "proxy/io/upstream.h"

enum {
    DATAGRAM_BATCH = 32,
    DATAGRAM_BYTES_MAX = 65536,
    DATAGRAM_WAITING_MAX = 8, /* datagrams queued while a session resolves its upstream */
};

/* Describes one received message. It is one datagram, or several from one sender that the kernel
 * has merged (UDP_GRO). Each has `segment` bytes, except that the last may be shorter. */
struct datagram_view {
    unsigned char *bytes;
    uint32_t length;
    uint32_t segment; /* This is positive, and at least `length` for a single datagram. */
    /* The arrival time is read only shortly after a heal, and is UINT64_MAX otherwise. */
    uint64_t arrived_ns;
};

static inline uint64_t datagram_view_count(const struct datagram_view *view)
{
    return view->length <= view->segment ? 1 : (view->length + view->segment - 1) / view->segment;
}

/* A held datagram is a pool block with this struct, room for headers, and the payload. */
struct datagram_unit {
    struct fault_unit unit; /* This must be the first member. */
    unsigned char *bytes;   /* the payload, with IP_HEADER_ROOM free bytes before it */
    uint32_t length;        /* the received length; if it is 0, unit.bytes is 1 */
    uint16_t port;          /* the upstream's port, or 0 for the one that the route names */
};

enum { DATAGRAM_UP, DATAGRAM_DOWN, DATAGRAM_FLOWS };

struct datagram_flow {
    struct datagram_session *session;
    struct fault_link_counters *counters;
    struct fault_pipeline *pipeline; /* Datagrams pass through it only while `piped` is set. */
    struct loop_timer timer;
    uint64_t charge;    /* the pool bytes that its units occupy */
    uint64_t logged;    /* Identifies the faults last logged. */
    bool upstream;      /* The flow runs from the client to the server. */
    uint64_t healed_ns; /* Datagrams that arrived before this time are dropped as cut. */
    bool pipeline_ready, piped, cut;
    bool single; /* UDP_SEGMENT has failed, so datagrams are sent individually. */
};

/* Tracks which addresses of the upstream's host name a session has tried (upstream.c). */
struct datagram_trial {
    struct loop_timer timer;
    struct datagram_unit *copies[DATAGRAM_WAITING_MAX];
    uint32_t copy_count;
    uint32_t refusals; /* This many addresses have failed in a row. */
    bool open;         /* The name has several addresses, and none has replied yet. */
    bool keeps;        /* Datagrams that are sent now are copied. */
    bool refused;      /* The current address has refused, and is about to be replaced. */
};

struct datagram_session {
    struct datagram_plane *plane;
    struct datagram_listener *listener;     /* This is NULL while the session is free. */
    struct datagram_session *newer, *older; /* the list in order of last use */
    struct datagram_session *next;          /* hash chain, or the free list */
    struct address peer;
    struct address local;    /* the address that the peer sends to; unset if it is the listener's */
    struct address upstream; /* This is unset while the name is being resolved. */
    uint64_t serial;         /* the route's serial when the session began */
    uint64_t hash;
    uint64_t sources_serial;
    uint64_t ordinal;
    uint64_t number; /* the session's number in the log */
    uint64_t begun_ns, used_ns;
    uint64_t begun_version; /* the plan's version when the session began */
    uint16_t route_slot;
    uint16_t node;
    /* The upstream socket receives from all ports of the upstream's host, so each send names a
     * port. It is not watched until the address is known. */
    struct loop_watch watch;
    struct datagram_relay_port *relay_ports;
    uint32_t overflowed; /* the upstream socket's drop count */
    struct resolver_waiter waiter;
    struct fault_unit *waiting, **waiting_end; /* datagrams that wait for the address */
    uint32_t waiting_count;
    struct datagram_trial trial;
    struct datagram_flow flows[DATAGRAM_FLOWS];
};

struct datagram_listener {
    struct datagram_plane *plane;
    struct loop_watch watch;
    const struct route_spec *spec; /* This is NULL in an unused slot. */
    uint64_t serial;
    struct address bound; /* If this is a wildcard, each datagram carries its local address. */
    uint64_t healed_ns;   /* New sessions inherit this for their upstream flow. */
    uint32_t overflowed;  /* the socket's drop count */
    bool seen;
    uint32_t session_count;
    struct reply_limit limit;
    struct upstream_log failures;
    uint32_t ordinals[ROUTE_NODE_SLOTS];
};

/* This fits all control messages of a datagram: its local address, segment size, drop count and
 * timestamp. */
#define DATAGRAM_CONTROL_BYTES                                                                     \
    (CMSG_SPACE(sizeof(struct in6_pktinfo)) + CMSG_SPACE(sizeof(int)) +                            \
     CMSG_SPACE(sizeof(uint32_t)) + CMSG_SPACE(sizeof(struct timespec)))

struct datagram_control {
    _Alignas(struct cmsghdr) char bytes[DATAGRAM_CONTROL_BYTES];
};

/* Storage of one batch, for recvmmsg or sendmmsg. */
struct datagram_messages {
    struct mmsghdr headers[DATAGRAM_BATCH];
    struct iovec vectors[DATAGRAM_BATCH];
    struct datagram_control controls[DATAGRAM_BATCH];
};

struct datagram_plane {
    struct loop *loop;
    struct pool *pool;
    struct resolver *resolver;
    struct descriptors *descriptors;
    struct fault_counters *counters;
    struct fault_states *states;
    uint64_t idle_ns, flow_bytes_max;
    const struct fault_plan *plan;
    const struct match_set *matches;
    const struct route_table *table;
    struct datagram_session *sessions, *free, *newest, *oldest;
    struct datagram_session **buckets;
    uint32_t bucket_mask;
    uint32_t listed;     /* Sessions from this index on have never been touched. */
    uint32_t free_count; /* This includes the untouched sessions. */
    bool lacked_session;
    uint64_t last_healed_ns; /* the time of the last heal, or 0 */
    struct datagram_relay_port *relay_ports, *free_relay_ports;
    struct fault_pipeline *pipelines;    /* two per session, untouched until a fault applies */
    struct datagram_listener *listeners; /* by route slot */
    uint32_t listeners_end;
    struct loop_timer idle_timer;
    struct loop_timer watch_timer; /* This retries sockets that could not be watched. */
    struct unreachable unreachable;
    _Atomic uint64_t open_count, total_count;

    /* These hold the current batch. */
    struct datagram_messages receiving, sending;
    struct datagram_view views[DATAGRAM_BATCH];
    struct address peers[DATAGRAM_BATCH], locals[DATAGRAM_BATCH];
    uint32_t overflowed; /* the drop count of the socket being read */
    unsigned char (*buffers)[DATAGRAM_BYTES_MAX];

    /* The current flow's pipeline has delivered these units. They are sent before the callback
     * returns. */
    struct datagram_unit *leaving[DATAGRAM_BATCH];
    unsigned leaving_count;
};

/* Describes the plan and the route table that are about to become active. */
struct datagram_change {
    const struct fault_plan *plan;
    const struct route_table *table;
};

/* plane.c */

/* Counts the bytes that have arrived for a route. `direction` is DATAGRAM_UP or DATAGRAM_DOWN. */
void datagram_count_received(struct datagram_plane *plane, uint16_t route_slot, int direction,
                             const struct datagram_view *views, unsigned count);

/* Returns whether the new plan and table heal a link that is currently cut. */
bool datagram_plane_heals(const struct datagram_plane *plane, const struct datagram_change *change,
                          uint16_t from, uint16_t to);
/* Reads the datagrams that are already waiting in a socket, and stops even if more keep arriving.
 * `read` reads one batch and returns its size. */
void datagram_plane_drain(int fd, unsigned (*read)(void *context), void *context);

/* batch.c */

/* Enables UDP_GRO, drop counts and timestamps. A listener also gets a large receive buffer and, on
 * a wildcard address, each datagram's local address. `bound` is the listener's address, or NULL for
 * other sockets. */
void datagram_socket_prepare(int fd, const struct address *bound);
/* Returns how many datagrams the kernel has dropped on this socket since its creation. */
uint32_t datagram_socket_overflowed(int fd);
/* Returns an upper bound on the number of waiting messages, which is 0 for an empty socket. */
uint32_t datagram_socket_waiting(int fd);
/* Initialises the plane's message headers. Call it once, before the first receive. */
void datagram_receive_prepare(struct datagram_plane *plane);
/* Reads a batch into the plane's views, peers and locals, and returns its size. An unknown local
 * address is left unset. *overflowed tracks the socket's drop count, and starts at 0. *lost
 * receives the number of drops since the last call, which the kernel reports with the next datagram
 * that it queues. */
unsigned datagram_receive(struct datagram_plane *plane, int fd, uint32_t *overflowed,
                          uint32_t *lost);

struct datagram_target {
    int fd;
    struct address *to;         /* the destination, or NULL for a connected socket */
    const struct address *from; /* If this is NULL or unset, the kernel chooses the source. */
    bool *single;               /* This is set when the kernel refuses UDP_SEGMENT. */
};
struct datagram_sent {
    uint64_t units, bytes; /* datagrams and bytes that the kernel accepted */
    uint64_t dropped;      /* datagrams that it did not accept */
    uint64_t refused;      /* ICMP errors that it reported for earlier datagrams */
};
/* Sends every datagram of the views in order, without blocking. */
void datagram_send(struct datagram_plane *plane, const struct datagram_target *target,
                   const struct datagram_view *views, unsigned count, struct datagram_sent *sent);

/* session.c */

/* Returns the session of this peer on this listener, or NULL. */
struct datagram_session *datagram_session_find(struct datagram_listener *listener,
                                               const struct address *peer);
/* Creates a session. Returns NULL if the table is full or the upstream socket cannot be opened. */
struct datagram_session *datagram_session_begin(struct datagram_listener *listener,
                                                const struct address *peer,
                                                const struct address *local);
/* Ends the session, and logs `why` as the reason. */
void datagram_session_end(struct datagram_session *session, const char *why);
void datagram_session_apply(struct datagram_session *session);
/* Before an apply, drops what reached the session's sockets over a link that is being healed. */
void datagram_session_drain(struct datagram_session *session, const struct datagram_change *change);
void datagram_session_touch(struct datagram_session *session); /* Restarts the idle timeout. */
/* Handles an event of the upstream socket. */
void datagram_session_on_event(struct loop_watch *watch, uint32_t events);

/* upstream.c */

/* Connects a new session if its upstream is an address. Returns false if that fails. */
bool datagram_upstream_begin(struct datagram_session *session);
/* Resolves the upstream's name, unless that is under way. It may connect before it returns. */
void datagram_upstream_resolve(struct datagram_session *session);
/* Starts the timer that limits how long copies of sent datagrams are kept. */
void datagram_upstream_await_refusal(struct datagram_session *session);
/* Handles an ICMP port unreachable error from the upstream. */
void datagram_upstream_refused(struct datagram_session *session);
/* Fixes the session's upstream address. Call it when the upstream has replied. */
void datagram_upstream_settle(struct datagram_session *session);
/* Closes the upstream socket, and frees the datagrams that were saved for resending. */
void datagram_upstream_end(struct datagram_session *session);

/* relay_port.c */

bool datagram_relay_ports_create(struct datagram_plane *plane, uint32_t count);
/* Returns the socket that relays this upstream port to the client, and creates it if necessary.
 * Returns -1 on failure. The descriptor is valid until the next call. */
int datagram_relay_port_acquire(struct datagram_session *session, uint16_t port);
/* Returns the socket of an existing relay port, or -1. */
int datagram_relay_port_find(const struct datagram_session *session, uint16_t port);
/* Drains each relay port, as datagram_plane_drain does. */
void datagram_relay_ports_drain(struct datagram_session *session);
void datagram_relay_ports_end(struct datagram_session *session);

/* flow.c */

void datagram_flow_init(struct datagram_flow *flow, struct datagram_session *session, bool upstream,
                        struct fault_pipeline *pipeline);
/* Initialises the flow's pipeline. Call it for both flows of a session when either gets its first
 * fault. */
void datagram_flow_start(struct datagram_flow *flow);
/* Applies the link's cut and a new fault chain. `entries` is borrowed for the call. */
void datagram_flow_apply(struct datagram_flow *flow, uint16_t from, uint16_t to,
                         const struct fault_entry *entries, size_t count);
/* Sends, holds or drops received datagrams. `port` is their port on the upstream's host, or 0 for
 * the one that the route names. The array of views may be overwritten. */
void datagram_flow_take(struct datagram_flow *flow, uint16_t port, struct datagram_view *views,
                        unsigned count);
/* Forwards the datagrams that waited for the upstream socket, as if they had just arrived. */
void datagram_flow_resume(struct datagram_flow *flow);
/* Drops the datagrams that wait for the upstream socket. */
void datagram_flow_drop_waiting(struct datagram_flow *flow, enum fault_cause cause);
/* Passes the upstream's ICMP refusal on to the client, if the route has follow_upstream. */
void datagram_flow_report_refusal(struct datagram_flow *flow);
/* Resends the saved datagrams to the upstream's current address, without counting them again. */
void datagram_flow_send_copies(struct datagram_flow *flow);
void datagram_flow_release_copies(struct datagram_flow *flow);
/* Returns whether the flow holds a datagram that is scheduled for release. */
bool datagram_flow_is_busy(const struct datagram_flow *flow);
void datagram_flow_discard(struct datagram_flow *flow);

#endif
