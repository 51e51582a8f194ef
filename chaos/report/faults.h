/* Lists when each step of a run acted on which node, for the lanes of the HTML report. */
#ifndef SEVER_CHAOS_REPORT_FAULTS_H
#define SEVER_CHAOS_REPORT_FAULTS_H

#include "chaos/report/report.h"

/* Returns a new array of {step, kind, node, begin_ns, end_ns}, in the order of the timeline, into
 * which `step` is an index. `node` is null if the step has no node, and `end_ns` is null if the
 * fault never ended. A step that only ends a fault has no entry. */
json_t *report_faults_json(const struct report *report);

#endif
