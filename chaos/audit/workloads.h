/* Describes what the audit does differently for each kind of data that a workload stores. The
 * general stages test for no kind, and call these members instead. */
#ifndef SEVER_CHAOS_AUDIT_WORKLOADS_H
#define SEVER_CHAOS_AUDIT_WORKLOADS_H

#include "chaos/audit/audit.h"

struct audit;

struct audit_workload { /* Each member may be NULL. */
    /* The run calls this once the clients have stopped. */
    void (*finish_history)(struct history *history);
    /* This looks at the data once the load has stopped (settling.h). */
    const struct settling_stage *stage;
    /* A calibrated client may find any total in its data, so the run reads that before the load.
     * This needs neither periods nor histories. */
    int (*read_opening_total)(const struct audit_setup *setup, int64_t *total, struct error *error);

    /* These replace the comparison of each replica with the writes, and follow it. */
    void (*read_data)(struct audit *audit);
    void (*find_surplus)(struct audit *audit);
    /* These replace a single write, and the wait until some node accepts one. */
    bool (*try_change)(struct audit *audit, size_t node, struct history_operation *outcome);
    void (*await_change)(struct audit *audit);
};

const struct audit_workload *audit_workload_of(const struct experiment_workload *workload);
bool audit_needs_opening_total(const struct experiment *experiment);

/* Each of these is defined beside its functions. */
extern const struct audit_workload audit_workload_locks, audit_workload_totals;

#endif
