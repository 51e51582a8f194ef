/* What the runs of one `sever try` learn about the cluster, so that the later ones need not measure
 * it again. Each run has its own copy, and passes it on in a file (watch.h), so it has no
 * pointers. */
#ifndef SEVER_CHAOS_RUN_LESSONS_H
#define SEVER_CHAOS_RUN_LESSONS_H

#include "chaos/calibration/memory.h"
#include "chaos/calibration/model/target.h"
#include "chaos/check/liveness/steady.h"
#include "chaos/experiment/experiment.h"
#include "chaos/run/measurement.h"

enum { LESSONS_COMMAND_MAX = 1024 };

struct run_lessons { /* It begins zeroed. */
    /* A run sets this if its rehearsal has failed, but a new cluster may succeed with what it has
     * learned. The try clears it, and plays the same rows again. */
    bool wants_new_start;
    bool is_complete;  /* A run has begun its faults, and has set all of the following. */
    bool shows_leader; /* The nodes report roles, or only one of them acknowledges writes. */
    node_set calls[EXPERIMENT_NODES_MAX]; /* Each node has called these before the first fault. */
    bool has_background;                  /* Values have appeared late before the first fault. */
    struct calibrate_memory calibration;
    struct check_lessons {
        char command[LESSONS_COMMAND_MAX]; /* The try sets this if its --check has {port}. */
        node_set moved;                    /* The check has failed on the first port of these. */
        char ports[EXPERIMENT_NODES_MAX][TARGET_PORT_MAX]; /* It succeeds with these instead. */
    } check;
    struct steady_memory reactions;
    struct rehearsal_lessons {
        struct measurement_result results[1 + EXPERIMENT_PROBES_MAX]; /* clients, then probes */
        size_t usual_copies;                                          /* as in struct audit_notes */
        bool has_read_back; /* The first writes of a run were all found. */
    } rehearsal;
};

#endif
