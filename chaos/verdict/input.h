/* Converts the records of a run into the input of the checkers. The command line and the browser
 * simulator both use it. */
#ifndef SEVER_CHAOS_VERDICT_INPUT_H
#define SEVER_CHAOS_VERDICT_INPUT_H

#include "chaos/nemesis/observations.h"

/* Returns whether a node that reports this role is the leader. */
bool verdict_is_leader(const struct experiment_cluster *cluster, const char *role);

struct verdict_input {
    struct check_timeline timeline;
    struct check_role *roles; /* The timeline points to these two arrays. */
    struct check_crash *crashes;
    struct check_step *checks;
};
/* The result borrows from the cluster, and from what the observations point to. */
struct verdict_input verdict_input_create(const struct experiment_cluster *cluster,
                                          const struct observations *observed);
void verdict_input_free(struct verdict_input *input);

#endif
