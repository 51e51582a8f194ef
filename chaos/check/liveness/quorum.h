/* A partition in a timeline states that there is a minority. After other faults, Sever only infers
 * that. An expectation that has not passed is therefore checked again with fewer minorities:
 *
 * - A group may shrink when its members stop cleanly. The others may then act as a minority, which
 *   tests the expectation, but they may also go on.
 * - A minority that a total loss, a kill or a pause has caused must behave like any other. But the
 *   run need not test it, for example with a client on each of its nodes.
 *
 * The first two functions change a copy of the periods, and return whether that makes a
 * difference. */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_QUORUM_H
#define SEVER_CHAOS_CHECK_LIVENESS_QUORUM_H

#include "chaos/check/check.h"

bool quorum_assume_shrinking(const struct experiment_expectation *expectation,
                             struct check_timeline *timeline);
bool quorum_keep_only_partitions(const struct experiment_expectation *expectation,
                                 struct check_timeline *timeline);
/* Does the opposite for a share `of majority`: the nodes that keep their quorum while a voter is
 * down form that side too. */
void quorum_add_survivors(struct check_timeline *timeline);

#endif
