/* Makes the services of a Compose file start, finish and restart as they would under Docker. The
 * lines of a Procfile finish and are reported in the same way (chaos/experiment/service.h).
 *
 * Compose has no key for a one-shot service. A service without ports and without a health check may
 * therefore finish with status 0. Like a node on standby, it then has no processes but counts as
 * running, so steps and replays do not depend on when it finishes. If it finishes after a fault, a
 * control run shows whether the fault has ended it (chaos/check/shortfall.h).
 *
 * A service also waits for the declared ports of its dependencies, because Sever starts it much
 * sooner than Docker would. Files often declare a port that never opens, such as that of a
 * debugger, so every such wait is limited. */
#ifndef SEVER_CHAOS_CLUSTER_SERVICES_H
#define SEVER_CHAOS_CLUSTER_SERVICES_H

#include "chaos/cluster/cluster.h"

struct service_state { /* All of this is zero for a node that is not a service or a line. */
    bool is_store, may_finish;
    bool is_restart_scripted; /* See stack_is_restart_scripted. */
    bool is_stated_job;       /* The user expects this line of a Procfile to finish. */
    bool is_named_like_job, has_outlasted_startup;
    _Atomic bool is_finished; /* It has finished, and no step has started it again. */
    uint64_t finished_ns;     /* when it last finished, or 0 */
    /* These two have one bit for each entry of the cluster's `ports`. */
    uint64_t published, open_ports;
    uint64_t ports_changed_ns; /* when `open_ports` last grew, or was first read */
    uint64_t due_ns;           /* Compose would have started the service then. */
    uint64_t held_ns;          /* A plain dependency, `held_by`, opened a port this much later. */
    size_t held_by;
};

/* Call this once the nodes have their health checks. */
void services_prepare(struct real_cluster *cluster);

/* Returns whether the node's command has exited, and may count as finished. */
bool services_has_done_its_work(const struct real_cluster *cluster, size_t node);
/* Marks a node that has just exited as finished, and returns true, if it has done its work. */
bool services_absorb_exit(struct real_cluster *cluster, size_t node);
node_set services_find_finished(const struct real_cluster *cluster);
/* Ends the startup. A fault would break a migration that is still running, so this first gives the
 * services that are named like one some time to finish. */
[[nodiscard]]
int services_await_jobs(struct real_cluster *cluster, struct error *error);
/* Waits during the startup, and watches the nodes. Returns -ETIMEDOUT if its time is over. */
[[nodiscard]]
int services_pause(struct real_cluster *cluster, int pause_ms, struct error *error);

/* Updates `open_ports`. Returns whether all declared ports are open, or no more are expected. */
bool services_have_ports_settled(struct real_cluster *cluster, size_t node);
/* Returns whether the ports of its dependencies allow the first start of a node or job. */
bool services_may_start(struct real_cluster *cluster, size_t node);
/* Adds advice to the error of a service that has exited before a plain dependency listened. */
void services_explain_early_exit(struct real_cluster *cluster, size_t node, struct error *error);
/* Returns false while a dependency of a service without a restart policy is not ready. */
bool services_are_dependencies_back(struct real_cluster *cluster, size_t node);
/* Does the same for a planned restart, but ignores the dependencies that it must not wait for. All
 * steps that were due together must be complete, so that their nodes no longer count as down. */
bool services_may_restart(struct real_cluster *cluster, size_t node);

/* Returns when a service that outlasted the startup has last finished, or 0. */
uint64_t services_find_late_finish(const struct real_cluster *cluster, size_t node);
/* Names the services that were left out, were started later than under Compose, or have finished.
 * The load began at `start_ns`, which is 0 if there was none. */
void services_warn(const struct real_cluster *cluster, uint64_t start_ns, struct text *warnings);
/* Names the published ports that have answered only with errors. */
void services_warn_of_errors(const struct real_cluster *cluster, struct text *warnings);
/* Names the nodes of a stack to which nothing has sent a request. */
void services_warn_of_unchecked(const struct real_cluster *cluster, struct text *warnings);

#endif
