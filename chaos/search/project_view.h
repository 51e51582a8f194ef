/* Keeps control runs, seeds, variations and shrinking from changing the user's files. */
#ifndef SEVER_CHAOS_SEARCH_PROJECT_VIEW_H
#define SEVER_CHAOS_SEARCH_PROJECT_VIEW_H

#include "chaos/experiment/experiment.h"
#include "chaos/process/private_view.h"
#include "chaos/run/run.h"

/* Prepares the zeroed view for runs of the experiment, which has this text. Its `count` stays 0 if
 * they need no view, as in a guest, or if they never use the project. */
void project_view_prepare(const struct experiment *experiment, const char *text,
                          const struct run_options *options, struct private_view *view);
/* Returns the value of `protects_files` for the seeds or variations of a context that has its
 * directory. It warns if they may use the project, and the machine cannot protect it. */
bool project_view_protects_seeds(const struct run_context *context);

#endif
