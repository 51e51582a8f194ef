/* Provides what a run and the subcommands of `sever` both need: reading a file, and long
 * computations that report their progress. */
#ifndef SEVER_CHAOS_RUN_COMMAND_H
#define SEVER_CHAOS_RUN_COMMAND_H

#include <stddef.h>
#include <stdio.h>

#include "chaos/check/finding.h"
#include "chaos/report/report.h"
#include "proxy/base/error.h"

/* This is called every two seconds with the elapsed time. If it is NULL, the work is done on the
 * caller's thread without progress reports. */
typedef void (*command_progress_fn)(void *context, double seconds);
/* Calls run(argument) in a thread and waits for it. Sets *stop after timeout_ns, unless that is 0.
 * Returns false if there is no thread, in which case nothing was run. */
bool command_run_bounded(void *(*run)(void *), void *argument, atomic_bool *stop,
                         uint64_t timeout_ns, command_progress_fn progress, void *context);
/* Calls check(argument, settings) with settings that let the checkers use all cores, and that stop
 * them after timeout_ns. With a timeout of 0, a number of steps bounds each search. */
void command_run_checks(void (*check)(void *argument, const struct check_settings *settings),
                        void *argument, struct check_settings settings, uint64_t timeout_ns,
                        command_progress_fn progress, void *context);

#endif
