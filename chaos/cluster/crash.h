/* Detects crashes of processes below a node's command, which may keep running or not report
 * them. */
#ifndef SEVER_CHAOS_CLUSTER_CRASH_H
#define SEVER_CHAOS_CLUSTER_CRASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/process/proc.h"

enum { CRASH_WATCHED_MAX = 256 }; /* Further processes are not watched. */

struct crash_process {
    struct proc_stat stat;
    size_t owner;
    int fd; /* pidfd */
};

struct crash_watch {
    struct crash_process items[CRASH_WATCHED_MAX];
    size_t count;
    uint64_t next_scan_ns;
};

/* Returns whether a wait status shows a crash, which is a signal caused by the program's own
 * fault. */
bool crash_is_status(int status);
/* Starts to watch the processes of the tree. Each belongs to owners[the index of its root]. */
void crash_watch_add(struct crash_watch *watch, const struct proc_tree *tree, const size_t *owners);
/* Finds a process that has crashed since the last call. Returns false if there is none. */
bool crash_watch_poll(struct crash_watch *watch, struct crash_process *found, int *status);
void crash_watch_free(struct crash_watch *watch);

#endif
