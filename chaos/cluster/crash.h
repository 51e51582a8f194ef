/* Notices processes that crash where nobody tells us: below a command that goes on, or says nothing
 * of it. */
#ifndef SEVER_CHAOS_CLUSTER_CRASH_H
#define SEVER_CHAOS_CLUSTER_CRASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/cluster/process/proc.h"

enum { CRASH_WATCHED_MAX = 256 }; /* processes; more are not looked after */

struct crash_process {
    struct proc_stat stat;
    size_t owner;
    int fd; /* pidfd */
};

struct crash_watch {
    struct crash_process items[CRASH_WATCHED_MAX];
    size_t count;
    uint64_t next_look_ns;
};

/* Whether a wait status tells of a crash: a signal that a program gets for a fault of its own. */
bool crash_is_one(int status);
/* Takes over who is there now: those of the tree, whose owners are owners[root]. */
void crash_watch_look(struct crash_watch *watch, const struct proc_tree *tree,
                      const size_t *owners);
/* Finds one that has crashed since the last call. */
bool crash_watch_poll(struct crash_watch *watch, struct crash_process *found, int *status);
void crash_watch_free(struct crash_watch *watch);

#endif
