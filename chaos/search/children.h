/* Drives the runs of a seed, a search, a suite or shrinking. It asks a planner whether to start the
 * next run, does that run in a child process, and gives the result back to the planner. A crash or
 * a hang therefore affects only one run.
 *
 * A child is a fork without an exec, so the caller must have no other threads. The caller should
 * catch signals (signals.h). Ctrl-C then cancels the runs, which clean up as a single run does. If
 * the caller dies, its children are killed. */
#ifndef SEVER_CHAOS_SEARCH_CHILDREN_H
#define SEVER_CHAOS_SEARCH_CHILDREN_H

#include <stdio.h>
#include <sys/types.h>

#include "chaos/experiment/cluster_mode.h"
#include "chaos/run/run.h"
#include "chaos/verdict/result.h"

struct experiment;

enum { CHILDREN_MAX = 64 };
#define CHILDREN_NO_LIMIT UINT64_MAX

struct child_result {
    uint64_t number; /* Runs are numbered from 0, in the order in which they were started. */
    /* If the run crashed, hung or could not be started, this has only a run error. */
    struct run_result run;
    bool cancelled;     /* The run was cut short on purpose. */
    struct text errors; /* what the run wrote to standard error */
    struct text attachment;
    pid_t lingering; /* If this is not 0, the planner must pass it to children_await. */
    uint64_t took_ns;
};

struct planner {
    void *context; /* It is passed to each of the functions. */
    /* Returns the time limit for the run with this number, or 0 if it is not to be started now.
     * `running` is the number of runs in progress. If there are none, 0 ends the work. Without
     * this function, there is a single run with the time limit `limit_ns`. */
    uint64_t (*next)(void *context, uint64_t number, size_t running);
    uint64_t limit_ns;
    /* Does the run in the child, which need not free anything. It may call single_run_as_child. */
    struct run_result (*work)(void *context, uint64_t number);
    /* Receives the result of every run that was started. It may move `run` elsewhere and zero
     * it. If it returns false, the remaining runs are cancelled. */
    bool (*take)(void *context, struct child_result *result);
    void (*show_progress)(void *context); /* It is called often, unless it is NULL. */
    /* If one of these descriptors is readable, show_progress is called at once, and must read it.
     * Negative ones are ignored, and there are at most CHILDREN_MAX. */
    const int *wake_fds;
    size_t wake_count;
    /* These two may be NULL, and are called in the child after `work`. The first writes the
     * result's attachment. The second is called once the result has been sent. */
    void (*attach)(void *context, FILE *out);
    void (*linger)(void *context);

    /* The child shares the caller's process group, output and terminal. It may then take as long as
     * it needs to clean up after a signal. */
    bool is_in_foreground;
    unsigned jobs; /* the number of runs at a time, at most CHILDREN_MAX */
    /* A result waits for those of all earlier runs, unless this is set. What the planner sees then
     * depends on the number of jobs. */
    bool takes_any_order;
    uint64_t cancel_ns; /* At this monotonic time, the runs are cancelled. 0 means never. */
    uint64_t kill_ns; /* At this time, runs that are still cleaning up are killed. 0 means never. */
};

/* Returns when all results have been taken. */
void children_run(const struct planner *planner);
/* Closes `fd`, which lets a lingering child go on, and waits for its end. It passes on a signal. */
void children_await(pid_t pid, int fd);

/* Returns how many runs to do at once. options->jobs is 0 by default. The runs of an experiment
 * that adopts its nodes would share them, so there is only one. The experiment may be NULL. */
unsigned children_choose_jobs(const struct experiment *experiment,
                              const struct run_options *options);

#endif
