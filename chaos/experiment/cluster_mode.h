/* Describes real, simulated and virtual runs. The mode is independent of the kind of
 * network (cluster_type.h), because the simulator accepts experiments on routes and in labs.
 * General code reads these properties, and never names a mode. */
#ifndef SEVER_CHAOS_EXPERIMENT_CLUSTER_MODE_H
#define SEVER_CHAOS_EXPERIMENT_CLUSTER_MODE_H

#include <stdbool.h>

enum cluster_mode { CLUSTER_MODE_REAL, CLUSTER_MODE_SIMULATED, CLUSTER_MODE_VIRTUAL };

struct cluster_mode_type {
    const char *subcommand; /* This subcommand of sever runs an experiment in this mode. */

    /* A seed always gives the same run, whatever the machine's load. */
    bool is_deterministic;
    /* Timestamps are exact, and a run takes milliseconds. */
    bool has_simulated_time;
    /* The nodes and clients are a part of sever. They need no programs, directories or pods. */
    bool runs_in_process;
    /* The run takes place in a guest with virtual time (chaos/virtual). */
    bool runs_in_guest;
    /* The memory of the nodes can be read, so their invariants can be checked. */
    bool exposes_node_state;
    /* Reports mark the result as simulated, and give the command for a real run. */
    bool is_model;
};

const struct cluster_mode_type *cluster_mode_of(enum cluster_mode mode);

#endif
