/* Calibrates a client on the healthy cluster: it finds each node's client port, and learns the
 * responses to writes that can be read back. chaos/doc/CLIENTS.md describes the rules. */
#ifndef SEVER_CHAOS_CALIBRATION_CALIBRATE_H
#define SEVER_CHAOS_CALIBRATION_CALIBRATE_H

#include "chaos/calibration/memory.h"
#include "chaos/calibration/model/port_search.h"
#include "chaos/driver/external/calibrated.h"
#include "chaos/driver/threads.h"

/* The counters show where the clients' requests have gone. */
struct calibrate_traffic {
    uint64_t to_nodes, to_other_servers;
    bool has_unix_server; /* A request could reach a node without being counted. */
};

struct calibrate_setup;
struct calibrator;
struct key_samples;

constexpr size_t CALIBRATE_LEARNERS_MAX = 8;
typedef int key_learner_fn(struct key_samples *samples, struct error *error);

struct calibrate_checks { /* The checks of the experiment supply these (chaos/try/checks). */
    const struct calibrator *calibrator;              /* This is NULL for `unique-keys`. */
    key_learner_fn *learners[CALIBRATE_LEARNERS_MAX]; /* See key_samples.h. */
    size_t learner_count;
};

/* The calibration uses the clock and the client only through these, so it can be simulated. */
struct calibrate_operations {
    const struct calibrated_transport *transport;
    /* Returns false if the run is interrupted. */
    bool (*pause)(const struct calibrate_setup *setup, int pause_ms);
    /* Starts the client of the connection's node. `close` follows even if that fails. */
    int (*open)(const struct calibrate_setup *setup, struct calibrated_connection *connection,
                struct program_caller *caller, struct error *error);
    void (*close)(const struct calibrated_connection *connection, struct program_caller *caller);
    /* Calls `work` with each of the arguments at the same time, and waits for all calls. */
    void (*run_together)(void *(*work)(void *argument), void *const *arguments, size_t count);
};
/* These operations use the client programs of the driver, and real time. */
extern const struct calibrate_operations calibrate_real_operations;

struct calibrate_setup {
    const struct driver_setup *driver;
    const struct calibrate_operations *operations;
    struct calibrate_checks checks;
    void (*find_ports)(void *context, size_t node, struct port_search *ports);
    void (*find_calls)(void *context, node_set *calls); /* It adds to the set of each node. */
    bool (*has_open_port)(void *context);               /* Returns whether any node listens. */
    void (*print)(void *context, const char *line);
    /* If this is set, the writes have to reach a node. */
    struct calibrate_traffic (*read_traffic)(void *context);
    /* If this is set, the calibration goes on while it returns true. */
    bool (*is_starting)(void *context, uint64_t quiet_ns);
    void (*show_progress)(void *context); /* It is called after each response. */
    /* Reports how long the calibration waits in all for a further port, or 0 if it does not. */
    void (*show_wait)(void *context, uint64_t limit_ns);
    void *context;
    struct calibrate_memory *memory; /* This is NULL unless the cluster can be started again. */
    struct text *warnings;
    bool may_avoid_overwrites; /* If they have no effect, each key is written once. */
};

struct calibrate_result {
    node_set clientless; /* These nodes have no client port. */
    uint64_t latency_ns; /* the duration of the fastest successful write */
    uint64_t cpu_ns;     /* the processor time of its command */
    bool is_insert_only; /* The store cannot overwrite a key. */
    bool is_queue;
    uint64_t delay_ns;                 /* A write that appeared later was missing for this long. */
    const struct knowledge *knowledge; /* It belongs to the programs, and is NULL for keys. */
    char shell_cause[PROGRAM_CAUSE_MAX]; /* why the write needs a shell, or "" */
};

/* Returns 0, or a negative errno with the nodes' responses and advice. -ERESTART means that a new
 * cluster may succeed with the changes in the memory. */
[[nodiscard]]
int calibrate_client(const struct calibrate_setup *setup, struct calibrate_result *result,
                     struct error *error);

#endif
