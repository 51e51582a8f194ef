/* Declares what the files of the stream plane share. No other module includes this header. */
#ifndef SEVER_STREAM_INTERNAL_H
#define SEVER_STREAM_INTERNAL_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/fault/pipeline.h"
#include "proxy/io/syn_hold.h"
#include "proxy/io/upstream.h"
#include "proxy/stream/stream.h"

enum {
    STREAM_SCRATCH_BYTES = 1024 * 1024, /* the most that is read for one event */
    STREAM_CHUNK_BYTES = 64 * 1024,     /* the most data in one chunk */
    STREAM_CHUNKS_PER_READ = 64,        /* the most chunks read for one event */
    STREAM_WRITE_VECTORS = 32,
    STREAM_WRITE_BUDGET = 512 * 1024, /* the most bytes written in one pass */
    STREAM_WRITE_CALLS = 64,          /* the most system calls in one pass */
    STREAM_ACCEPTS = 64,              /* the most accepts per listener and event */
    STREAM_BROKEN_READS = 64,         /* the most reads from a socket that has been reset */
    STREAM_SLOW_BYTES = 256 * 1024,   /* see STREAM_SLOW_NS */
};
#define STREAM_LINGER_NS (2 * NS_PER_S) /* A lingering close reads for this long. */
/* A sink counts as slow when it has been blocked for this long, plus this long again for every
 * STREAM_SLOW_BYTES that wait in the source's socket. */
#define STREAM_SLOW_NS NS_PER_MS

/* A chunk holds data or marks the end of a stream. A data chunk is a pool block with its bytes
 * after the struct. End markers are embedded in the flow and carry no data, but count as one byte
 * in a pipeline. */
enum stream_chunk_kind { STREAM_DATA, STREAM_FIN, STREAM_RESET };

struct stream_chunk {
    struct fault_unit unit; /* This must be first. unit.next also links the ready queue. */
    enum stream_chunk_kind kind;
    uint64_t number;         /* its position in the flow, starting at 1 */
    uint32_t offset, length; /* The bytes in [offset, length) are still unsent. */
};

/* One socket of a connection. */
struct stream_end {
    struct loop_watch watch;
    int fd;                       /* the socket, or -1 if it is closed */
    struct stream_flow *in, *out; /* the flows that read from it and write to it */
    struct stream_connection *connection;
    /* These describe the socket's input filter (filters.c). */
    uint32_t filtered_ppb;     /* the drop probability, or 0 without a filter */
    uint32_t filtered_segment; /* the segment size in bytes, for partial loss */
    bool filtered_cut;
    bool refused; /* The kernel has refused the filter. */
    /* Keep-alive probes run after a cut. Their options are set only once. */
    bool probing, probing_prepared;
    bool inherited; /* The socket may have inherited an unknown filter from its listener. */
    bool tcp;
    bool has_stamps;        /* The kernel reports when its data arrives. */
    bool broken;            /* A write has failed. */
    uint32_t segments_seen; /* It had received this many at the last check (idle.c). */
    int64_t dropped_seen;   /* the kernel's drop count when it was last read */
};

/* A flow is one direction of a connection. */
struct stream_flow {
    struct stream_connection *connection;
    struct stream_end *source, *sink;
    struct fault_link_counters *counters;
    /* This equals `counters`, unless a lab's switch counts the link's delivered traffic. */
    struct fault_link_counters *delivered;
    struct fault_route_counters *route; /* Its arrays are indexed by `way`. */
    struct fault_pipeline *pipeline;    /* Chunks pass through it only while `piped` is set. */
    struct loop_timer timer; /* It fires when a chunk is due or there is more to write. */
    struct stream_chunk *ready_head, *ready_tail;
    struct stream_chunk fin, reset;
    struct stream_flow *starved_next;
    struct stream_kept *kept_head, *kept_tail; /* copies of the source's unread bytes (keep.c) */
    size_t kept_bytes;
    uint64_t slow_ns; /* the time at which a blocked sink without faults counts as slow, or 0 */
    uint64_t charge;  /* pool bytes held, in the pipeline and in the ready queue */
    uint64_t queued_bytes;   /* the data bytes in those chunks */
    uint64_t filled;         /* the number of chunks created so far */
    uint64_t gap;            /* the number of the first chunk that a fault dropped, or 0 */
    unsigned pending_seen;   /* the source's unread bytes already counted during a cut */
    uint16_t from, to;       /* the node slots of the link */
    uint64_t logged;         /* Identifies the faults last logged. */
    uint64_t loss_change_ns; /* the time at which loss_ppb changes next */
    uint32_t loss_ppb;       /* the packet loss that the source's filter applies */
    uint16_t loss_slot;      /* the fault to which that loss is attributed */
    uint8_t way;             /* STREAM_UP or STREAM_DOWN */
    bool slow_checked;       /* slow_ns has already been extended for the unread bytes. */
    bool chained;            /* The pipeline has stages. */
    bool piped;              /* Chunks must pass through the pipeline. */
    bool cut;
    bool forgotten; /* An idle timeout has cut this flow. */
    bool blocked;   /* The sink is full until epoll reports it writable. */
    bool starved;   /* The flow is on the plane's list of flows that wait for memory. */
    bool ended;     /* FIN or RST has arrived, so there is nothing more to read. */
    bool stopped;   /* The last chunk that a fault allows has been delivered. */
    bool reset_due;
    bool fin_due; /* FIN is in the ready queue or has been sent. */
    bool fin_sent;
    bool log_pending; /* Its current faults are not logged yet. */
};

enum stream_state {
    STREAM_FREE, /* The slot is on the free list. */
    STREAM_HELD, /* The client is accepted, but a cut or an accept delay postpones the dial. */
    STREAM_DIALLING,
    STREAM_OPEN,
    STREAM_CLOSING, /* A fault is ending the connection. */
};
enum { STREAM_UP, STREAM_DOWN, STREAM_FLOWS }; /* client->server, server->client */
enum { STREAM_CLIENT, STREAM_SERVER, STREAM_ENDS };

/* Specifies how a fault has asked to end a connection. */
enum stream_ending { STREAM_NOT_ENDING, STREAM_TO_CLOSE, STREAM_TO_RESET };

/* The addresses of a named upstream, and the attempts to connect to them (dial.c). */
struct stream_race {
    struct stream_connection *connection;
    struct stream_race *next; /* This links the free list. */
    struct loop_timer timer;  /* This starts the next attempt. */
    size_t count, started;
    struct address addresses[RESOLVER_ADDRESSES_MAX];
    struct stream_end ends[RESOLVER_ADDRESSES_MAX]; /* The first `started` of these are valid. */
};

struct stream_connection {
    struct stream_plane *plane;
    struct stream_connection *next, *previous; /* live list; next also links the free list */
    enum stream_state state;                   /* Only stream_connection_enter sets this. */
    uint64_t number;                           /* the connection's number in the log */
    const char *why;                           /* the reason for its end, for the log */
    enum stream_ending ending; /* The next stream_flow_pump of either flow acts on this. */
    bool has_silent_cuts;      /* A cut silences its sockets even without filters. */
    bool is_handed_over;       /* It came with its server's socket, so it is never dialled. */
    bool ends_with_fin;        /* Its peers get FIN instead of RST if its route goes away. */
    bool has_request;          /* The client has sent data or a FIN. */
    bool lacks_server;         /* The upstream's port was closed, and has not answered since. */
    bool counts_requests;      /* Its reads are reported to the pipelines. */
    bool admitted;             /* The admission check has run. */
    bool pipelines_ready;      /* The pipelines have been initialised for this connection. */
    struct stream_listener *listener;
    uint64_t serial; /* the route's serial when the connection began */
    struct address peer;
    uint64_t sources_serial;          /* the serial of the table in which the peer was looked up */
    uint64_t flow_key;                /* ordinal among the connections of its source and route */
    uint64_t begun_ns, begun_version; /* the start time, and the plan's version then */
    uint64_t dial_ns;                 /* the earliest time to dial */
    uint16_t node;                    /* the client's node slot */
    struct resolver_waiter waiter;    /* the lookup of the upstream's name */
    struct stream_race *race;         /* It is set while DIALLING, once the name is resolved. */
    int dial_error;                   /* This is the -errno of the first attempt that failed. */
    /* In HELD, this fires at dial_ns. In CLOSING, it ends the wait for the peers. */
    struct loop_timer timer;
    struct loop_timer idle_timer; /* It applies idle timeouts and silent resets. */
    uint64_t active_ns;           /* The connection was last seen to carry traffic then. */
    struct stream_end ends[STREAM_ENDS];
    struct stream_flow flows[STREAM_FLOWS];
};

struct stream_listener {
    struct stream_plane *plane;
    struct loop_watch watch;
    const struct route_spec *spec; /* This is NULL in an unused slot. */
    uint64_t serial;
    bool seen;     /* The table being applied still has this route. */
    bool refusing; /* The kernel refuses all connections. */
    bool tcp;
    bool filtered, filtered_cut; /* A filter drops SYNs, and a cut is among the reasons. */
    bool refused;                /* The kernel has refused the filter. */
    bool small_segments;         /* It announces Ethernet's MSS, because packet loss may apply. */
    uint16_t loss_slot;          /* the fault that drops SYNs */
    uint64_t filter_key[2];      /* the key of the attached program */
    int64_t dropped_seen;
    /* While this timer runs, the listener drops SYNs to count one for a reject fault. */
    struct loop_timer attempt_timer;
    uint16_t reject_slot;
    struct syn_hold hold;
    struct loop_timer follow_timer; /* It runs while the route follows its upstream. */
    bool upstream_is_hidden;        /* The upstream works, although sock_diag finds no listener. */
    struct upstream_log failures;
    uint32_t ordinals[ROUTE_NODE_SLOTS]; /* connections so far, by source node */
};

struct stream_plane {
    struct loop *loop;
    struct pool *pool;
    struct fault_counters *counters;
    struct descriptors *descriptors;
    struct fault_states *states;
    struct resolver *resolver;
    uint64_t flow_bytes_max;
    const struct fault_plan *plan;
    const struct route_table *table;
    struct stream_connection *connections, *free, *live;
    struct fault_pipeline *pipelines; /* two per connection, untouched until a fault applies */
    struct stream_race *races, *free_races; /* There is room for one per connection. */
    uint32_t races_used;                    /* The others have never been touched. */
    uint32_t connections_max;
    uint32_t listed;                   /* Connections from this index on have never been touched. */
    struct stream_listener *listeners; /* by route slot */
    uint32_t listeners_end;            /* one more than the highest slot ever used */
    bool accept_paused;
    struct loop_timer accept_timer; /* This retries accepting after a pause. */
    uint64_t accept_logged_ns;      /* the time at which a pause was last logged */
    struct stream_flow *starved;
    struct loop_timer starved_timer;
    uint64_t kept_charge;           /* pool bytes of all flows' copies */
    struct stream_filters *filters; /* If this is NULL, a cut only stalls connections. */
    bool may_filter; /* Without this, `filters` serves only connections with silent cuts. */
    uint16_t first_spare_port, spare_port_count;
    unsigned next_spare_port;
    bool lacked_port;
    _Atomic uint64_t open_count, total_count, limit_reached;
    unsigned char scratch[STREAM_SCRATCH_BYTES];
};

/* Unless stated otherwise, a function that returns bool returns false if the connection has ended
 * and was freed. */

/* state.c */

void stream_connection_enter(struct stream_connection *connection, enum stream_state state);
/* Logs a debug line about the connection. */
#define stream_report(connection, ...) log_report((connection)->number, __VA_ARGS__)
/* Logs the faults that affect the flow, if they have changed. */
void stream_flow_report(struct stream_flow *flow);
const char *stream_end_name(const struct stream_end *end); /* "client" or "server" */

/* idle.c */

/* Schedules a check of the connection's idle timeouts after a change of its faults. */
void stream_connection_watch_idle(struct stream_connection *connection);

/* connection.c */

/* Starts a connection, which takes ownership of the accepted socket. The table must have room
 * (plane->free). `server` is the server's socket on a handover route, and otherwise -1. */
void stream_connection_begin(struct stream_listener *listener, int fd, int server,
                             const struct address *peer);
/* Applies the links, cuts and faults of the plane's current plan and table. */
void stream_connection_apply(struct stream_connection *connection);
/* Closes both sockets (with RST if `reset` is set), drops all held data and frees the slot. `why`
 * is the reason for the log. */
void stream_connection_end(struct stream_connection *connection, bool reset, const char *why);
/* Updates the events for which each socket is watched. Call it after every change of state. */
void stream_connection_update(struct stream_connection *connection);
/* Closes the socket unless it is closed already. The flows are unchanged. */
void stream_end_close(struct stream_end *end, bool reset);
/* Adds the socket to the event loop. Returns 0 or -errno. */
[[nodiscard]]
int stream_end_watch(struct stream_end *end, uint32_t events);
/* Handles a reset from the peer of `end`, or an error on its socket. */
bool stream_end_reset(struct stream_end *end);
/* Handles a reset that a write discovered. The peer's earlier data is read first, as it would have
 * been if the event had come first. */
bool stream_end_broken(struct stream_end *end);

/* dial.c */

/* Dials the upstream of a held connection unless the link is cut, the accept delay is not over, or
 * a reject fault refuses it. The connection may be gone after. */
void stream_connection_dial(struct stream_connection *connection);
/* Returns a DIALLING connection to HELD if its link is cut and the upstream has not accepted yet.
 * Returns whether it did so. */
bool stream_connection_postpone(struct stream_connection *connection);
/* Handles the result of a connection attempt. The connection may be gone afterwards. */
void stream_end_dialled(struct stream_end *end);
/* Cancels the lookup and closes all attempts except the one in the server end. */
void stream_connection_stop_dialling(struct stream_connection *connection);

/* admission.c */

/* Describes the flow for its pipeline and for admission. */
struct fault_flow stream_connection_describe(const struct stream_connection *connection);
/* Checks a connection once, before it is dialled, and sets dial_ns. If a fault rejects it, this
 * counts the rejection and returns false. */
bool stream_connection_admit(struct stream_connection *connection);
/* Applies the reject and accept_delay faults of a new upstream chain to an existing connection. */
void stream_connection_review(struct stream_connection *connection,
                              const struct fault_entry *entries, size_t count);
/* Returns whether the fault rejects every connection to which it applies. */
bool stream_fault_refuses_all(const struct ruleset_fault *fault);

/* close.c */

/* Starts the close or reset that connection->ending requests. The connection enters CLOSING, and
 * its flows' timers do the rest. */
void stream_connection_close(struct stream_connection *connection);
/* Closes each socket that has finished, and ends the connection once both have. */
bool stream_connection_settle(struct stream_connection *connection);
/* Reads and discards further input from the source. */
bool stream_flow_drain(struct stream_flow *flow);
/* Ends a lingering close that has timed out, unless a cut still holds back its FIN or RST. */
void stream_connection_stop_lingering(struct stream_connection *connection);

/* flow.c */

/* Cuts or heals the flow, as the plan and its idle timeouts require. */
void stream_flow_update_cut(struct stream_flow *flow);
void stream_flow_init(struct stream_flow *flow, struct stream_connection *connection, uint8_t way,
                      struct stream_end *source, struct stream_end *sink);
/* Applies the link's counters, cut and faults without making a system call. The flow's timer does
 * any resulting I/O later in the same loop iteration. */
void stream_flow_apply(struct stream_flow *flow, uint16_t from, uint16_t to);
/* These two return whether the flow is waiting to read or to write. */
bool stream_flow_wants_read(const struct stream_flow *flow);
bool stream_flow_wants_write(const struct stream_flow *flow);
/* Carries out a pending close or reset, writes the ready chunks unless the sink is blocked, and
 * arms the timer. */
bool stream_flow_pump(struct stream_flow *flow);
/* Queues FIN or RST behind the data in flight. */
void stream_flow_push_end(struct stream_flow *flow, enum stream_chunk_kind kind);
/* Drops everything that the flow holds. `cause` is FAULT_CAUSES if no fault is responsible. */
void stream_flow_discard(struct stream_flow *flow, enum fault_cause cause);
/* Counts the bytes that have arrived during a cut. */
void stream_flow_count_held(struct stream_flow *flow);

/* read.c */

bool stream_flow_read(struct stream_flow *flow);

/* keep.c */

/* Returns whether a fault, a cut or a slow sink holds back input in the source's socket. */
bool stream_flow_keeps(const struct stream_flow *flow);
/* Copies the source's unread bytes if stream_flow_keeps is true. */
void stream_flow_keep(struct stream_flow *flow);
/* When slow_ns is first reached, extends it in proportion to the source's unread bytes. */
void stream_flow_check_slow(struct stream_flow *flow);
/* Overwrites bytes that were just read or peeked from the source with their saved copies. If they
 * were `consumed`, the copies are released. */
void stream_flow_restore(struct stream_flow *flow, unsigned char *bytes, size_t length,
                         bool consumed);
/* These free the saved copies of unread bytes, for one flow or for all flows. */
void stream_flow_release_copies(struct stream_flow *flow);
void stream_plane_release_copies(struct stream_plane *plane);

/* write.c */

/* Writes from the ready queue. Sets *more if it stopped only because its budget ran out. */
bool stream_flow_write(struct stream_flow *flow, bool *more);
/* Returns whether this -errno from send or recv means that the call should be retried later. */
bool stream_would_block(ssize_t result);

/* chunk.c */

unsigned char *stream_chunk_data(struct stream_chunk *chunk);
struct stream_chunk *stream_chunk_of(struct fault_unit *unit);
/* Allocates an empty chunk for `room` bytes and charges it to the flow. Returns NULL if memory runs
 * out. */
struct stream_chunk *stream_chunk_take(struct stream_flow *flow, uint32_t room);
/* Records that the chunk holds `length` bytes. Returns the chunk, which may have moved to a smaller
 * block. */
struct stream_chunk *stream_chunk_fill(struct stream_flow *flow, struct stream_chunk *chunk,
                                       uint32_t length);
/* Returns a new chunk with a copy of the bytes. The caller must ensure that the pool has a block
 * for `room` (>= length) bytes, which is used if no smaller one is available. */
struct stream_chunk *stream_chunk_copy(struct stream_flow *flow, const unsigned char *bytes,
                                       uint32_t length, uint32_t room);
/* Counts the chunk's unsent bytes as dropped, and releases it. End markers are ignored. */
void stream_chunk_drop(struct stream_flow *flow, struct stream_chunk *chunk,
                       enum fault_cause cause);
/* Drops only the bytes from `length` on, and keeps the chunk. */
void stream_chunk_truncate(struct stream_flow *flow, struct stream_chunk *chunk, uint32_t length);
/* Returns the chunk's block to the pool. */
void stream_chunk_release(struct stream_flow *flow, struct stream_chunk *chunk);
/* Counts received bytes that will not be sent. `cause` is FAULT_CAUSES if no fault is
 * responsible. */
void stream_flow_count_dropped(struct stream_flow *flow, uint64_t bytes, enum fault_cause cause);

void stream_ready_append(struct stream_flow *flow, struct stream_chunk *chunk);
struct stream_chunk *stream_ready_next(const struct stream_chunk *chunk);
void stream_ready_pop(struct stream_flow *flow);

/* listener.c */

/* Finishes the work that must happen under the active plan before another replaces it. */
void stream_listeners_leave_plan(struct stream_plane *plane);
/* Updates the listeners to match the route table, and decides which of them refuse connections. */
void stream_listeners_apply(struct stream_plane *plane);
/* Returns whether the route's upstream is known to be a closed port. */
bool stream_listener_lacks_server(const struct stream_listener *listener);
void stream_plane_resume_accept(struct stream_plane *plane);
void stream_plane_on_accept_timer(struct loop_timer *timer);

/* follow.c */

/* Starts to follow the upstream, until follow_timer is cancelled. Returns false if the route does
 * not request that, or if its addresses do not allow it. */
bool stream_listener_follow(struct stream_listener *listener);
/* Checks the upstream at once, because a dial has failed. */
void stream_listener_note_unreached(struct stream_listener *listener);
/* Makes the listener receive SYNs again, if it was holding them. */
void stream_listener_end_hold(struct stream_listener *listener);

/* filters.c */

/* Creates the plane's cache of filter programs. Returns NULL if memory runs out. */
struct stream_filters *stream_filters_create(struct stream_plane *plane);
void stream_filters_destroy(struct stream_filters *filters); /* Accepts NULL. */
/* Sets the socket's filter according to the cut and the packet loss of end->in. */
void stream_end_filter(struct stream_end *end);
/* Removes the filter. Call it before closing the socket. */
void stream_end_unfilter(struct stream_end *end);
/* Stops the keep-alive probes that severd sends after a cut. */
void stream_end_stop_probing(struct stream_end *end);
/* Counts the segments that the filter has dropped. Call it before closing the socket. */
void stream_end_count_dropped(struct stream_end *end);
/* Removes the listener's filter. */
void stream_listener_unfilter(struct stream_listener *listener);

/* segments.c (TCP only) */
/* Makes the listener announce Ethernet's MSS while packet loss may affect its connections. `losses`
 * says whether the plan has any loss fault. The second function restores the default MSS. */
void stream_listener_announce(struct stream_listener *listener, bool losses);
void stream_listener_unannounce(struct stream_listener *listener);
/* Sets Ethernet's MSS on a socket that is about to connect, if packet loss may affect it. */
void stream_end_announce(struct stream_end *end);
/* Returns the segment size in bytes for which the socket's filter makes one loss decision. */
uint32_t stream_end_segment_bytes(const struct stream_end *end);

/* plane.c */

/* Suspends a flow that has no memory to read into. It is retried when some may be available. */
void stream_plane_starve(struct stream_plane *plane, struct stream_flow *flow);
void stream_plane_leave_starved(struct stream_plane *plane, struct stream_flow *flow);
/* Retries the flows that wait for memory in this loop iteration. Call it after releasing a
 * block. */
void stream_plane_feed_starved(struct stream_plane *plane);

#endif
