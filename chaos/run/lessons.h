/* What the runs of one `sever try` learn about the cluster, so that the later ones need not measure
 * it again. The runs are forks, and share this memory, so it has no pointers. */
#ifndef SEVER_CHAOS_RUN_LESSONS_H
#define SEVER_CHAOS_RUN_LESSONS_H

#include "chaos/check/liveness/steady.h"
#include "chaos/driver/calibrate_memory.h"

struct run_lessons { /* It begins zeroed. */
    /* A run sets this if its rehearsal has failed, but a new cluster may succeed with what it has
     * learned. The try clears it, and plays the same rows again. */
    bool wants_new_start;
    /* Acknowledged writes have vanished before any fault, so the try ends with this run. */
    bool loses_without_fault;
    struct calibrate_memory calibration;
    struct steady_memory reactions;
};

#endif
