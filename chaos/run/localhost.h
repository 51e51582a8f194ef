/* Does what a run needs only for a cluster on localhost. The functions ignore other clusters. */
#ifndef SEVER_CHAOS_RUN_LOCALHOST_H
#define SEVER_CHAOS_RUN_LOCALHOST_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/error.h"

/* The parent of the run's process removes this from the run's directory. */
#define RUN_VIEW_DIRECTORY ".view"

struct run;

/* Moves the process, which has one thread, into a private view of the project that lacks the paths
 * of `fresh`. With `protects_files` or a list in `allow`, this applies to a lab too. Without
 * `protects_files`, a wrap stays in the real project. */
[[nodiscard]]
int run_enter_fresh_project(const struct run *run, struct error *error);
/* Does the same for a start that the user has not asked for. Its view also covers directories
 * such as those in /var/lib, because nobody knows yet where the servers write. With `is_offline`,
 * they cannot reach the host's services or other machines either. */
[[nodiscard]]
int run_enter_guarded_project(const struct run *run, bool is_offline, struct error *error);
/* Call this after a failed start. It copies the log files that the project has got since this
 * time of the wall clock, which would vanish with the view, and names the copy in the error. */
void run_save_server_logs(const struct run *run, int64_t since_ns, struct error *error);
/* Keeps random faults from stopping the nodes that cannot be restarted, and warns of that. */
[[nodiscard]]
int run_spare_unrestartable(struct run *run, struct error *error);
/* Does the same for the nodes that run in one process. */
[[nodiscard]]
int run_spare_shared_processes(struct run *run, struct error *error);
/* Drops the default kinds of random faults that shared disks rule out, and refuses listed ones. */
[[nodiscard]]
int run_spare_shared_disks(struct run *run, struct error *error);
/* Call this with the run's result so far, once the nodes have had their time to recover. It warns
 * of what restarts have lacked, and fails if a node has not returned for that reason. */
[[nodiscard]]
int run_check_restarts(struct run *run, int code, struct error *error);
/* Tells the nemesis of new nodes, and of those that the launcher has restarted. Call it at each
 * tick. */
void run_follow_localhost(struct run *run);

#endif
