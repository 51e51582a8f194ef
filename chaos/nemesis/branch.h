/* Removes faults from a run in virtual time without changing its history before the first of them.
 *
 * Any edit of an experiment changes Sever's own system calls, and with them the whole history. The
 * nemesis therefore plays the original experiment until the first omitted fault is due. Only then
 * does it load the recorded steps, which replace the rest of its timeline and its random faults.
 * The omitted ones stay in the queue until they are due, so two branches also share their history
 * until they differ. If the recording is shorter than the experiment, the branch ends with it. */
#ifndef SEVER_CHAOS_NEMESIS_BRANCH_H
#define SEVER_CHAOS_NEMESIS_BRANCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct experiment_recording;
struct nemesis;

struct nemesis_branch {
    size_t fault; /* The first omitted fault counts from 1. Without one, this is 0. */
    void *context;
    /* Returns the recorded steps, which the nemesis changes and borrows. */
    struct experiment_recording (*load)(void *context);
    /* Removes the random nemesis from the experiment, because the rest of the run is a replay, and
     * sets the experiment's duration. */
    void (*on_taken)(void *context, uint64_t duration_ns);
};

/* Returns the value for `fault`. */
size_t branch_find(const struct experiment_recording *recording);
/* Replaces the queue if its first step, which is due, is that fault. Returns whether it did so. A
 * run that has drawn other faults than the recorded ones goes on without any omission. */
bool branch_take(struct nemesis *nemesis);

#endif
