/* Turns the records of a run into the timeline of replay.yaml. */
#ifndef SEVER_CHAOS_NEMESIS_REPLAY_H
#define SEVER_CHAOS_NEMESIS_REPLAY_H

#include "chaos/nemesis/record.h"

struct experiment;

/* Replaces the steps and the duration of *experiment, which is a shallow copy of the run's
 * experiment, with those that the run really had. Each step names its nodes, and each fault has its
 * end in `for` if that can express it. The steps borrow from the records, so the caller frees only
 * the array. Virtual times are exact, and real times are rounded. */
void replay_timeline(const struct nemesis_record *records, size_t record_count, uint64_t start_ns,
                     bool has_simulated_time, struct experiment *experiment);

#endif
