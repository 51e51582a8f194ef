/* Predicts from an experiment whether its history will be too long to check.
 *
 * The prediction assumes that the system keeps up with the workload's rate. A high rate often just
 * means "as fast as possible", so the result is a warning and never a reason to refuse a file. */
#ifndef SEVER_CHAOS_CHECK_CAPACITY_H
#define SEVER_CHAOS_CHECK_CAPACITY_H

#include "proxy/base/text.h"

struct experiment;
struct experiment_expectation;
struct experiment_workload;

/* Returns about how many operations the checker can examine within its default memory limit, or 0
 * if it has no limit. */
double capacity_operations(const struct experiment_expectation *expectation,
                           const struct experiment_workload *workload);
/* Appends a line for each limit that the run would exceed. */
void capacity_append_warnings(const struct experiment *experiment, struct text *out);

#endif
