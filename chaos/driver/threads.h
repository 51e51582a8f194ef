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
#include "chaos/experiment/node_set.h"
#include "chaos/history/history.h"
#include "chaos/workload/workload.h"
#include "proxy/base/address.h"

struct workload_setup {
    enum experiment_system system;
    const struct experiment_workload *workload;
    const char *leader_line;   /* of the cluster; NULL: none */
    const char *prefix;        /* of the cluster; NULL: none */
    uint16_t sentinel_port;    /* 0: none */
    struct programs *programs; /* of system: client; NULL: none */
    uint64_t seed;
    const char (*nodes)[RULESET_NAME_MAX];
    size_t node_count;
    const struct address *targets; /* per node: where clients reach it, with port */
    const struct address *sources; /* per client: its address; NULL: any */
    /* Brings the calling thread to where this client is, before it starts the client's thread,
     * which is then there too; NULL: clients are where everybody is. */
    int (*go_to_client)(const void *context, unsigned client, struct error *error);
    /* Per node: where it is reached from its own place, and how the calling thread gets there.
     * NULL: as clients reach it. */
    const struct address *direct;
    int (*go_to_node)(const void *context, size_t node, struct error *error);
    /* Where nodes move, instead of `targets` and `direct`; else NULL. Any thread. It is another
     * pointer after each move: the node's clients then go there again, and connect anew. */
    const struct address *(*locate)(const void *context, size_t node);
    const void *context;
    /* If set, this receives the reason for a wait of more than two seconds. */
    void (*on_waiting)(void *waiting_context, const struct error *waiting);
    void *waiting_context;
    int abort_fd; /* readable: workload_start gives up. -1: none */
    uint64_t start_within_ns;
};

struct workload;

/* Starts the threads, each where its client is, and waits until all could ask something; the
 * workload's time 0 is then: *start_ns (monotonic), set here. setup is copied but for the arrays it
 * points to, which must outlive the workload. */
int workload_start(const struct workload_setup *setup, struct workload **workload,
                   uint64_t *start_ns, struct error *error);
/* Any thread. counts: node_count entries. */
void workload_read_counts(struct workload *workload, struct workload_counts *counts);
/* Lets no further operation begin, and does not wait. workload_stop must follow. */
void workload_end_schedule(struct workload *workload);
/* No new operations; those in flight end or time out. abandon: they are given up at once. Joins
 * the threads and hands over the history, sorted; the caller frees it. The workload is freed. */
void workload_stop(struct workload *workload, bool abandon, struct history *history);

/* Tells the clients that these nodes may have lost data (chaos/workload/read_back.h). */
void workload_read_back(struct workload *workload, node_set nodes);

#endif
