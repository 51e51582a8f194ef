/* A wrapped cluster is a run without a timeline and without a duration, whose steps all arrive from
 * outside (live/live.h). */
#ifndef SEVER_CHAOS_RUN_WRAP_H
#define SEVER_CHAOS_RUN_WRAP_H

#include "chaos/run/context.h"

struct nemesis;
struct nemesis_exit;
struct real_cluster;

enum { RUN_WRAP_OPERATIONS_MAX = 1000000 }; /* A load ends after this many operations. */

struct run_wrap {
    bool has_load;      /* The run has the file's load, an audit and a verdict. */
    bool has_own_file;  /* The user has written the experiment. */
    const char *subnet; /* This may be NULL. */
    /* Sever has added the clients of a store to a stack's probes (loss_excuses.h). That store's
     * settings may permit it to delete any key, or to lose writes up to this age in a crash. */
    bool excuses_losses, may_evict;
    uint64_t loss_window_ns;
    void *context; /* It is passed to each of these functions. */
    /* These are called when the lab exists, and when the nodes accept steps. */
    int (*on_created)(void *context, struct real_cluster *cluster, struct error *error);
    int (*on_started)(void *context, struct real_cluster *cluster, struct error *error);
    /* This is called at each tick, with the newest exit since the previous one or NULL. It returns
     * true to end the run. */
    bool (*on_tick)(void *context, struct real_cluster *cluster, const struct nemesis *nemesis,
                    const struct nemesis_exit *exit);
    /* This may stop the nodes gently, after their exits have been recorded. */
    void (*on_end)(void *context, struct real_cluster *cluster);
    /* This is called before a cluster is destroyed, even if it has failed to start. */
    void (*on_leaving)(void *context);
    void (*on_stopped)(void *context); /* This is called before the test is written. */
    int (*write_test)(void *context, struct error *error); /* It takes the place of a replay. */
    bool has_begun; /* The directory has logs that are worth keeping. */
    bool owes_test; /* The test is written later, so a signal must not end the process. */
    struct experiment written; /* This shallow copy is the experiment as it was read. */
};

/* Takes the faults out of the context's experiment, and the load too unless the wrap has it. The
 * lab then gets this many idle clients. Call the second function before the context is freed. */
void run_wrap_adapt(struct run_context *context, unsigned clients);
void run_wrap_restore(struct run_context *context);
/* Returns to the file's own network, if that consists of routes and no option needs a lab. */
bool run_wrap_use_routes(struct run_context *context);

/* Returns whether the records of the run have reached their limit. */
bool run_wrap_is_full(const struct run_context *context, const struct nemesis *nemesis,
                      size_t role_count);

#endif
