/* Simulates one seed of a parsed experiment in memory. Nothing is printed or written. */
#ifndef SEVER_CHAOS_RUN_SIM_REPORT_H
#define SEVER_CHAOS_RUN_SIM_REPORT_H

#include "chaos/report/report.h"
#include "chaos/sim/sim.h"

/* Runs the simulation, and enters what happened into the report. *result must be zeroed. The report
 * borrows from it, so call report_free before sim_result_free. */
void run_sim_report_play(const struct sim_setup *setup, struct sim_result *result,
                         struct report *report);
/* Does the same, then checks the expectations on the calling thread and returns the outcome. The
 * report may start zeroed. It gets results, but no explanation. */
enum verdict_outcome run_sim_report_check(const struct sim_setup *setup, struct sim_result *result,
                                          struct report *report);

#endif
