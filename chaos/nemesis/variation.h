/* A variation of an experiment has the same faults, with another seed and slightly shifted times.
 * Variations show whether a failure is gone, or whether one run has merely missed it.
 *
 * A correct system must pass them too. The steps and the ends of faults therefore keep their order,
 * and the time after the last of them stays. A user's timeline moves only as a whole, because its
 * expectations may depend on its distances. Between random faults, even seeds change those too. */
#ifndef SEVER_CHAOS_NEMESIS_VARIATION_H
#define SEVER_CHAOS_NEMESIS_VARIATION_H

#include <stdint.h>

struct experiment;

/* Changes the seed, the duration and the steps in place. The result depends only on the seed. */
void variation_apply(struct experiment *experiment, uint64_t seed);

#endif
