/* The programs that steps of the timeline start: the commands of `run` and `check`, and the new
 * command of `restart`. The node of the first two may be CLUSTER_HOST. */
#ifndef SEVER_CHAOS_CLUSTER_COMMANDS_H
#define SEVER_CHAOS_CLUSTER_COMMANDS_H

#include "chaos/cluster/cluster.h"
#include "chaos/nemesis/cluster.h"

/* Checks before the run that the step's program exists, and that the node can see it. */
[[nodiscard]]
int commands_check(const struct real_cluster *cluster, const struct experiment_step *step,
                   size_t node, struct error *error);

/* Makes the step's command the one with which the node starts from now on. */
[[nodiscard]]
int commands_replace(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                     struct error *error);

/* Starts the step's command and does not wait for it. `leader` is the name for {leader}. The output
 * goes to ACTION-N.log in the directory of the node or of the run, where N counts these steps. */
[[nodiscard]]
int commands_start(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                   const char *leader, struct error *error);
/* Returns -EAGAIN while the command runs, 0 if it has succeeded, and -ECHILD if it has failed or
 * was killed at its time limit. Unless it returns -EAGAIN, it appends the result to `evidence`.
 * A check returns -ENOEXEC if one of its programs could not be executed. A command that fails
 * after a power loss has taken away its files and connections returns -EINTR, as does one that
 * is killed with its container. A success that needed the extra time for stalls returns 1. */
[[nodiscard]]
int commands_poll(struct real_cluster *cluster, const struct experiment_step *step, size_t node,
                  struct text *evidence);
/* Returns the path of a started command's log, relative to the run's directory. */
const char *commands_log(const struct real_cluster *cluster, const struct experiment_step *step,
                         size_t node);
/* Returns the exit status of a command that has ended, or -1 if it was killed. It is silent if
 * it has printed nothing. */
int commands_status(const struct real_cluster *cluster, const struct experiment_step *step,
                    size_t node, bool *is_silent);
/* Returns the nodes that have responded to a check that has ended. They are watched only if Sever
 * has no request of its own for `serves again`. */
node_set commands_find_responders(const struct real_cluster *cluster,
                                  const struct experiment_step *step, size_t node);
/* Kills the commands that are still running. */
void commands_free(struct real_cluster *cluster);

#endif
