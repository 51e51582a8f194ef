/* The restart policy of a cluster, which starts a server again after it has exited by itself. */
#ifndef SEVER_CHAOS_EXPERIMENT_RESTART_H
#define SEVER_CHAOS_EXPERIMENT_RESTART_H

#include <stdbool.h>
#include <stdint.h>

#include "chaos/experiment/limits.h"

struct document_node;
struct reader;

struct restart_policy {
    bool expected[EXPERIMENT_STATUSES]; /* These statuses cause a restart, and are not crashes. */
    bool follows_crashes;               /* A signal causes a restart too, but remains a crash. */
    uint64_t delay_ns;                  /* This is 0 if the cluster has no policy. */
    uint64_t within_ns;                 /* Without faults, a node may keep exiting for this long. */
    int64_t attempts;                   /* Unless this is 0, it limits the number of restarts. */
};

struct restart_count {
    int64_t attempts;
    uint64_t delay_ns; /* This is the delay before the latest attempt. */
};

/* Counts a restart and chooses its delay. Returns false if the attempts are used up. */
bool restart_policy_attempt(const struct restart_policy *policy, uint64_t uptime_ns,
                            struct restart_count *count);

/* Reads the key `restart`. The cluster's `ready` must have been read. */
[[nodiscard]]
int experiment_read_restart(const struct reader *reader, const struct document_node *node,
                            struct restart_policy *policy);
/* Reads an exit status or a list of them, and sets their entries in `statuses`. */
[[nodiscard]]
int experiment_read_statuses(const struct reader *reader, const struct document_node *node,
                             const char *what, bool statuses[EXPERIMENT_STATUSES]);

/* In both functions, a status of -1 stands for a signal. */
bool restart_policy_expects(const struct restart_policy *policy, int status);
bool restart_policy_applies(const struct restart_policy *policy, int status);

#endif
