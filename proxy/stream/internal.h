/* Declares what the files of the stream plane share. No other module includes this header. */
#ifndef SEVER_STREAM_INTERNAL_H
#define SEVER_STREAM_INTERNAL_H

#include <stdbool.h>
#include <sys/types.h>

#include "proxy/base/log.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/random.h"
#include "proxy/fault/pipeline.h"
#include "proxy/io/upstream.h"
#include "proxy/stream/stream.h"

enum {
    STREAM_SCRATCH_BYTES = 256 * 1024, /* one read, or all reads of one event */
    STREAM_CHUNK_BYTES = 64 * 1024,    /* data in one chunk */
    STREAM_CHUNKS_PER_READ = 64,       /* pieces read at one event */
    STREAM_WRITE_VECTORS = 32,
    STREAM_WRITE_BUDGET = 512 * 1024, /* bytes of queue written in one go */
    STREAM_WRITE_CALLS = 64,          /* and system calls, when pieces are small */
    STREAM_ACCEPTS = 64,              /* per listener and event */
    STREAM_BROKEN_READS = 64,         /* of an end that has been reset */
    STREAM_SLOW_BYTES = 256 * 1024,   /* see STREAM_SLOW_NS */
};
#define STREAM_LINGER_NS (2 * NS_PER_S) /* from a close to the end of reading */
/* A sink is slow when it has been full for so long, and for so long again for as many bytes that
 * wait behind it as that is worth a copy of. */
#define STREAM_SLOW_NS NS_PER_MS

/* Data, or the end of a stream. Data chunks are pool blocks with their bytes behind the struct;
 * ends are embedded in the flow. An end counts as one byte in a pipeline and carries none. */
enum stream_chunk_kind { STREAM_DATA, STREAM_FIN, STREAM_RESET };

struct stream_chunk {
    struct fault_unit unit; /* first; outside a pipeline unit.next links the ready queue */
    enum stream_chunk_kind kind;
    uint64_t number;         /* in its flow, from 1 on */
    uint32_t offset, length; /* unsent bytes: [offset, length) of the data */
};

/* One socket of a connection. */
struct stream_end {
    struct loop_watch watch;
    int fd;                       /* -1: gone */
    struct stream_flow *in, *out; /* the flow read from it, the flow written to it */
    struct stream_connection *connection;
    /* filters.c: what the kernel drops of what comes in. */
    uint32_t filtered_ppb;     /* 0: nothing */
    uint32_t filtered_segment; /* bytes, when it is a part */
    bool filtered_cut;
    bool refused;                   /* the kernel has no room for the filter that it should have */
    bool probing, probing_prepared; /* after a cut; the latter once */
    bool inherited; /* from the listener, as it was at the handshake: not known what, if anything */
    bool tcp;
    bool broken;            /* a write has failed */
    uint32_t segments_seen; /* It had received this many at the last check (idle.c). */
    int64_t dropped_seen;   /* by the kernel's count, and counted here */
};

/* One direction. */
struct stream_flow {
    struct stream_connection *connection;
    struct stream_end *source, *sink;
    struct fault_link_counters *counters;
    struct fault_route_counters *route; /* with `way`, its direction there */
    struct fault_pipeline *pipeline;    /* storage; units cross it while `piped` */
    struct loop_timer timer;            /* the pipeline's next due time, or more to write */
    struct stream_chunk *ready_head, *ready_tail;
    struct stream_chunk fin, reset;
    struct stream_flow *starved_next;
    struct stream_kept *kept_head, *kept_tail; /* copies of what waits in the source (keep.c) */
    size_t kept_bytes;
    uint64_t slow_ns;        /* no fault is on the flow: when its sink is slow; 0: it takes all */
    uint64_t charge;         /* pool bytes held, in the pipeline and in the ready queue */
    uint64_t queued_bytes;   /* data bytes of the same */
    uint64_t filled;         /* chunks so far */
    uint64_t gap;            /* number of the first chunk that a fault has dropped; 0: none */
    unsigned pending_seen;   /* while cut: bytes known to wait in the source's receive buffer */
    uint16_t from, to;       /* link */
    uint64_t logged;         /* Identifies the faults last logged. */
    uint64_t loss_change_ns; /* when loss_ppb will be another one */
    uint32_t loss_ppb;       /* of what comes in from the source, by its socket's filter */
    uint16_t loss_slot;      /* of the fault that this counts for */
    uint8_t way;             /* STREAM_UP or STREAM_DOWN */
    bool slow_checked;       /* slow_ns has been put off for what waits */
    bool chained;            /* the pipeline has stages */
    bool piped;              /* and units must cross them */
    bool cut;
    bool forgotten; /* An idle timeout has cut this flow. */
    bool blocked;   /* the sink takes no more until epoll says so */
    bool starved;   /* wants to read, has no memory to; on the plane's list */
    bool ended;     /* FIN or RST has come: nothing more to read */
    bool stopped;   /* the last chunk that a fault lets pass has been delivered */
    bool reset_due;
    bool fin_due; /* FIN is in the ready queue, or sent */
    bool fin_sent;
    bool log_pending; /* Its current faults are not logged yet. */
};

enum stream_state {
    STREAM_FREE, /* on the free list */
    STREAM_HELD, /* accepted on a cut link or with an accept delay, not dialled */
    STREAM_DIALLING,
    STREAM_OPEN,
    STREAM_CLOSING, /* a fault ends it */
};
enum { STREAM_UP, STREAM_DOWN, STREAM_FLOWS }; /* client->server, server->client */
enum { STREAM_CLIENT, STREAM_SERVER, STREAM_ENDS };

/* What a fault wants done with a connection. */
enum stream_ending { STREAM_GOES_ON, STREAM_TO_CLOSE, STREAM_TO_RESET };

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
    enum stream_state state;                   /* set by stream_connection_enter alone */
    uint64_t number;                           /* in the log */
    const char *why;                           /* it has ended, for the log */
    enum stream_ending ending; /* done by the next stream_flow_pump of either flow */
    bool admitted;             /* no reject fault has refused it when it began */
    bool pipelines_ready;      /* they were initialised for this connection */
    struct stream_listener *listener;
    uint64_t serial; /* of the route, when the connection began */
    struct address peer;
    uint64_t sources_serial;          /* of the table in which the peer was looked up */
    uint64_t flow_key;                /* ordinal among the connections of its source and route */
    uint64_t begun_ns, begun_version; /* when, and under which plan */
    uint64_t dial_ns;                 /* not dialled before */
    uint16_t node;                    /* the client */
    struct resolver_waiter waiter;    /* DIALLING by name */
    struct stream_race *race;         /* It is set while DIALLING, once the name is resolved. */
    int dial_error;                   /* This is the -errno of the first attempt that failed. */
    /* HELD: dial_ns. CLOSING: when to stop waiting for the peers. */
    struct loop_timer timer;
    struct loop_timer idle_timer; /* It runs while an idle timeout applies. */
    uint64_t active_ns;           /* The connection was last seen to carry traffic then. */
    struct stream_end ends[STREAM_ENDS];
    struct stream_flow flows[STREAM_FLOWS];
};

struct stream_listener {
    struct stream_plane *plane;
    struct loop_watch watch;
    const struct route_spec *spec; /* NULL: slot not in use */
    uint64_t serial;
    bool seen;     /* scratch of apply */
    bool refusing; /* the kernel refuses all connections */
    bool tcp;
    bool filtered, filtered_cut; /* SYNs: some are lost; some by a cut */
    bool refused;                /* as of an end */
    bool small_segments;         /* are announced, for a loss may come */
    uint16_t loss_slot;          /* of the fault that loses SYNs */
    uint64_t filter_key[2];      /* identifies the program */
    int64_t dropped_seen;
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
    struct fault_pipeline *pipelines;       /* two per connection, untouched until a fault is met */
    struct stream_race *races, *free_races; /* There is room for one per connection. */
    uint32_t races_used;                    /* The others have never been touched. */
    uint32_t connections_max;
    uint32_t listed; /* so many are free or live; the rest is untouched until they are needed */
    struct stream_listener *listeners; /* by route slot */
    uint32_t listeners_end;            /* above the highest slot ever in use */
    bool accept_paused;
    struct loop_timer accept_timer; /* tries again when descriptors had run out */
    uint64_t accept_logged_ns;      /* when that was last in the log */
    struct stream_flow *starved;
    struct loop_timer starved_timer;
    uint64_t kept_charge;           /* pool bytes of all flows' copies */
    struct stream_filters *filters; /* NULL: cuts are stalls only */
    _Atomic uint64_t open_count, total_count;
    unsigned char scratch[STREAM_SCRATCH_BYTES];
};

/* Functions that return bool return false when the connection is gone, unless they say something
 * else. */

/* state.c */

void stream_connection_enter(struct stream_connection *connection, enum stream_state state);
/* Logs a debug line about the connection. */
#define stream_report(connection, ...) log_report((connection)->number, __VA_ARGS__)
/* What the flow meets, if that is something else than before. */
void stream_flow_report(struct stream_flow *flow);
const char *stream_end_name(const struct stream_end *end); /* "client" or "server" */

/* idle.c */

/* Schedules a check of the connection's idle timeouts after a change of its faults. */
void stream_connection_watch_idle(struct stream_connection *connection);

/* connection.c */

/* Takes an accepted socket. The table must have room (plane->free). */
void stream_connection_begin(struct stream_listener *listener, int fd, const struct address *peer);
/* Links, cuts and faults from the plane's plan and table. */
void stream_connection_apply(struct stream_connection *connection);
/* Both sockets closed (reset: with RST), everything held is dropped, the slot is free. why: for the
 * log. */
void stream_connection_end(struct stream_connection *connection, bool reset, const char *why);
/* What each socket is watched for, from the state; after every change of state. */
void stream_connection_update(struct stream_connection *connection);
/* The socket is closed; the flows stay. Fine when it is gone already. */
void stream_end_close(struct stream_end *end, bool reset);
/* Watches its socket. 0 or -errno. */
int stream_end_watch(struct stream_end *end, uint32_t events);
/* The peer of `end` has reset it, or it failed. */
bool stream_end_reset(struct stream_end *end);
/* Handles a reset that a write discovered. The peer's earlier data is read first, as it would have
 * been if the event had come first. */
bool stream_end_broken(struct stream_end *end);

/* dial.c */

/* Dials the upstream of a held connection unless the link is cut, the accept delay is not over, or
 * a reject fault refuses it. The connection may be gone after. */
void stream_connection_dial(struct stream_connection *connection);
/* The plan has cut the link of a connection that is DIALLING: HELD again, unless the upstream has
 * answered already. True: it is HELD. */
bool stream_connection_put_off(struct stream_connection *connection);
/* Handles the result of a connection attempt. The connection may be gone afterwards. */
void stream_end_dialled(struct stream_end *end);
/* Cancels the lookup and closes all attempts except the one in the server end. */
void stream_connection_stop_dialling(struct stream_connection *connection);

/* admission.c */

/* Describes the flow for its pipeline and for admission. */
struct fault_flow stream_connection_describe(const struct stream_connection *connection);
/* Once, before dialling: false when it is refused, which is counted. Sets dial_ns. */
bool stream_connection_admit(struct stream_connection *connection);
/* A new plan's chain of the upstream direction: what does it do to a connection that is there? */
void stream_connection_review(struct stream_connection *connection,
                              const struct fault_entry *entries, size_t count);
/* Whether the fault refuses each and every connection that meets it. */
bool stream_fault_refuses_all(const struct ruleset_fault *fault);

/* close.c */

/* Begins what connection->ending says. The connection is CLOSING afterwards, its flows' timers are
 * armed for the rest. */
void stream_connection_close(struct stream_connection *connection);
/* Closes what has nothing more to do; ends the connection when that is both sockets. */
bool stream_connection_settle(struct stream_connection *connection);
/* Reads and throws away what the source still sends. */
bool stream_flow_drain(struct stream_flow *flow);
/* The peers have had their time. */
void stream_connection_stop_lingering(struct stream_connection *connection);

/* flow.c */

/* Cuts or heals the flow, as the plan and its idle timeouts require. */
void stream_flow_update_cut(struct stream_flow *flow);
void stream_flow_init(struct stream_flow *flow, struct stream_connection *connection, uint8_t way,
                      struct stream_end *source, struct stream_end *sink);
/* Takes the link's counters, cut and faults. Makes no system call: what follows from a change (to
 * write, to watch for something else, to count) is left to the flow's timer in this turn. */
void stream_flow_apply(struct stream_flow *flow, uint16_t from, uint16_t to);
bool stream_flow_wants_read(const struct stream_flow *flow);  /* true: it does */
bool stream_flow_wants_write(const struct stream_flow *flow); /* the same */
/* Runs the flow's end if it has come, writes what is ready unless it is blocked, arms the timer. */
bool stream_flow_pump(struct stream_flow *flow);
/* Queues the end of the stream behind what is in flight. */
void stream_flow_push_end(struct stream_flow *flow, enum stream_chunk_kind kind);
/* Gives back all it holds. cause: of the drop; FAULT_CAUSES when no fault did it. */
void stream_flow_discard(struct stream_flow *flow, enum fault_cause cause);
/* Counts bytes that have come in while cut. */
void stream_flow_count_held(struct stream_flow *flow);

/* read.c */

bool stream_flow_read(struct stream_flow *flow);

/* keep.c */

/* Whether what comes in is held back in the source's socket by a fault, a cut or a slow sink. */
bool stream_flow_keeps(const struct stream_flow *flow);
/* Copies what waits there, if so. */
void stream_flow_keep(struct stream_flow *flow);
/* slow_ns has come: much that waits puts it off. */
void stream_flow_check_slow(struct stream_flow *flow);
/* The next bytes of the source are in the buffer, peeked at or consumed: what was kept of them
 * takes their place. */
void stream_flow_restore(struct stream_flow *flow, unsigned char *bytes, size_t length,
                         bool consumed);
/* Gives back all that the flow, or every flow, has kept. */
void stream_flow_forget(struct stream_flow *flow);
void stream_plane_forget(struct stream_plane *plane);

/* write.c */

/* Writes from the ready queue; *more: there is more to write at once. */
bool stream_flow_write(struct stream_flow *flow, bool *more);
/* Whether a result of send or recv (-errno) means: later. */
bool stream_would_block(ssize_t result);

/* chunk.c */

unsigned char *stream_chunk_data(struct stream_chunk *chunk);
struct stream_chunk *stream_chunk_of(struct fault_unit *unit);
/* An empty chunk with room for so many bytes, charged to the flow. NULL: no memory. */
struct stream_chunk *stream_chunk_take(struct stream_flow *flow, uint32_t room);
/* The chunk holds `length` bytes now. It may move to a smaller block. Returns it. */
struct stream_chunk *stream_chunk_fill(struct stream_flow *flow, struct stream_chunk *chunk,
                                       uint32_t length);
/* A filled chunk with a copy of the bytes. The caller has made sure that there is a block for
 * `room` (>= length) bytes, if not one of just the right size. */
struct stream_chunk *stream_chunk_copy(struct stream_flow *flow, const unsigned char *bytes,
                                       uint32_t length, uint32_t room);
/* What is left of its bytes was not sent and never will be. Ends are left alone. */
void stream_chunk_drop(struct stream_flow *flow, struct stream_chunk *chunk,
                       enum fault_cause cause);
/* Drops only the bytes from `length` on, and keeps the chunk. */
void stream_chunk_truncate(struct stream_flow *flow, struct stream_chunk *chunk, uint32_t length);
/* Gives the block back. */
void stream_chunk_release(struct stream_flow *flow, struct stream_chunk *chunk);
/* Bytes that were received and are not sent; cause FAULT_CAUSES: no fault's doing. */
void stream_flow_count_dropped(struct stream_flow *flow, uint64_t bytes, enum fault_cause cause);

void stream_ready_append(struct stream_flow *flow, struct stream_chunk *chunk);
struct stream_chunk *stream_ready_next(const struct stream_chunk *chunk);
void stream_ready_pop(struct stream_flow *flow);

/* listener.c */

/* Finishes the work that must happen under the active plan before another replaces it. */
void stream_listeners_leave_plan(struct stream_plane *plane);
/* Listeners of the table's routes, and whether they refuse. */
void stream_listeners_apply(struct stream_plane *plane);
void stream_plane_resume_accept(struct stream_plane *plane);
void stream_plane_on_accept_timer(struct loop_timer *timer);

/* filters.c */

struct stream_filters *stream_filters_create(struct stream_plane *plane); /* NULL: no memory */
void stream_filters_destroy(struct stream_filters *filters);              /* NULL is fine */
/* Sets the filter that the cut and the loss of end->in ask for. */
void stream_end_filter(struct stream_end *end);
/* Before it is closed. */
void stream_end_unfilter(struct stream_end *end);
/* Stops the keep-alive probes that severd sends after a cut. */
void stream_end_stop_probing(struct stream_end *end);
/* Counts what the kernel has dropped; before the socket is closed. */
void stream_end_count_dropped(struct stream_end *end);
/* Leaves the socket as it was found. */
void stream_listener_unfilter(struct stream_listener *listener);

/* segments.c; for TCP */
/* Has new connections of the listener use segments of Ethernet when a loss may meet one of them, or
 * (losses: whether the plan has any) not any more; and leaves the socket as it was found. */
void stream_listener_announce(struct stream_listener *listener, bool losses);
void stream_listener_unannounce(struct stream_listener *listener);
/* Announces the segment size on an end that is about to be connected. */
void stream_end_announce(struct stream_end *end);
/* The segments that losses of the end are drawn for, in bytes. */
uint32_t stream_end_segment_bytes(const struct stream_end *end);

/* plane.c */

/* The flow wants to read and finds no memory: it is tried again when there may be some. */
void stream_plane_starve(struct stream_plane *plane, struct stream_flow *flow);
void stream_plane_leave_starved(struct stream_plane *plane, struct stream_flow *flow);
/* Memory was given back: flows that wait for it are tried again in this turn. */
void stream_plane_feed_starved(struct stream_plane *plane);

#endif
