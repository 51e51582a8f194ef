/* Runs the health checks of nodes. A check is a command on its node, with the node's environment,
 * and passes if it exits with status 0 in time. It fails while the node is down or paused, whatever
 * the command would say. Its output goes to NODE/health.log.
 *
 * A check may start a whole virtual machine, so it rests in proportion to its processor time. */
#ifndef SEVER_CHAOS_CLUSTER_HEALTH_H
#define SEVER_CHAOS_CLUSTER_HEALTH_H

#include "chaos/cluster/cluster.h"
#include "chaos/process/process.h"

/* One run of the command. It belongs to the thread that began it. */
struct health_attempt {
    struct process process;
    uint64_t began_ns;
    uint64_t ended_ns, rest_ns; /* The next attempt should wait this long after that time. */
    struct error failure;       /* This says why the last finished attempt failed. */
};

struct health {
    char **arguments; /* This is NULL if the node has no health check. */
    char *log_path;
    struct health_attempt attempt; /* These fields belong to health_has_passed. */
    uint64_t passed_ns;
    bool is_doubted; /* That result is too old for a wait. */
};

[[nodiscard]]
int health_prepare(struct real_cluster *cluster, size_t node, struct error *error);
void health_free(struct health *health);
/* Returns whether the node has no check, or has passed it since its state last changed. It does not
 * wait, but repeats the check in the background as long as it is called. */
bool health_has_passed(struct real_cluster *cluster, size_t node);
/* Makes health_has_passed return false until the check has passed once more. */
void health_doubt(struct health *health);
/* Returns the latest result. As long as it is called, it also repeats a check that has passed. */
bool health_follow(struct real_cluster *cluster, size_t node);
/* Runs the check once, and returns 0 if it passes or if there is none. Any thread may call this. */
[[nodiscard]]
int health_check(const struct real_cluster *cluster, size_t node, int abort_fd,
                 struct error *error);

/* This driver sends the checks as probes. The context of its endpoint is the cluster. */
extern const struct driver health_driver;

#endif
