/* The `workload` and `probes` sections of an experiment. Each kind of workload has a row in type.c
 * and a file chaos/workload/NAME.c. */
#ifndef SEVER_CHAOS_EXPERIMENT_WORKLOAD_H
#define SEVER_CHAOS_EXPERIMENT_WORKLOAD_H

#include "chaos/experiment/client.h"
#include "chaos/experiment/limits.h"
#include "chaos/experiment/node_set.h"
#include "proxy/fault/ruleset.h"

#define EXPERIMENT_WORKLOAD_LIST(WORKLOAD)                                                         \
    WORKLOAD(REGISTER, register), WORKLOAD(SET, set), WORKLOAD(LIST_APPEND, list_append),          \
        WORKLOAD(COUNTER, counter), WORKLOAD(RW_REGISTER, rw_register), WORKLOAD(BANK, bank),      \
        WORKLOAD(QUEUE, queue), WORKLOAD(LOG, log), WORKLOAD(UNIQUE_IDS, unique_ids),              \
        WORKLOAD(ECHO, echo), WORKLOAD(KV, kv), WORKLOAD(LONG_FORK, long_fork),                    \
        WORKLOAD(LOCK, lock), WORKLOAD(UNIQUE_KEYS, unique_keys)
#define EXPERIMENT_WORKLOAD(NAME, name) EXPERIMENT_##NAME
enum experiment_workload_kind {
    EXPERIMENT_WORKLOAD_LIST(EXPERIMENT_WORKLOAD),
    /* A file can't name these two. Sever has no clients of its own for them. */
    EXPERIMENT_PROBES,  /* Only the probes send requests. */
    EXPERIMENT_COMMAND, /* The user's command is the load. */
    EXPERIMENT_WORKLOADS,
    EXPERIMENT_NAMED_WORKLOADS = EXPERIMENT_PROBES
};

/* Where the clients are when a split or an isolation divides the nodes. */
enum experiment_client_side {
    EXPERIMENT_WITH_NODE,     /* Each is cut off together with its node. */
    EXPERIMENT_WITH_ALL,      /* They reach every node. */
    EXPERIMENT_WITH_MAJORITY, /* They reach only the largest group. */
};

/* The retry policy for requests that were refused or timed out. */
struct experiment_retry {
    uint64_t first_ns; /* the first delay, or 0 to disable retries */
    /* The delay doubles up to this limit. With 0, attempts begin `first_ns` apart. */
    uint64_t longest_ns;
    bool jitter; /* Each delay is shortened by a seeded random amount. */
};

/* Whether a retry repeats a write whose outcome is unknown, as part of the same operation. */
enum experiment_resend {
    EXPERIMENT_RESEND_NEVER,
    EXPERIMENT_RESEND_PLAIN,
    EXPERIMENT_RESEND_IN_SESSION
};

/* A rehearsal chooses no shorter timeout than this. */
#define EXPERIMENT_REHEARSED_TIMEOUT_NS UINT64_C(2000000000)

struct experiment_workload {
    enum experiment_workload_kind kind;
    char port[RULESET_NAME_MAX];
    /* Unless it is 0, an entry replaces that port. Only a wrap sets these, and no file can. */
    uint16_t node_ports[EXPERIMENT_NODES_MAX];
    char sentinel[RULESET_NAME_MAX]; /* the name of the sentinels' port, or "" */
    char final[RULESET_NAME_MAX];    /* the node for the final read, or "" for the leader */
    unsigned clients;                /* the number of clients, including the readers */
    unsigned readers;                /* the number of read-only clients, which come last */
    unsigned keys;
    unsigned rate_per_s;
    uint64_t timeout_ns;
    /* A run may measure how long its slower kind of request and its reads take without a fault. */
    uint64_t latency_ns, read_latency_ns;
    uint64_t tag_seed; /* A real run draws this, so that its values of `unique-keys` are new. */
    struct experiment_retry retry;
    enum experiment_resend resend;
    uint32_t hold_ms, lease_ms; /* These apply to locks. Without a lease, the second is 0. */
    unsigned weights[EXPERIMENT_MIX_MAX]; /* in the order of the workload type's mix (type.h) */
    enum experiment_client_side side;
    bool has_stated_side;       /* The file has the key `side`. */
    bool has_stated_timeout;    /* The file has the key `timeout`. */
    bool is_absent;             /* The experiment has no clients, no probes and no command. */
    bool holds_through_outages; /* The default hold is extended while the cluster is down. */
    bool has_long_holds;   /* Some locks are held for longer than a failover (workload/lock.c). */
    bool has_lease_margin; /* Clients stop relying on a lease shortly before its end. */
    bool collides;         /* In some slots, all clients send at the same moment. */
    bool renews;           /* Clients renew the lease while they hold a lock. */
    bool adds_one;         /* The system can only increment a counter by 1. */
    bool repeats_writes;   /* the key `exactly_once` (chaos/workload/repeats.h) */
    bool removes_keys;     /* The calibrated client has a `remove` (removals.h). */
    bool is_queue; /* A read removes a value, so only the audit reads. This implies the next. */
    bool is_insert_only;             /* The calibration has found that overwrites are rejected. */
    bool has_cold_keys;              /* The audit has the key `caches`. */
    bool has_late_effects;           /* It has the key `background`. */
    bool fails_over;                 /* After a failure, a client turns to the next node. */
    bool needs_fault;                /* The command is meant to fail without faults. */
    struct experiment_words command; /* used with EXPERIMENT_COMMAND */
    /* The workload of one probe has a client for each node, and these instead of a rate: */
    char probe[RULESET_NAME_MAX];
    uint64_t interval_ns;
    unsigned probes_in_flight; /* the limit on concurrent probes to one node */
    node_set skipped_nodes;    /* one bit for each node that the probe leaves out */
    node_set clientless;       /* The assignment of clients to nodes leaves these out. */
    /* With a calibrated client, the run reads the total of a counter or a bank before the load. */
    bool has_opening_total;
    int64_t opening_total;
    unsigned largest_transfer; /* The calibration of a bank sets this, and the next member. */
    bool allows_overdrafts;
};

/* A probe is a small workload of its own. Its request is the `ready` of its client. */
struct experiment_probe {
    struct experiment_workload workload;
    struct experiment_client client;
    bool is_health;   /* It runs the health check of each node, and has no client. */
    bool is_ports;    /* It asks the published ports, and has no client. A run adds it last. */
    bool names_nodes; /* It has the key `nodes`. */
    /* With either of these, Sever sends it itself. Its URL then begins with PROBE_URL_PREFIX. */
    bool only_connects;  /* It has the key `connect`, or the run has dropped its request. */
    int recorded_status; /* the key `recorded`, the fresh cluster's 4xx in its place, or 0 */
    bool follows_write;  /* the value of the key `after_write` */
};

/* Returns the nodes to which the clients are assigned round-robin. */
static inline node_set workload_nodes(const struct experiment_workload *workload, size_t node_count)
{
    return node_set_all(node_count) & ~workload->clientless;
}

#endif
