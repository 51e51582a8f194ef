/* Adapts what Sever has chosen for an experiment to the cluster that it has measured. What the file
 * itself states never changes.
 *
 * A default deadline grows by doubling, so that most seeds agree on the expectation's text. */
#ifndef SEVER_CHAOS_EXPERIMENT_DEFAULTS_H
#define SEVER_CHAOS_EXPERIMENT_DEFAULTS_H

#include <stdbool.h>
#include <stdint.h>

struct experiment;

/* The parser calls this if the file has no `expect`. */
void defaults_note_expectations(struct experiment *experiment);
/* Nobody knows how long a cluster needs before it has started once, so the default limit is long
 * between these two calls. Later starts get the usual one, or three times what the first took. */
uint64_t defaults_begin_first_start(struct experiment *experiment);
void defaults_end_first_start(struct experiment *experiment, uint64_t usual_ns, uint64_t took_ns);
/* Leaves the cluster enough time to recover. `start_ns` is how long it took to start, and
 * `may_be_slow` means that a recovery can involve more than a start, such as an election. */
void defaults_follow_start(struct experiment *experiment, uint64_t start_ns, bool may_be_slow);
/* Gives a leader of an old term twice as long to step down as the others needed to replace one. */
void defaults_follow_election(struct experiment *experiment, uint64_t took_ns);
/* Returns for how long the default expectations tolerate two leaders, or 0. */
uint64_t defaults_overlap_ns(const struct experiment *experiment);

#endif
