/* Slows processes by pausing them for a part of every 100 ms, which is also the default period of a
 * cgroup's CPU limit. A thread sends the signals. Use it only for processes that die with sever
 * (process.h), because nothing else would continue them. */
#ifndef SEVER_CHAOS_PROCESS_THROTTLE_H
#define SEVER_CHAOS_PROCESS_THROTTLE_H

#include "chaos/process/interruption.h"
#include "chaos/process/proc.h"
#include "proxy/base/error.h"

struct throttle;

struct throttle_totals {
    uint64_t pauses; /* /proc has confirmed each of them. */
    uint64_t paused_ns, running_ns;
    struct interruption interruption; /* This is the latest one. */
};

/* The processes will run for this share of the time. There are none at first. */
[[nodiscard]]
int throttle_create(uint32_t share_ppb, struct throttle **out, struct error *error);
/* Adds the new processes of a tree, except those that somebody else has paused. */
void throttle_add(struct throttle *self, const struct proc_tree *tree);
/* Continues and forgets all processes, so that the caller can signal them. */
void throttle_release(struct throttle *self);
struct throttle_totals throttle_get_totals(struct throttle *self);
/* Continues the processes. It accepts NULL. */
void throttle_destroy(struct throttle *self);

#endif
