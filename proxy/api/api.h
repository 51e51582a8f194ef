/* Serves the HTTP control API (proxy/doc/API.md) on the control thread.
 *
 * The API knows nothing of workers or of the data plane's sockets. It reads and changes rulesets
 * through struct api_backend, which the daemon provides. All calls happen on the control thread,
 * inside api_run. */
#ifndef SEVER_API_API_H
#define SEVER_API_API_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/address.h"
#include "proxy/base/error.h"
#include "proxy/fault/requests.h"
#include "proxy/fault/ruleset.h"
#include "proxy/wire/lab.h"

enum {
    API_CHECKS_MAX = 32,
    API_CHECK_FOUND_MAX = 192,
    API_CHECK_ADVICE_MAX = 400,
    API_NEWS_MAX = 256
};

enum { API_KINDS_MAX = 8 };

/* Holds a link's cumulative counters, summed over all workers. */
struct api_link_state {
    uint64_t units, bytes;
    uint64_t dropped_cut, dropped_loss, dropped_queue, dropped_reject, dropped_discard;
    uint64_t held_bytes, held_connections, connections, refused, significant, data;
    /* Counts a lab's rejected packets whose TCP RST or ICMP reply the rate limit suppressed. */
    uint64_t untold_reset, untold_unreachable;
    uint32_t
        kinds[API_KINDS_MAX]; /* the different kinds of its latest requests, followed by zeros */
};

/* Holds a route's counters since its creation. Index 0 is upstream (client to server), and 1 is
 * downstream. Received bytes that were neither sent nor dropped are still in flight. Only streams
 * count dropped bytes. */
struct api_route_state {
    uint64_t received_bytes[2], sent_bytes[2], dropped_bytes[2];
    uint64_t connections, ended; /* all connections or UDP sessions, and those that have ended */
    uint64_t untold;             /* Counts ICMP replies that the rate limit suppressed. */
    bool refusing;               /* The kernel refuses all connections, so they are not counted. */
    /* The kernel refused the filter, so partitions stall and loss has no effect. */
    bool unfiltered;
};

/* Describes where a fault takes effect. */
struct api_applied {
    const char *text; /* such as "all routes" or "udp routes only: ..." */
    bool effective;   /* The fault can act on some traffic. */
    bool noteworthy;  /* The text states a limit, a caveat or an unusual scope. */
};

/* Bucket i counts the values below 2^(i+1) ns that fit in no earlier bucket. */
enum { API_LATENESS_BUCKETS = 32 };

struct api_status {
    uint64_t uptime_ns;
    unsigned workers;
    uint64_t connections_open, connections_total;
    uint64_t limit_reached; /* the open connections when there last was no room for more, or 0 */
    uint64_t sessions_open, sessions_total;
    uint64_t buffer_bytes;         /* the memory used by data in flight */
    const char *cut_tcp, *cut_udp; /* how partitions work on TCP and UDP routes */
    const char *cut_lab;           /* how partitions work in the lab, or NULL if there is no lab */
    const char *cut_adopted; /* how partitions work on adopted nodes, or NULL if there are none */
    size_t lab_nodes;
    bool cut_tcp_stalls; /* whether partitions stall any TCP route instead of dropping segments */
    bool loss_tcp;       /* whether loss does anything on TCP routes */
    const char *clock_library, *clock_directory;
    uint64_t lateness_count, lateness_p50_ns, lateness_p99_ns, lateness_p999_ns;
    uint64_t lateness_sum_ns, lateness_buckets[API_LATENESS_BUCKETS];
    json_t *kubernetes; /* A gateway describes its cluster here. The reference is borrowed. */
};

/* Holds the result of checking one feature of this machine. The pointers are to static strings. */
struct api_check {
    const char *name;
    bool ok;
    bool needed; /* severd cannot work without this feature. The others are optional. */
    char found[API_CHECK_FOUND_MAX];
    const char *means;                 /* what the result means for severd's capabilities */
    char advice[API_CHECK_ADVICE_MAX]; /* what to do if it is not ok; otherwise "" */
};

enum api_lab_verb {
    API_LAB_UP,
    API_LAB_DOWN,
    API_LAB_ADD_NODE,
    API_LAB_REMOVE_NODE,
    API_LAB_MOVE_NODE,
    API_LAB_ADD_PORT,
    API_LAB_REMOVE_PORT,
};

/* Holds a requested change of the lab and its result. */
struct api_lab_change {
    enum api_lab_verb verb;
    struct wire_lab_wanted wanted; /* the argument of API_LAB_UP */
    struct wire_lab_member member; /* the argument of API_LAB_ADD_NODE */
    char name[RULESET_NAME_MAX];   /* the argument of API_LAB_REMOVE_NODE and API_LAB_MOVE_NODE */
    /* API_LAB_ADD_PORT sets `listen` to the bound address. API_LAB_REMOVE_PORT reads only
     * `listen`. */
    struct wire_lab_port port;
    char by[RULESET_NAME_MAX];
    struct wire_lab_node node; /* the node that was added */
    int result;                /* 0, or a negative errno that `error` explains */
    struct error error;
};

enum api_lab_event { API_LAB_NOTHING, API_LAB_STEP, API_LAB_NEWS, API_LAB_ENDED };

/* Controls the lab. Each change of its nodes is one atomic change of the ruleset. A change takes a
 * few milliseconds per node, or seconds on a slow machine, so it is asynchronous. Its work on the
 * control thread is divided into steps. */
struct api_lab {
    void (*get)(void *context, struct wire_lab *lab);
    bool (*has_node)(void *context, const char *name);
    /* Copies and starts a change. The previous one must have ended. Adding the first port also adds
     * the gateway node. Returns 0 or an immediate failure: -EEXIST if the lab or node exists,
     * -EINVAL with a place such as "subnet" or "nodes[2]", -EPERM with advice if this machine does
     * not allow labs, or -ENOENT if there is no such lab, node or port. */
    int (*begin)(void *context, const struct api_lab_change *change, struct error *error);
    /* While a step is pending, `waits` returns true and the descriptor, which never changes, is
     * readable. `step` performs it, and may change the ruleset once. It returns API_LAB_NEWS for an
     * unrequested event, which it describes in `text`, or API_LAB_ENDED when the change has
     * finished. */
    int (*poll_fd)(void *context);
    bool (*waits)(void *context);
    enum api_lab_event (*step)(void *context, char text[API_NEWS_MAX]);
    /* Returns the finished change, which is valid until the next one begins. */
    const struct api_lab_change *(*ended)(void *context);
    /* Lists at most WIRE_LAB_CONNECTIONS_MAX of the nodes' TCP connections, and sets *more to the
     * number omitted. */
    int (*connections)(void *context, struct wire_lab_connection *list, size_t *count, size_t *more,
                       struct error *error);
};

struct api;

/* Adopts existing containers and network namespaces as nodes. */
struct api_adoption {
    json_t *(*describe)(void *context);
    bool (*has_node)(void *context, const char *name); /* A NULL name matches any node. */
    /* Returns whether the user could control the containers without severd. */
    bool (*admits)(uid_t user);
    /* Adopts the targets. Without targets, releases the node, or all nodes if it is "". Only one
     * change may be in progress. */
    void (*begin)(void *context, json_t *targets, const char *node, const char *by);
    /* Call `run` when poll_fd is readable or due_ns has passed. It calls api_note_change and
     * api_note_adoption, and returns the result of the last change, or -EINPROGRESS. */
    int (*poll_fd)(void *context);
    uint64_t (*due_ns)(void *context);
    int (*run)(void *context, struct api *api, struct error *error);
};

struct capture; /* The backend defines this type. */

/* Selects the packets to capture. Without a node or a link, the whole lab is captured. */
struct api_capture_spec {
    const char *node;                /* the node to capture, or NULL */
    const struct ruleset_link *link; /* the link to capture, or NULL */
    bool both_ways;                  /* whether to include the link's reverse direction */
    const char *filter;              /* a filter expression, or "" */
    uint32_t snaplen;                /* the snapshot length, or 0 for the default */
};

enum {
    API_CAPTURE_BYTES = 1 << 17, /* the size of the read buffer, which fits any packet */
};

/* Captures the lab's packets in the pcapng format. */
struct api_captures {
    /* Returns -ENOENT if there is no lab or no such node (place "node" or "link"), -EINVAL (place
     * "filter" or "snaplen"), or -EBUSY if there are too many captures. */
    int (*open)(void *context, const struct api_capture_spec *spec, struct capture **capture,
                struct error *error);
    void (*close)(void *context, struct capture *capture);
    /* Reads whole blocks into a buffer of API_CAPTURE_BYTES. Returns 0 if none is ready. */
    size_t (*read)(void *context, struct capture *capture, uint64_t now_ns, void *buffer);
    /* Returns when data will be ready, or UINT64_MAX if wake_fd will signal that. */
    uint64_t (*due_ns)(void *context, struct capture *capture);
    bool (*is_over)(void *context, const struct capture *capture);
    /* Stops all captures. Each one is over once its remaining data has been read. */
    void (*end_all)(void *context);
    int (*wake_fd)(void *context);
    void (*take_wake)(void *context);
};

struct api_backend {
    void *context;
    /* Returns the active ruleset, which is valid until the next change. */
    const struct ruleset *(*current)(void *context);
    /* Validates and copies `next`, whose version is the current one. Returns 0 only once it is
     * active on every worker, with its version raised by one. Unchanged faults and partitions keep
     * their set_at_ns and set_by. For all others these are overwritten, set_by from `by`. A failure
     * (-EINVAL, -EEXIST, -EADDRINUSE, ...) changes nothing. */
    int (*change)(void *context, const struct ruleset *next, const char *by, struct error *error);
    void (*link_state)(void *context, const char *from, const char *to, struct api_link_state *out);
    uint64_t (*fault_touched)(void *context, const char *fault);
    uint64_t (*fault_significant)(void *context, const char *fault); /* This may be NULL. */
    /* Returns the log of requests, and the number that marks this fault's. It may be NULL. */
    const struct fault_requests *(*fault_requests)(void *context, const char *fault,
                                                   uint64_t *identity);
    /* The text of the result is valid until the next call. */
    struct api_applied (*fault_applied)(void *context, const struct ruleset_fault *fault);
    /* Returns the route's bound address, or "". `buffer` has ADDRESS_TEXT_MAX bytes. */
    const char *(*route_listening)(void *context, const char *route, char *buffer);
    /* Returns the path of the node's clock page, or "" if there is none. */
    const char *(*clock_page)(void *context, const char *node);
    void (*status)(void *context, struct api_status *out);
    void (*route_state)(void *context, const char *route, struct api_route_state *out);
    /* Probes this machine, writes at most API_CHECKS_MAX checks and returns their number. It takes
     * a few tenths of a second and leaves nothing behind. Calls run one at a time on a separate
     * thread, so they must not read state that a change modifies. */
    size_t (*doctor)(void *context, struct api_check checks[]);
    /* If this is set, it sees each /v1 request first, with the pattern of its path, and may refuse
     * it. A backend that refuses labs, captures, routes, clocks or checks omits their functions. */
    int (*screen)(void *context, const char *method, const char *pattern, json_t *body,
                  struct error *error);
    struct api_lab lab; /* These three interfaces also receive `context`. */
    struct api_adoption adoption;
    struct api_captures captures;
};

enum {
    API_SERVERS_MAX = 8, /* listening sockets */
    /* This limit is per listening socket. An extra connection closes the longest idle one. */
    API_CONNECTIONS_MAX = 256,
    API_BODIES_MAX = 64 << 20,     /* the total bytes of all request bodies being received */
    API_LISTENERS_MAX = 64,        /* subscribers to GET /v1/events */
    API_LISTENER_EVENTS_MAX = 256, /* A listener with more unsent events is disconnected. */
};

/* Starts serving on sockets from socket_listen, and takes ownership of them on success. `backend`
 * is copied, but the caller still owns its context. Returns -EINVAL unless there are 1 to
 * API_SERVERS_MAX sockets, or another negative errno if the server cannot start. */
[[nodiscard]]
int api_create(const struct api_backend *backend, const int *listeners, size_t listener_count,
               struct api **api, struct error *error);

struct api_options {
    /* Unless this is "", every request over TCP must carry it as a bearer token or as the password
     * of basic authentication, or it gets 401. Unix sockets rely on file permissions instead. */
    const char *token;
    bool any_host;        /* The Host header need not be a loopback name. */
    bool open_to_all;     /* Every client has the permissions of severd's user (permissions.h). */
    bool trust_user;      /* This user and root need no token for Toxiproxy's API. */
    bool tcp_read_only;   /* Changes are accepted only on Unix sockets. */
    bool proxy_metrics;   /* GET /metrics includes toxiproxy_proxy_*. */
    bool runtime_metrics; /* GET /metrics includes process_*. */
    const int *supervisor_fd; /* the socket of supervisor.h, or NULL */
    struct json_t *originals; /* those of the configuration file (toxiproxy/originals.h), or NULL */
};
/* Copies the options. Call this before the first api_run. By default, there is no token, and the
 * Host header must be a loopback name. */
void api_configure(struct api *api, const struct api_options *options);
void api_destroy(struct api *api); /* Also closes the listening sockets. NULL is allowed. */

/* Writes at most `size` descriptors for the caller's event loop, and returns their number. Call
 * api_run when one of them is readable or the deadline has passed. */
size_t api_poll_fds(const struct api *api, int *fds, size_t size);
/* Returns UINT64_MAX if there is no deadline. Call it again after api_run or api_note_change. */
uint64_t api_deadline_ns(const struct api *api, uint64_t now_ns);
void api_run(struct api *api, uint64_t now_ns);

/* Notifies listeners of a change that did not come through the API, such as one on SIGHUP. */
void api_note_change(struct api *api, const struct ruleset *before, const struct ruleset *after,
                     const char *by);
/* Notifies listeners that something has happened to an adopted node. */
void api_note_adoption(struct api *api, const char *text);

#endif
