/* Does the run that the user watches, and whose files are in the run's own directory.
 *
 * A real run may leave its process in the namespaces of a lab for good, so it happens in a child.
 * That child prints the event log itself. It hands its journal to the parent, which publishes the
 * result once all further runs have ended. */
#ifndef SEVER_CHAOS_SEARCH_MAIN_RUN_H
#define SEVER_CHAOS_SEARCH_MAIN_RUN_H

#include <sys/types.h>

#include "chaos/run/context.h"

struct main_run { /* It starts zeroed, except for the context. */
    struct run_context *context;
    /* A signal has ended the check. The child has left reports that say so, and there is no
     * result. */
    bool was_killed;
    pid_t holder; /* With --hold, this child keeps the cluster. */
    int ends[2];  /* It waits until this pipe is closed. */
};

/* Sets the context's result, journal and event log. The conditions of children.h apply. */
void main_run_perform(struct main_run *run);
/* Moves the files of that run into a subdirectory, so that another one can take its place. */
[[nodiscard]]
int main_run_set_aside(struct main_run *run, const char *name, struct error *error);
/* Lets the user inspect a cluster that is held, and returns when it is down. */
void main_run_end(struct main_run *run);

#endif
