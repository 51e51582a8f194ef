/* This module runs the clients of a workload, one thread each. They read, write and compare-and-set
 * keys, add unique elements to a set, run transactions and more.
 *
 * Client k (from 0) connects only to node k mod nodes, through severd and from its own address, and
 * has one operation in flight. The function and key of its n-th operation depend only on the seed
 * and the client. The cluster determines when it runs, what it finds and how often it is retried.
 * While all clients of a node hang, one more thread watches the node (chaos/workload/watchdog.h).
 * With `failover`, a client turns to the next node after each failure. */
#ifndef SEVER_CHAOS_DRIVER_THREADS_H
#define SEVER_CHAOS_DRIVER_THREADS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/driver/driver.h"
#include "chaos/experiment/cluster.h"
#include "chaos/history/history.h"
#include "chaos/workload/pace.h"
#include "chaos/workload/workload.h"
#include "proxy/base/address.h"

struct driver_setup {
    enum experiment_system system;
    const struct driver *driver; /* If set, the threads use it instead of the system's. */
    const struct experiment_workload *workload;
    const char *leader_line; /* the status line that marks a leader, or NULL */
    const char *prefix;      /* the cluster's key prefix, or NULL */
    uint16_t sentinel_ports[EXPERIMENT_NODES_MAX]; /* These are 0 without Redis Sentinels. */
    const struct experiment_probe *probe; /* This is NULL unless the workload is a probe. */
    struct programs *programs;            /* the external client programs, or NULL */
    uint64_t seed;
    const char (*nodes)[RULESET_NAME_MAX];
    size_t node_count;
    node_set unqueried;                       /* as in struct experiment_cluster */
    node_set sentinels;                       /* These nodes run a Redis Sentinel. */
    const struct experiment_cluster *cluster; /* This is required with Sentinels. */
    const struct address *targets; /* the address and port at which clients reach each node */
    const struct address *sources; /* the address of each client, or NULL for any */
    /* Moves the calling thread into the client's network namespace, which the client's thread then
     * inherits. It is NULL if clients have no namespaces of their own. */
    int (*go_to_client)(const void *context, unsigned client, struct error *error);
    /* These give each node's address within its own namespace, and move the calling thread there.
     * If they are NULL, direct requests take the clients' route. */
    const struct address *direct;
    int (*go_to_node)(const void *context, size_t node, struct error *error);
    /* If nodes can change their addresses, this replaces `targets` and `direct`. Any thread may
     * call it. It returns a different pointer after each move, which makes the node's clients
     * reconnect. */
    const struct address *(*locate)(const void *context, size_t node);
    const void *context;
    /* If set, this receives the reason for a wait of more than two seconds. */
    void (*on_waiting)(void *waiting_context, const struct error *waiting);
    /* If set, an error from this ends the wait of direct_prepare. */
    int (*check_nodes)(void *waiting_context, struct error *error);
    void *waiting_context;
    int abort_fd; /* The start is cancelled once this is readable. It may be -1. */
    uint64_t start_within_ns;
    struct pace_limits pace; /* These are zeroed without a rehearsal. */
};

struct threads;

/* Starts the threads, and waits until all clients are ready. That is the workload's time 0, which
 * is stored in *start_ns as monotonic time. The setup is copied, but the arrays that it points to
 * must outlive the threads. */
[[nodiscard]]
int threads_start(const struct driver_setup *setup, struct threads **workload, uint64_t *start_ns,
                  struct error *error);
/* Copies the counters of each node. Any thread may call it. */
void threads_read_counts(struct threads *workload, struct workload_counts *counts);
/* Appends the operations that have ended, without their strings, lists and transactions. */
void threads_copy_operations(struct threads *workload, struct history *copy);
/* Lets no further operation begin, and returns whether the last one has ended. It does not wait,
 * and can be called repeatedly. threads_stop must follow. */
bool threads_end_schedule(struct threads *workload);
/* Waits for the operations in flight, or cancels them if `abandon` is set. It then joins and frees
 * the threads, and returns the sorted history, which the caller frees. */
void threads_stop(struct threads *workload, bool abandon, struct history *history);

/* Tells the clients that these nodes may have lost data (chaos/workload/read_back.h). */
void threads_read_back(struct threads *workload, node_set nodes, bool is_restart);
struct experiment;
/* Keeps the clients from overwriting the evidence of a loss, if the experiment needs that. */
void threads_hold_keys(struct threads *workload, const struct experiment *experiment);

/* Reports each write that was acknowledged since the last call. A transaction counts as one. */
typedef void threads_write_fn(void *context, const struct history_operation *write);
void threads_report_writes(struct threads *workload, threads_write_fn *report, void *context);
/* Unless the count is 0, extra clients send requests (chaos/workload/hurry.h). */
void threads_want_writes(struct threads *workload, unsigned count);

void threads_set_pace(struct threads *workload, const struct pace_limits *limits);
void threads_set_steady(struct threads *workload, node_set nodes); /* as in struct pace */
/* Returns the average processor time of an operation's commands. */
uint64_t threads_find_cost_ns(struct threads *workload);
/* Appends a semicolon and a clause for each command that needs a shell, which says why. */
void threads_explain_cost(struct threads *workload, struct text *out);
/* Returns when the oldest operation in flight began, or else the present time. */
uint64_t threads_find_settled_ns(const struct threads *workload);
/* Sets sent_ns[node] to when the latest of its requests began that are hanging now, or to 0. */
void threads_find_overdue(struct threads *workload, uint64_t *sent_ns);
/* Appends the node's latest failed write or probe, and its whole response. It needs a pace. A
 * built-in driver or a client program leaves the request empty. */
void threads_quote_failure(struct threads *workload, size_t node, struct text *request,
                           struct text *response);

/* Quiet clients send fewer operations, and those of `unique-keys` write only one key. Those of a
 * queue send nothing, because its reader could otherwise never get to its end. */
void threads_set_quiet(struct threads *workload, bool is_quiet);

/* Paused clients begin nothing new. They still renew and release their locks. */
void threads_set_paused(struct threads *workload, bool is_paused);
/* Returns whether no operation is in flight. With `awaits_releases`, no lock may be held either. */
bool threads_are_idle(const struct threads *workload, bool awaits_releases);
/* Fills an empty history as threads_stop does. The clients must be paused and idle. */
void threads_copy_history(struct threads *workload, struct history *copy);

/* Tells the clients which nodes are cut off from the majority now. */
void threads_set_minority(struct threads *workload, node_set nodes);

/* Ends the rest of each client (see `rest_ns` of struct driver). */
void threads_wake(struct threads *workload);

/* Call this repeatedly while most nodes are down. Clients may then keep their locks for longer. */
void threads_note_outage(struct threads *workload);
/* Returns whether a node that serves has writes left to repeat (chaos/workload/repeats.h). */
bool threads_have_repeats(struct threads *workload);

#endif
