/* The state that the clients' threads (threads.c) share with the run (threads_control.c). */
#ifndef SEVER_CHAOS_DRIVER_THREADS_INTERNAL_H
#define SEVER_CHAOS_DRIVER_THREADS_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "chaos/driver/external/programs.h"
#include "chaos/driver/threads.h"
#include "chaos/workload/read_back.h"
#include "chaos/workload/removals.h"
#include "chaos/workload/repeats.h"
#include "chaos/workload/unique_keys.h"

struct client_thread {
    struct threads *workload;
    struct workload_client client;
    unsigned first_slot;          /* It is 0 unless the client has several threads. */
    void *connection;             /* the driver's client */
    const struct address *target; /* the address of that connection */
    struct history history;
    size_t reported; /* threads_report_writes has seen this many of its operations. */
    _Atomic size_t node;
    bool has_failed;                          /* Its last operation was not answered. */
    uint64_t waited_from_ns, waited_until_ns; /* its last operation, with all attempts */
    uint64_t served_until_ns; /* This is later if the client then waited for its own program. */
    /* The node's watchdog reads since when the client has been busy, which is 0 if it is idle, and
     * how long its latest response took. */
    _Atomic uint64_t busy_since_ns, latency_ns;
    _Atomic uint64_t sent_ns; /* when its operation in flight began, or 0 */
    atomic_bool is_active;    /* It is deciding whether to send something, or is sending it. */
    atomic_bool holds_lock;
    uint64_t rested_ns; /* It rests until this time, unless the count of wakeups changes. */
    unsigned wakeups;
    struct program_notes notes;
    pthread_t thread;
};

struct threads {
    struct driver_setup setup;
    node_set nodes; /* the nodes that have clients */
    const struct driver *driver;
    struct experiment_workload parameters;
    struct client_thread *clients; /* followed by the watchdogs */
    size_t count, started;
    unsigned threads_per_client;
    uint64_t start_ns;    /* This is set when the barrier opens. */
    int ready_fd;         /* This counts the clients that are ready or have failed to start. */
    bool barrier_is_open; /* The lock protects this and the next two members. */
    pthread_cond_t barrier;
    struct error start_error; /* the error of the first client that failed to start */
    atomic_bool stopping, is_quiet, is_paused;
    atomic_size_t finished; /* This many threads have completed their last operation. */

    _Atomic uint64_t stopped_ns; /* This is UINT64_MAX while the load runs. */
    int stop_fd;                 /* Once this is readable, no new operation begins. */
    int abort_fd;                /* Once this is readable, operations in flight are abandoned. */
    _Atomic uint64_t outage_ns;  /* when most nodes were last seen to be down */
    atomic_uint next_process, wanted_writes;
    atomic_uint wakeups; /* This counts the calls of threads_wake. */
    pthread_mutex_t lock;
    struct workload_counts *counts;
    struct read_back read_back; /* The lock protects this and the remaining members too. */
    struct hot_keys hot_keys;
    struct repeats repeats[EXPERIMENT_NODES_MAX];
    struct removals removals[EXPERIMENT_NODES_MAX];
    struct pace pace;
    uint64_t cpu_ns, operation_count;
    char shell_cause[PROGRAM_CAUSE_MAX], read_shell_cause[PROGRAM_CAUSE_MAX]; /* the latest ones */
    struct failure {
        struct text request, response;
    } failures[EXPERIMENT_NODES_MAX];
};

/* The caller must not hold the lock. */
struct pace threads_copy_pace(struct threads *workload);

#endif
