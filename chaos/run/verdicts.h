/* The verdicts of a run, whether it was real or simulated, by what its report says of it. */
#ifndef SEVER_CHAOS_RUN_VERDICTS_H
#define SEVER_CHAOS_RUN_VERDICTS_H

#include "chaos/report/report.h"
#include "chaos/run/commands.h"

/* A load that was none proves nothing: that is an obstacle, then. */
void check_clients(struct report *report);
/* Sets results and explanation. progress: of what takes longer than two seconds; NULL: all is done
 * on this thread. */
void check_report(struct report *report, command_progress_fn progress, void *context);

#endif
