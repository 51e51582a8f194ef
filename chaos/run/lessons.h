/* What the runs of one `sever try` learn about the cluster, so that the later ones need not measure
 * it again. The runs are forks, and share this memory, so it has no pointers. */
#ifndef SEVER_CHAOS_RUN_LESSONS_H
#define SEVER_CHAOS_RUN_LESSONS_H

#include "chaos/check/liveness/steady.h"
#include "chaos/driver/calibrate_memory.h"
#include "chaos/experiment/experiment.h"
#include "chaos/run/measurement.h"

struct run_lessons { /* It begins zeroed. */
    /* A run sets this if its rehearsal has failed, but a new cluster may succeed with what it has
     * learned. The try clears it, and plays the same rows again. */
    bool wants_new_start;
    bool lacked_writes; /* After some fault, a node has lacked writes until the wait ended. */
    bool shows_leader;  /* The nodes report roles, or only one of them acknowledges writes. */
    struct calibrate_memory calibration;
    struct steady_memory reactions;
    struct rehearsal_lessons {
        struct measurement_result results[1 + EXPERIMENT_PROBES_MAX]; /* clients, then probes */
        bool has_read_back;  /* The first writes of a run were all found. */
        bool reads_one_page; /* No loss can be detected, so the try ends with this run's error. */
    } rehearsal;
};

#endif
