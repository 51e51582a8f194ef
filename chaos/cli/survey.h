/* Finds out what an experiment needs to know about the user's cluster: its nodes, the store that
 * they run, and the requests to send. A cluster on localhost is started once for this, in a private
 * view and without writes or faults. Other clusters are described from their files. */
#ifndef SEVER_CHAOS_CLI_SURVEY_H
#define SEVER_CHAOS_CLI_SURVEY_H

#include "chaos/cli/wrap_options.h"

struct survey_options {
    struct wrap_options *cluster;             /* For a launcher, `localhost` must be set. */
    const char *write, *read, *setup, *check; /* the user's commands, or NULL */
    const char *directory;                    /* a new directory for the logs */
    void (*show_progress)(void *context, const char *what); /* It is called often, if it is set. */
    void *context;
};

/* Works in a child process, and prints only the problems of a Compose file. The caller catches
 * signals, and has no other threads. *survey gets a new object with these members:
 *
 *   experiment       `cluster` and `workload`, and perhaps `probes`, `audit` and `arguments`
 *   paths            the key `paths` for a file in any checkout of the project
 *   absolute_paths   the same for a file that lies anywhere on this machine
 *   nodes            the `name`, `description`, `votes` and `gets_requests` of each node but the
 *                    jobs, and the reasons `cannot_restart` and `cannot_shift_clock` if they apply
 *   checks_writes    whether `no acknowledged write lost` applies to the workload
 *   store, is_cache  the name of the store that gets the requests, if it is known
 *   start_ns         how long the servers took to open their ports, if they were started
 *   warnings         a list of lines
 *
 * chaos/cluster/local/data_survey.h describes further members. */
int survey_run(const struct survey_options *options, json_t **survey, struct error *error);

#endif
