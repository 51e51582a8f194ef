/* A ruleset is the whole active configuration, as one plain value with a version number.
 *
 * It defines the vocabulary that all programs share: node, link, route, fault, partition and clock.
 * A ruleset has no behaviour. It is copied, changed, validated as a whole and handed over, and
 * workers read its compiled form (plan.h). A name has 1 to 63 bytes (127 for a fault) of printable
 * UTF-8 and does not begin with '-'. Node names use only [A-Za-z0-9_.-], and must not consist only
 * of dots.
 *
 * A ruleset owns its arrays. A zero-initialised ruleset is valid and empty. */
#ifndef SEVER_FAULT_RULESET_H
#define SEVER_FAULT_RULESET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proxy/base/clock_rule.h"
#include "proxy/base/error.h"
#include "proxy/fault/type_list.h"

enum {
    RULESET_NAME_MAX = 64,        /* Text sizes are in bytes, and include the NUL. */
    RULESET_FAULT_NAME_MAX = 128, /* Toxiproxy's API names its faults "ROUTE/TOXIC". */
    RULESET_ADDRESS_MAX = 272,    /* "host:port", "[v6]:port", "unix:/path" */
    RULESET_MATCH_MAX = 256,      /* a libpcap filter expression */
    RULESET_NODES_MAX = 128,
    RULESET_NODE_ADDRESSES_MAX = 4,
    RULESET_ROUTES_MAX = 4096,
    RULESET_FAULTS_MAX = 16384,
    RULESET_PARTITIONS_MAX = 1024,
    RULESET_LINKS_MAX = 1 << 18, /* the total over all partitions, to bound memory */
    RULESET_OWN_MAX = 8,         /* the number of elements in ruleset_fault.own */
    RULESET_TABLES_MAX = 64,
    RULESET_RANGES_MAX = 512,     /* the address ranges of groups */
    RULESET_VALUES_MAX = 1 << 22, /* the total over all tables */
};

/* ruleset_check enforces these limits on parameters. */
#define RULESET_DELAY_NS_MAX UINT64_C(3600000000000)         /* one hour, for delay and jitter */
#define RULESET_PROBABILITY_MAX UINT32_C(1000000000)         /* 100 %, in parts per billion */
#define RULESET_RATE_MAX UINT64_C(1000000000000)             /* bytes per second */
#define RULESET_BURST_MAX (UINT64_C(1) << 30)                /* bytes */
#define RULESET_QUEUE_MAX (UINT64_C(1) << 30)                /* bytes */
#define RULESET_PACKETS_MAX UINT32_C(1000000)                /* packets in a queue */
#define RULESET_PIECE_MAX (UINT64_C(1) << 30)                /* bytes of a slicer's piece */
#define RULESET_LIMIT_MAX (UINT64_C(1) << 62)                /* bytes of limit_data */
#define RULESET_CONNECTIONS_MAX UINT32_C(1000000000)         /* the limit of first_connections */
#define RULESET_POINT_MAX UINT32_C(1000000000)               /* requests or bytes */
#define RULESET_SPAN_NS_MAX (UINT64_C(365) * 86400000000000) /* a year */

enum ruleset_node_kind { RULESET_NODE_MEMBER, RULESET_NODE_CLIENT };

struct ruleset_node {
    char name[RULESET_NAME_MAX];
    enum ruleset_node_kind kind;
    /* Routes recognize the node's connections by these source addresses, which have no port. */
    char addresses[RULESET_NODE_ADDRESSES_MAX][RULESET_ADDRESS_MAX];
    size_t address_count;
};

struct ruleset_words {
    struct ruleset_word {
        char text[RULESET_NAME_MAX];
    } *items;
    size_t count;
};

/* A group is a client node that, as the end of a link, stands for itself and for its members. It
 * does not stand for the members of those. Its name may be one that ruleset_group_kind_of accepts,
 * it may be both ends of a link, and "*" does not match it. Only Kubernetes has groups. */
struct ruleset_members {
    char name[RULESET_NAME_MAX];
    struct ruleset_words nodes;
    struct ruleset_words ranges; /* These addresses and CIDRs belong to the group's own node. */
};

enum ruleset_group_kind {
    RULESET_GROUP_NONE,
    RULESET_GROUP_POD,
    RULESET_GROUP_DEPLOYMENT,
    RULESET_GROUP_STATEFULSET,
    RULESET_GROUP_DAEMONSET,
    RULESET_GROUP_HOST,
    RULESET_GROUP_ZONE,
    RULESET_GROUP_SELECTOR,
    RULESET_GROUP_NAMED, /* group/NAME, which a definition gives its members */
    RULESET_GROUP_SERVICE,
    RULESET_GROUP_RANGE,
    RULESET_GROUP_KINDS
};

/* A link is directed, joins two different nodes, and is written "n1->n2". In a fault's target, "*"
 * stands for any node, so "*->n1" means every link to n1. Traffic from a node to itself uses no
 * link. */
struct ruleset_link {
    char from[RULESET_NAME_MAX];
    char to[RULESET_NAME_MAX];
};

enum { RULESET_PORTS_MAX = 32 };

struct ruleset_ports {
    uint16_t list[RULESET_PORTS_MAX];
    size_t count;
};

enum ruleset_protocol { RULESET_TCP, RULESET_UDP };

struct ruleset_route {
    char name[RULESET_NAME_MAX];
    enum ruleset_protocol protocol;
    char listen[RULESET_ADDRESS_MAX];
    char upstream[RULESET_ADDRESS_MAX];
    /* Names the connecting node. If it is "", the peer's source address identifies the node. A peer
     * with an unknown address is on no link, so only the route's own faults affect it. */
    char from[RULESET_NAME_MAX];
    char to[RULESET_NAME_MAX]; /* the node at the upstream address, or "" */
    bool enabled;
    /* If this is set, every worker listens (SO_REUSEPORT), and the kernel distributes connections
     * by a hash of their addresses. Otherwise one worker accepts them in order, so the k-th
     * connection is the same in each run. Unix sockets cannot be spread. */
    bool spread;
    /* If this is set, a connection whose upstream is unreachable ends with FIN, so the peer's
     * connect always succeeds. Otherwise it ends with RST, which may make connect fail. UDP routes
     * cannot set it. */
    bool close_unreached;
    /* If this is set, a peer's connect fails while a local upstream is not listening. */
    bool follow_upstream;
    /* Unless this is "", the route continues a link of the lab. It binds no port, and receives
     * connections that have already crossed the switch on this socket (io/handover.h). */
    char handover[RULESET_NAME_MAX];
};

/* Limits the lifetime of a fault or partition. severd removes it when it expires. */
struct ruleset_span {
    uint64_t for_ns;  /* the lifetime, or 0 for no expiry */
    uint64_t ends_ns; /* the monotonic expiry time, or 0 until severd sets it; never serialized */
};

/* A partition is a named set of cut links. A link is open only if no partition contains it. A split
 * of many nodes has thousands of links, so each is stored as a pair of indexes into `ends`. That
 * array lists each node of those links once, and never contains "*". */
struct ruleset_partition {
    char name[RULESET_NAME_MAX];
    char (*ends)[RULESET_NAME_MAX];
    size_t end_count;
    struct ruleset_pair {
        uint32_t from, to;
    } *links;
    size_t link_count;
    /* severd records the requester here: "severctl", "sever" or "api". */
    char set_by[RULESET_NAME_MAX];
    int64_t set_at_ns; /* the wall-clock time, set by severd */
    struct ruleset_span span;
};

#define RULESET_FAULT_TYPE(NAME, name) RULESET_##NAME,
enum ruleset_fault_type { RULESET_FAULT_TYPE_LIST(RULESET_FAULT_TYPE) RULESET_FAULT_TYPES };
enum ruleset_distribution {
    RULESET_UNIFORM,
    RULESET_NORMAL,
    RULESET_PARETO,
    RULESET_PARETONORMAL,
    RULESET_TABLE, /* a table of the ruleset in netem's format, where 8192 means 1 * jitter */
    RULESET_DISTRIBUTIONS
};
enum ruleset_loss_model {
    RULESET_LOSS_RANDOM,
    RULESET_LOSS_GILBERT_ELLIOTT,
    RULESET_LOSS_MARKOV, /* 4 states, netem's `loss state` */
    RULESET_LOSS_EVERY,  /* the n-th, 2n-th, ... unit */
    RULESET_LOSS_MODELS
};
/* A reject fault answers the sender in one of these ways. */
enum ruleset_reply {
    RULESET_REPLY_REFUSED, /* TCP gets a RST, and other protocols get ICMP port unreachable. */
    RULESET_REPLY_HOST_UNREACHABLE,
    RULESET_REPLY_NETWORK_UNREACHABLE,
    RULESET_REPLIES
};
/* On a route, upstream means client->server, and downstream means server->client. */
enum ruleset_direction { RULESET_BOTH, RULESET_UPSTREAM, RULESET_DOWNSTREAM };

/* A point is the place in a connection at which a fault begins (pipeline_point.c). Both numbers
 * count from 1, and at most one of them is set. */
struct ruleset_point {
    uint32_t request; /* a request, or on UDP the only datagram that is affected */
    uint32_t at_byte; /* a byte that the client sends */
    bool once;        /* Only the first connection that reaches the point is affected. */
    /* The requests of all connections, open or new, are counted together from when the fault is
     * set. With a fingerprint (requests.h), only those that have it count. */
    bool from_now;
    uint32_t fingerprint;
};

/* Probabilities are parts per billion (_ppb), at most RULESET_PROBABILITY_MAX. A correlation is how
 * likely the previous draw is to be repeated (pipeline.h). */
struct ruleset_fault {
    char name[RULESET_FAULT_NAME_MAX]; /* unique in the ruleset */
    enum ruleset_fault_type type;
    /* The target is `link` if `route` is "", and otherwise that route in `direction`. */
    struct ruleset_link link;
    bool both_ways; /* The link is written "n1<->n2". Each direction draws independently. */
    char route[RULESET_NAME_MAX];
    enum ruleset_direction direction;

    /* These restrict the fault to certain connections (or UDP sessions), times and units. */
    /* The fault spares this share of connections (1 - toxicity). The seed decides it once for each
     * connection and direction. */
    uint32_t spared_ppb;
    /* It affects only this many new connections, or all if this is 0. */
    uint32_t first_connections;
    uint32_t
        connection; /* It affects only this new connection, counted from 1, unless this is 0. */
    struct ruleset_point point;
    bool open_now;     /* It affects only the connections that began before it was set. */
    uint64_t after_ns; /* It affects a connection only once that has been open for this long. */
    /* This libpcap expression selects packets or datagrams, but not streams. "" selects all. */
    char match[RULESET_MATCH_MAX];

    union {
        struct {
            uint64_t delay_ns;
            /* This is the half-width for uniform, sigma for normal, and netem's scale for the
             * others. */
            uint64_t jitter_ns;
            enum ruleset_distribution distribution;
            char table[RULESET_NAME_MAX]; /* used only with RULESET_TABLE */
            uint32_t correlation_ppb;     /* the correlation of successive jitter draws */
            bool reorder;                 /* Datagrams may overtake earlier ones. */
        } latency;
        struct {
            enum ruleset_loss_model model;
            uint32_t probability_ppb; /* used by the random model */
            uint32_t correlation_ppb; /* used by the random model */
            /* The Gilbert-Elliott model has two transition probabilities, and a loss probability
             * for each state. */
            uint32_t to_bad_ppb, to_good_ppb, lost_in_bad_ppb, lost_in_good_ppb;
            /* These are the Markov model's transition probabilities. State 1 is good, 2 is good
             * within a burst, 3 is lost within a burst, and 4 is an isolated loss (Salsano,
             * Ludovici, Ordine 2009). */
            uint32_t p13_ppb, p31_ppb, p32_ppb, p23_ppb, p14_ppb;
            uint32_t every; /* Every n-th unit is lost, where n >= 1. */
        } loss;
        struct {
            uint64_t bytes_per_s; /* At 0, nothing passes. */
            uint64_t burst_bytes; /* At 0, units leave exactly at the rate. */
            /* Above this backlog, datagrams are dropped and streams are not read. 0 selects the
             * default. */
            uint64_t queue_bytes;
            /* Limits the number of queued datagrams, unless it is 0. It replaces the default limit
             * in bytes, but not an explicit queue_bytes. A shared rate cannot use it. */
            uint32_t queue_packets;
            bool shared; /* The rate is the total for the route, and not per connection. */
        } rate;
        struct {
            char table[RULESET_NAME_MAX]; /* a mahimahi trace of delivery times in ms */
            uint64_t queue_bytes;         /* See rate.queue_bytes. */
            uint32_t queue_packets;       /* See rate.queue_packets. */
        } trace;
        struct {
            uint64_t up_ns,
                down_ns; /* Both are above 0. The link starts up when the fault is set. */
            /* Each change comes up to this much early or late. It is at most half the shorter of
             * up_ns and down_ns. */
            uint64_t jitter_ns;
        } flap;
        struct {
            uint32_t probability_ppb; /* per datagram, or per 1460-byte block of a stream */
            uint32_t correlation_ppb;
            bool repair; /* Packet checksums are recomputed. On routes they are always valid. */
        } corrupt;
        struct {
            uint32_t probability_ppb;
            uint32_t correlation_ppb;
        } duplicate;
        struct {
            uint32_t probability_ppb;
            uint32_t correlation_ppb;
            uint64_t delay_ns; /* the time for which a selected datagram is held, above 0 */
        } reorder;
        struct {
            uint32_t probability_ppb;
            uint64_t bytes; /* the maximum length of a selected datagram */
            bool repair;    /* Packet checksums and length fields are recomputed. */
        } truncate;
        struct {
            uint64_t average_bytes;   /* 0 disables slicing. */
            uint64_t variation_bytes; /* A piece has average +- variation bytes, at least 1. */
            uint64_t delay_ns;        /* the pause between pieces */
        } slicer;
        struct {
            uint64_t delay_ns; /* how long the end of the stream is held */
        } slow_close;
        struct {
            /* All data is dropped, and the connection is closed this long after the fault first
             * applies, or never for 0. Removing the fault also closes it. */
            uint64_t timeout_ns;
            bool idle; /* Data restarts the timeout, and the end of the stream closes at once. */
        } timeout;
        struct {
            /* The connection is reset this long after the fault first applies. */
            uint64_t timeout_ns;
            bool wait_for_data; /* The timeout starts with the first data or the stream's end. */
            bool silent;        /* Until the reset, the connection acknowledges nothing. */
        } reset_peer;
        struct {
            uint64_t bytes; /* A connection is closed after this many bytes in one direction. */
        } limit_data;
        struct {
            uint64_t delay_ns; /* the time between accepting and connecting to the upstream */
        } accept_delay;
        struct {
            uint32_t probability_ppb; /* per new connection or datagram */
            enum ruleset_reply with;
            bool count_first; /* A TCP route drops and counts one SYN before it refuses. */
        } reject;
        struct {
            uint64_t bytes;  /* This is the largest IP packet that passes. */
            bool black_hole; /* The sender of a larger packet gets no ICMP error. */
        } mtu;
        struct {
            char name_pattern[128];
            char rcode[16], address[64]; /* Exactly one of these two and `silence` is set. */
            bool silence;
        } dns;
        /* A type whose parameters are used only in its own file keeps one in each element, and
         * names the indexes there. Only the types above need members of their own. */
        union {
            uint64_t ns, bytes, bytes_per_s;
            int64_t offset_ns, drift_ppb;
            uint32_t ppb, count;
            bool flag;
        } own[RULESET_OWN_MAX];
    };
    char set_by[RULESET_NAME_MAX];
    int64_t set_at_ns;
    struct ruleset_span span;
};

/* A table is a named list of numbers, of one of two kinds.
 * - A delay distribution (netem's .dist) has at least two values from -32768 to 32767, in any
 *   order.
 * - A link trace (mahimahi) lists non-decreasing times in milliseconds, the last above 0. Each is
 *   an opportunity to send 1500 bytes, and the trace repeats when it ends. */
struct ruleset_table {
    char name[RULESET_NAME_MAX];
    int32_t *values; /* Inside a ruleset, these are read-only and shared with its copies. */
    size_t count;
};

struct ruleset_clock {
    char node[RULESET_NAME_MAX];
    struct clock_rule rule;
};

struct ruleset {
    uint64_t version; /* severd increments this with each change. */
    uint64_t seed;    /* the seed for all random decisions */
    /* In a cluster, these ports of the hosts lead to no node, so their traffic is no bypass. */
    struct ruleset_ports host_ports;
    struct ruleset_node *nodes;
    size_t node_count;
    struct ruleset_members *groups;
    size_t group_count;
    struct ruleset_route *routes;
    size_t route_count;
    struct ruleset_partition *partitions;
    size_t partition_count;
    struct ruleset_fault *faults; /* Faults are chained in this order. */
    size_t fault_count;
    struct ruleset_clock *clocks; /* at most one per node */
    size_t clock_count;
    struct ruleset_table *tables;
    size_t table_count;
};

void ruleset_free(struct ruleset *ruleset); /* Leaves the ruleset empty. */
/* Overwrites *to with a deep copy. */
void ruleset_copy(struct ruleset *to, const struct ruleset *from);

/* These append a deep copy and return a pointer to it, which is valid until the next append or
 * removal. They validate nothing, so call ruleset_check afterwards. */
struct ruleset_node *ruleset_add_node(struct ruleset *ruleset, const struct ruleset_node *node);
struct ruleset_route *ruleset_add_route(struct ruleset *ruleset, const struct ruleset_route *route);
struct ruleset_fault *ruleset_add_fault(struct ruleset *ruleset, const struct ruleset_fault *fault);
struct ruleset_partition *ruleset_add_partition(struct ruleset *ruleset,
                                                const struct ruleset_partition *partition);
/* Replaces the table of that name, or adds it. */
struct ruleset_table *ruleset_set_table(struct ruleset *ruleset, const struct ruleset_table *table);
/* Sets the node's clock rule. A rule that means true time removes the node's entry. */
void ruleset_set_clock(struct ruleset *ruleset, const struct ruleset_clock *clock);

/* These return NULL if the name is not found. */
struct ruleset_node *ruleset_find_node(const struct ruleset *ruleset, const char *name);
struct ruleset_route *ruleset_find_route(const struct ruleset *ruleset, const char *name);
struct ruleset_fault *ruleset_find_fault(const struct ruleset *ruleset, const char *name);
struct ruleset_partition *ruleset_find_partition(const struct ruleset *ruleset, const char *name);
const struct ruleset_clock *ruleset_find_clock(const struct ruleset *ruleset, const char *node);
struct ruleset_table *ruleset_find_table(const struct ruleset *ruleset, const char *name);

/* Classifies a name such as deployment/api, app=db,role!=primary, zone/a or 10.0.0.0/8. */
enum ruleset_group_kind ruleset_group_kind_of(const char *name);
/* Returns whether this kind of group consists of pods, and not of addresses. */
static inline bool ruleset_group_kind_has_pods(enum ruleset_group_kind kind)
{
    return kind != RULESET_GROUP_NONE && kind != RULESET_GROUP_SERVICE &&
           kind != RULESET_GROUP_RANGE;
}
/* Returns the length of the group's name at the start of a list or link, or 0 if there is none. */
size_t ruleset_group_name_length(const char *text);
/* Returns what precedes this name in a list. A bare comma would join two label selectors. */
const char *ruleset_name_separator(const char *next);
/* Returns the group, after adding it and its node if necessary. */
struct ruleset_members *ruleset_add_group(struct ruleset *ruleset, const char *name);
struct ruleset_members *ruleset_find_group(const struct ruleset *ruleset, const char *name);
void ruleset_words_add(struct ruleset_words *words, const char *text); /* Skips a duplicate. */
/* Returns whether the end of a link is this node, or a group that contains it. */
bool ruleset_end_covers(const struct ruleset *ruleset, const char *end, const char *node);

/* These compare two entries, including their lifetime (for_ns) and the order of a partition's
 * links. They ignore the name, set_by and set_at_ns. */
bool ruleset_same_fault(const struct ruleset_fault *a, const struct ruleset_fault *b);
bool ruleset_same_partition(const struct ruleset_partition *a, const struct ruleset_partition *b);
bool ruleset_same_table(const struct ruleset_table *a, const struct ruleset_table *b);

/* Fills *error with "there is no node 'n9' (nodes: n1, n2)", and returns `code`. A long list of
 * nodes is shortened. */
[[nodiscard]]
int ruleset_no_such_node(const struct ruleset *ruleset, const char *name, int code,
                         const char *place, struct error *error);

/* These return whether the entry existed. ruleset_check fails if anything still refers to a removed
 * node. */
bool ruleset_remove_node(struct ruleset *ruleset, const char *name);
bool ruleset_remove_route(struct ruleset *ruleset, const char *name);
bool ruleset_remove_fault(struct ruleset *ruleset, const char *name);
bool ruleset_remove_partition(struct ruleset *ruleset, const char *name);
bool ruleset_remove_table(struct ruleset *ruleset, const char *name);

/* These edit a single partition, which starts zeroed except for its name. _add_link skips a
 * duplicate link, but _add_links does not check for them. _remove_node also removes the node's
 * links. _copy gives *to its own arrays, even if it was a shallow copy of *from. */
void ruleset_partition_add_link(struct ruleset_partition *partition, const char *from,
                                const char *to);
void ruleset_partition_add_links(struct ruleset_partition *partition,
                                 const struct ruleset_link *links, size_t count);
void ruleset_partition_remove_node(struct ruleset_partition *partition, const char *node);
void ruleset_partition_copy(struct ruleset_partition *to, const struct ruleset_partition *from);
void ruleset_partition_free(struct ruleset_partition *partition); /* Leaves it without links. */
struct ruleset_link ruleset_partition_link(const struct ruleset_partition *partition, size_t index);

/* Fills *partition, which must be zeroed except for its name, with the links between the groups in
 * both directions. Nodes outside all groups are unaffected. Returns -EINVAL and changes nothing if
 * there are fewer than two groups, a group is empty, or a node is unknown or in two groups. */
struct ruleset_group {
    const char *const *names;
    size_t count;
};
[[nodiscard]]
int ruleset_partition_split(const struct ruleset *ruleset, const struct ruleset_group *groups,
                            size_t group_count, struct ruleset_partition *partition,
                            struct error *error);
/* Fills *partition with the links between `name` and every other member, in both directions.
 * Returns -EINVAL if the node is unknown or there is no other member. */
[[nodiscard]]
int ruleset_partition_isolate(const struct ruleset *ruleset, const char *name,
                              struct ruleset_partition *partition, struct error *error);

/* Validates all names, limits, references and parameter ranges. Returns 0, -EINVAL, -E2BIG,
 * -ENOMEM, or -EEXIST for a duplicate name, address, link or clock. The error's place is a JSON
 * path such as "faults[2].link".
 *
 * It also rejects a link from a node to itself, a partition without links, a fault with a direction
 * but no route, and a fault with both a link and a route. */
[[nodiscard]]
int ruleset_check(const struct ruleset *ruleset, struct error *error);

/* Parses "n1->n2", or "n1<->n2", which sets *both_ways. Either end may be "*". Returns 0 or
 * -EINVAL. */
[[nodiscard]]
int ruleset_parse_link(const char *text, struct ruleset_link *link, bool *both_ways,
                       struct error *error);
/* Formats a link into a buffer of RULESET_LINK_TEXT_MAX bytes, and returns the buffer. */
enum { RULESET_LINK_TEXT_MAX = 2 * RULESET_NAME_MAX + 4 };
const char *ruleset_format_link(const struct ruleset_link *link, bool both_ways, char *buffer);

/* Returns whether the fault type can act on routes of this protocol. Unix sockets count as TCP.
 * Loss acts on TCP only if the kernel lets severd drop segments. */
bool ruleset_fault_acts_on(enum ruleset_fault_type type, enum ruleset_protocol protocol);

/* Returns whether faults of this type act on a link that carries packets. */
bool fault_acts_on_packets(enum ruleset_fault_type type);
static inline bool ruleset_fault_has_point(const struct ruleset_fault *fault)
{
    return fault->point.request || fault->point.at_byte || fault->point.once;
}
/* Without a request or a byte, `once` stands for the next request on any connection. */
static inline bool ruleset_fault_counts_from_now(const struct ruleset_fault *fault)
{
    const struct ruleset_point *point = &fault->point;
    return point->from_now || (point->once && !point->request && !point->at_byte);
}
static inline bool ruleset_fault_is_silent(const struct ruleset_fault *fault)
{
    return fault->type == RULESET_RESET_PEER && fault->reset_peer.silent;
}
/* Returns whether two faults are restricted to the same connections, times and units. */
bool ruleset_same_reach(const struct ruleset_fault *a, const struct ruleset_fault *b);
/* Checks that a fault's restrictions suit each other and its type. Returns NULL, or an error
 * message with the invalid parameter in *key. */
const char *ruleset_check_reach(const struct ruleset_fault *fault, const char **key);
/* Returns whether a parameter keeps the fault from acting on streams: a match, an ICMP reply, or a
 * point for a type that does not act on a stream's data. */
bool ruleset_fault_needs_packets(const struct ruleset_fault *fault);
/* Returns whether a link's fault acts on the handover route that continues the link. The other
 * faults act in the lab's switch, so that none acts twice. */
bool ruleset_fault_follows_handover(const struct ruleset_fault *fault);

/* These convert enumerations to and from their names, such as "latency", "uniform" and "tcp". For
 * an unknown name, the parsers return -EINVAL and list the valid ones. */
const char *ruleset_fault_type_name(enum ruleset_fault_type type);
const char *ruleset_distribution_name(enum ruleset_distribution distribution);
const char *ruleset_loss_model_name(enum ruleset_loss_model model);
const char *ruleset_reply_name(enum ruleset_reply reply);
const char *ruleset_direction_name(enum ruleset_direction direction);
const char *ruleset_protocol_name(enum ruleset_protocol protocol);
const char *ruleset_node_kind_name(enum ruleset_node_kind kind);
[[nodiscard]]
int ruleset_parse_fault_type(const char *text, enum ruleset_fault_type *type, struct error *error);
[[nodiscard]]
int ruleset_parse_distribution(const char *text, enum ruleset_distribution *distribution,
                               struct error *error);
[[nodiscard]]
int ruleset_parse_loss_model(const char *text, enum ruleset_loss_model *model, struct error *error);
[[nodiscard]]
int ruleset_parse_reply(const char *text, enum ruleset_reply *reply, struct error *error);
[[nodiscard]]
int ruleset_parse_direction(const char *text, enum ruleset_direction *direction,
                            struct error *error);
[[nodiscard]]
int ruleset_parse_protocol(const char *text, enum ruleset_protocol *protocol, struct error *error);
[[nodiscard]]
int ruleset_parse_node_kind(const char *text, enum ruleset_node_kind *kind, struct error *error);

#endif
