/* Handles the workers that a server leaves behind when it exits. A worker is a descendant that
 * listens on one of the server's TCP ports. The server counts as running while it has one. */
#ifndef SEVER_CHAOS_PROCESS_WORKERS_H
#define SEVER_CHAOS_PROCESS_WORKERS_H

#include "chaos/process/process.h"

enum { WORKERS_STATUSES = 256, WORKERS_PORTS_MAX = 64 };

struct workers_policy {
    bool statuses[WORKERS_STATUSES]; /* It applies to these statuses, as a shell reports them. */
    uint16_t ports[WORKERS_PORTS_MAX];
    size_t port_count; /* If this is 0, every port counts. */
};

struct workers_report {
    bool was_killed; /* A worker that had outlived its parent was killed. */
};

/* Gives a policy to a process that has a reaper. Call it once for each start. When the process is
 * reaped, *report says what has become of its workers. */
void process_watch_workers(struct process *process, const struct workers_policy *policy,
                           struct workers_report *report);

bool workers_policy_applies(const struct workers_policy *policy, int wait_status);
bool workers_exist(const struct workers_policy *policy, const struct proc_tree *tree);

#endif
