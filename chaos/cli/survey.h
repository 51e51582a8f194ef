/* Finds out what an experiment needs to know about the user's cluster: its nodes, the store that
 * they run, and the requests to send. A cluster on localhost is started once for this, in a private
 * view and without writes or faults. Other clusters are described from their files. */
#ifndef SEVER_CHAOS_CLI_SURVEY_H
#define SEVER_CHAOS_CLI_SURVEY_H

#include "chaos/cli/wrap_options.h"

struct recognition;
struct recognized_store;
struct wrap;

struct survey_options {
    const struct wrap_options *cluster; /* For a launcher, `localhost` must be set. */
    bool needs_no_requests; /* An unknown cluster gets an empty workload instead of an error. */
    bool is_offline;        /* A cluster on localhost reaches no service outside itself. */
    uint64_t limit_ns;      /* Unless it is 0, this limits the start. */
    const char *directory;  /* a new directory for the logs */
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
 *   is_asynchronous  whether that store has replicas that may lack acknowledged writes
 *   found            a sentence about that store and its nodes
 *   start_ns         how long the servers took to open their ports, if they were started
 *   skipped_script   a script for one node, if the user has not said whether restarts run it
 *   warnings         a list of lines
 *
 * chaos/cluster/local/data_survey.h describes further members. */
int survey_run(const struct survey_options *options, json_t **survey, struct error *error);
/* Does the same in this process for a wrap that is running, and starts nothing. The result does not
 * describe the nodes' programs or, on localhost, their data. */
int survey_session(struct wrap *wrap, const struct recognition *found, json_t **survey,
                   struct error *error);

/* Returns the store that gets the requests, or NULL. Unless `command` is NULL, only the stores
 * whose client it uses are considered. */
const struct recognized_store *survey_choose_store(const struct recognition *found,
                                                   const char *command);
/* Returns the driver of a recognized system. */
enum experiment_system survey_find_driver(const char *system);
/* Returns whether a built-in driver can read and write the store, without a client program. */
bool survey_has_driver(const struct recognized_store *store);
/* Appends a sentence such as "Found etcd in n1 to n5.", for a list of the nodes' names. */
void survey_append_store(const char *system, const json_t *nodes, struct text *out);
/* Returns whether a test can expect `no acknowledged write lost`, which a cache need not meet. */
bool survey_must_keep_writes(const json_t *survey);

#endif
