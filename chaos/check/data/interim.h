/* Checks the values in a history while its run goes on. No operation may be in flight, because a
 * response could show the effect of a request that the history lacks. */
#ifndef SEVER_CHAOS_CHECK_DATA_INTERIM_H
#define SEVER_CHAOS_CHECK_DATA_INTERIM_H

#include "chaos/check/check.h"
#include "chaos/experiment/workload.h"

struct interim_counts {
    size_t answered;
    size_t wrong_reads; /* These reads of a counter or a bank have returned an impossible total. */
    size_t overlaps;    /* These grants of a lock came while another owner held it. */
};

/* Counts among the operations that have ended at or after from_ns. */
struct interim_counts interim_count(const struct experiment_workload *workload,
                                    const struct history *history, uint64_t from_ns);
/* Returns whether the expectation has failed, and nothing that follows can change that. */
bool interim_has_failed(const struct experiment_expectation *expectation,
                        const struct experiment_workload *workload, const struct history *history,
                        const struct check_timeline *timeline);
/* Returns the read of a counter or a bank from which on all reads were wrong, or NULL. */
const struct history_operation *
interim_find_lasting_error(const struct experiment_workload *workload,
                           const struct history *history);

#endif
