/* Writes and prints the final result of a run.
 *
 * The outcome of a run is one struct run_result, which is also all that a guest, a pod or a
 * child process reports. chaos/search/single.c may combine it with those of further runs
 * before the reports are rendered. */
#ifndef SEVER_CHAOS_RUN_PUBLISH_H
#define SEVER_CHAOS_RUN_PUBLISH_H

#include "chaos/run/context.h"

/* Writes the reports, if the run has a directory. A failure becomes the result's run error. */
void run_publish_files(struct run_context *context);
/* Prints the result as text or JSON, and returns its outcome. */
enum verdict_outcome run_publish_verdict(struct run_context *context);
/* Does both. */
enum verdict_outcome run_publish(struct run_context *context);

/* Writes reports that hold until the final ones replace them, in case the process is killed. */
void run_publish_unfinished(struct run_context *context);
/* Writes and prints a short verdict for a struct run_context, and returns the exit status. It is
 * meant for out_of_memory_catch. */
int run_publish_without_memory(void *argument);
/* Prints an error that has prevented the run, before there is a result. */
void run_publish_refusal(const struct run_options *options, const struct error *error);

/* Holds some disk space in a file without a name, so that the verdict fits even if the nodes fill
 * the disk. A file system that cannot do this gets no reserve. */
void run_reserve_space(struct run_context *context);
void run_release_space(struct run_context *context);

#endif
