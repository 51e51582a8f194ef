/* Runs one seed of an experiment, and the further runs that its verdict needs. */
#ifndef SEVER_CHAOS_SEARCH_SINGLE_H
#define SEVER_CHAOS_SEARCH_SINGLE_H

#include "chaos/run/run.h"

/* Prints the event log and the verdict, or the reason why the experiment cannot run. */
enum verdict_outcome single_run(const struct run_options *options);

#endif
