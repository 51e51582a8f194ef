/* The state that the files of the audit share. */
#ifndef SEVER_CHAOS_AUDIT_INTERNAL_H
#define SEVER_CHAOS_AUDIT_INTERNAL_H

#include "chaos/audit/audit.h"
#include "chaos/check/data/writes.h"
#include "chaos/check/liveness/service.h"
#include "chaos/experiment/times.h"

/* The result of the latest attempt to read all data of one node. */
struct audit_copy {
    bool is_garbage;
    char reason[HISTORY_REASON_MAX]; /* why the read failed, or the garbage that it returned */
    uint8_t *presence;               /* an enum writes_presence for each write */
    uint64_t digest;                 /* Nodes with the same data have the same digest. */
    struct writes_values elements;   /* the contents of the set, or of the key that was read last */
};

/* The services from AUDIT_PROBES on are the probes, in their order. */
enum { AUDIT_READS, AUDIT_WRITES, AUDIT_PROBES };
struct audit_service {
    size_t index;
    const struct experiment_workload *workload;
    struct account account; /* It has only the requests of the load. */
    struct duty duty;
    bool has_worked, is_fresh; /* A request of the load has succeeded, and one did so at its end. */
    /* A node that kept its clients waiting near the end must answer this fast. Others have 0. */
    uint64_t patience_ns[EXPERIMENT_NODES_MAX];
};

struct audit {
    struct audit_setup setup;
    const struct experiment *experiment;
    const struct audit_workload *workload; /* Only the final audit has this. */
    struct check_audit *findings;
    struct check_timeline timeline; /* It has only the periods and the nodes. */
    struct audit_service *services;
    struct writes writes;
    struct audit_copy copies[EXPERIMENT_NODES_MAX];
    node_set up;                /* the possible members that are running or starting */
    node_set running;           /* those of them that hold data */
    node_set members;           /* the nodes that are certainly members, and have to serve */
    node_set served;            /* the nodes that have answered a client of the workload */
    node_set down;              /* the members that were left down or paused, or have exited */
    node_set crashed;           /* the nodes that are down after a crash, even one after the load */
    node_set rival_leaders;     /* These have all kept leading, although only one node should. */
    bool had_restarts;          /* A node was restarted, so it may have lost data. */
    bool has_served;            /* A client or a probe got a response during the run. */
    uint64_t faults_end_ns;     /* when the last fault ended */
    uint64_t deadline_ns;       /* The cluster must serve by this time. */
    uint64_t slowest_ns;        /* the longest time that a successful request of the audit took */
    uint64_t timeout_ns;        /* Unless this is 0, each request gets this long. */
    size_t unanswered_dequeues; /* Each of them may have removed a message. */
    bool is_impatient;          /* The next request gets little more time than those of the load. */
    bool acts_as_client;        /* The next request follows redirects. */
    bool is_final; /* The timeline has ended, so the audit itself has to notice exits. */
    bool is_interrupted;
    bool only_warns;   /* The present stage reports an outage as a warning. */
    bool has_given_up; /* A review has found that no further wait can matter. */
    unsigned review_count;
    const char *awaited; /* the text of an expectation that depends on the wait, or NULL */
    /* In `unique-keys`, each node and any node have last returned these keys, unless they are 0. */
    unsigned readable_keys[EXPERIMENT_NODES_MAX], readable_key;
    unsigned taken_keys;
    struct audit_writer {
        struct workload_client client; /* It is zeroed until the first write. */
        struct txn_history txns;
        const struct history_operation *model; /* This kind of write is known to work. */
        bool has_served_stuck_kind;            /* See audit_find_stuck_kind. */
        struct history_operation previous[EXPERIMENT_NODES_MAX]; /* for that kind's next attempt */
    } writer;
};

uint64_t audit_now_ns(const struct audit *audit);
const char *audit_node_name(const struct audit *audit, size_t node);
/* Returns an example of a kind of write that was answered before the last fault, and that has got
 * no response since, or NULL. */
const struct history_operation *audit_find_stuck_kind(const struct audit *audit);
/* Returns the name of the node that answers the reads of this node's clients. */
const char *audit_reader_name(const struct audit *audit, size_t node);
/* Returns the name of the node that has received this write. */
const char *audit_writer_name(const struct audit *audit, const struct history_operation *write);
/* Returns the index of the node that a request names. */
size_t audit_find_node(const struct audit *audit, const char *name);
/* Returns a time as reports show it, in seconds from the start of the run. */
double audit_time_s(const struct audit *audit, uint64_t at_ns);
/* Returns the deadline for a request of this workload that begins now. */
uint64_t audit_request_deadline_ns(const struct audit *audit,
                                   const struct experiment_workload *workload);
/* Performs the request, and returns whether the node gave a valid response. */
bool audit_send(struct audit *audit, size_t node, struct workload_request *request);
/* Sets the time by which the cluster must serve. It depends on the nodes that are down. */
void audit_set_deadline(struct audit *audit);
/* Moves the audit's deadline to the present if a review is due and shows that waiting is futile. */
void audit_review(struct audit *audit, bool is_intermittent);
/* Appends how long and why the audit waits, unless this deadline precedes its own. */
void audit_append_purpose(const struct audit *audit, uint64_t deadline_ns, struct text *out);
/* Returns whether nodes are down without which the others need not serve. */
bool audit_is_excused(const struct audit *audit);
/* Records that the cluster does not serve, unless an earlier reason has been recorded. */
void audit_report_outage(struct audit *audit, const char *reason);

/* Reads the node's data into its copy, and returns whether all of it could be read. */
bool audit_read_copy(struct audit *audit, size_t node);
/* Appends a transaction that reads the keys with these numbers. */
void audit_plan_reads(struct txn_history *txns, unsigned first, unsigned last);
/* Takes all messages out of the queue, which is the history's final read. */
void audit_drain_queue(struct audit *audit);
/* Sets *leaders, and returns whether the cluster has a single one or needs none. */
[[nodiscard]]
bool audit_find_leaders(struct audit *audit, node_set *leaders, struct error *error);
/* Stores the elements as the history's final read. The history takes ownership of them. */
void audit_set_final(struct audit *audit, size_t node, struct writes_values *elements);
void audit_report_garbage(struct audit *audit, size_t node);

/* Finds the first response that contains a number that no client wrote, and marks it as garbage. */
void audit_mark_invented_values(struct audit *audit);
/* Reads and compares the copies of all nodes. */
void audit_replicas(struct audit *audit);
/* Looks for the writes of `unique-keys` on any node. */
void audit_keys(struct audit *audit);
/* Looks for duplicates and undone deletes of that workload, until the watch is over. */
void audit_surplus(struct audit *audit);
/* Returns when the audit's `watch` is over, or 0 if no fault has interrupted a node. */
uint64_t audit_find_watch_end_ns(const struct audit *audit);
/* Returns a key of `unique-keys` that nobody has used. */
unsigned audit_take_key(struct audit *audit);
/* Reports a node whose last read has failed because the workload's table is gone. */
void audit_find_vanished_data(struct audit *audit);

/* This sends one request, and leaves its outcome in *outcome. */
bool audit_try_read(struct audit *audit, size_t node, struct history_operation *outcome);
/* This one also adds the request to the findings. */
bool audit_try_service(struct audit *audit, const struct audit_service *service, size_t node,
                       struct history_operation *outcome);
void audit_append_names(const struct audit *audit, node_set nodes, struct text *out);

/* Completes the baseline with what the clients saw before the first fault. */
void audit_complete_baseline(struct audit *audit);
void audit_free_baseline(struct audit *audit);
/* Waits until former leaders have stepped down, because they may serve only until then. */
void audit_await_settled_roles(struct audit *audit);
/* These wait until some node accepts a write, and until some node answers each probe. */
void audit_writes(struct audit *audit, bool has_read_data);
void audit_probes(struct audit *audit);
/* Waits until the cluster serves as in its baseline, and reports an outage that does not end. */
void audit_compare_with_baseline(struct audit *audit);
/* Waits until the replicas of running masters are ready, and reports one that is not. */
void audit_replication(struct audit *audit);
/* Returns the running members. */
node_set audit_find_obliged(const struct audit *audit);
/* Adds the busy links to the baseline, waits for those that must resume, and warns of others. */
void audit_traffic(struct audit *audit);

/* Returns whether the operation began after the faults and just before the end of the load. */
bool audit_is_recent(const struct audit *audit, const struct history_operation *operation);

#endif
