/* Records when a replica was ready. A *relapse* is the end of such a time. A replica that keeps
 * losing its master looks healthy between its relapses, so they decide how long it is watched. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_READINESS_H
#define SEVER_CHAOS_CHECK_LIVENESS_READINESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { READINESS_SPANS_MAX = 8 };

/* A zeroed history is empty. */
struct readiness_history {
    uint64_t ready_since_ns; /* This is 0 unless the node is a ready replica. */
    uint64_t relapsed_ns;    /* the time of the last relapse, or 0 */
    size_t relapses;
    struct readiness_span {
        uint64_t begin_ns, end_ns;
    } spans[READINESS_SPANS_MAX]; /* This ring has the spans that the last relapses have ended. */
};

/* Adds one observation of a replica. The times must not decrease. */
void readiness_note(struct readiness_history *history, uint64_t at_ns, bool is_ready);
/* Returns until when the replica must stay ready because of its relapses since the last
 * disturbance, which ended at `calm_ns`. Returns 0 if it has had none. */
uint64_t readiness_find_steady_ns(const struct readiness_history *history, uint64_t calm_ns);

#endif
