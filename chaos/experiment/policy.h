/* Names the ways in which random faults, and replays of them, are judged differently from a
 * timeline. General code reads these properties, and never asks where the faults came from. */
#ifndef SEVER_CHAOS_EXPERIMENT_POLICY_H
#define SEVER_CHAOS_EXPERIMENT_POLICY_H

#include <stdbool.h>

struct fault_policy {
    /* Each fault has to have an effect, and to meet the coverage conditions. Otherwise one of each
     * kind is enough, because some are bound to meet idle links or dead nodes. */
    bool needs_every_fault;
    /* Faults may overlap without a pause. Progress is then owed only in the windows of
     * chaos/check/liveness/progress.h, and a node may lose its quorum without a partition. */
    bool faults_overlap;
    /* No fault is meant to leave damage, so no node may crash, and all must serve again. */
    bool demands_full_recovery;
    /* The seed has chosen the faults, so another one may test what this one has not. */
    bool seed_draws_faults;
};

static inline const struct fault_policy *fault_policy_for(bool are_random)
{
    static const struct fault_policy timeline = {.needs_every_fault = true};
    static const struct fault_policy random = {
        .faults_overlap = true, .demands_full_recovery = true, .seed_draws_faults = true};
    return are_random ? &random : &timeline;
}

/* Takes a pointer to an experiment or to one of its expectations. */
#define fault_policy_of(owner) fault_policy_for((owner)->random_faults)

#endif
