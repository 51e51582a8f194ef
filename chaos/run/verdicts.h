/* Checks the expectations of a real or simulated run, and stores the verdicts in its report. */
#ifndef SEVER_CHAOS_RUN_VERDICTS_H
#define SEVER_CHAOS_RUN_VERDICTS_H

#include "chaos/report/report.h"
#include "chaos/run/command.h"

/* Sets the report's results and explanation. If `progress` is NULL, it checks on the calling thread
 * and sets only the results. Several threads may do that at once, each with its own report. */
void verdicts_check_report(struct report *report, command_progress_fn progress, void *context);

#endif
