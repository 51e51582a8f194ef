/* Checks the expectations of a real or simulated run, and stores the verdicts in its report. */
#ifndef SEVER_CHAOS_RUN_VERDICTS_H
#define SEVER_CHAOS_RUN_VERDICTS_H

#include "chaos/report/report.h"
#include "chaos/run/command.h"

/* Sets the report's results and explanation. If `progress` is NULL, it checks on the calling thread
 * and sets only the results. Several threads may do that at once, each with its own report. */
void verdicts_check_report(struct report *report, command_progress_fn progress, void *context);
/* Gives each check or command that has failed the digest of its output (chaos/verdict/message.h).
 * `directory` is the absolute path of the run's directory. */
void verdicts_read_messages(struct report *report, const char *directory);

#endif
