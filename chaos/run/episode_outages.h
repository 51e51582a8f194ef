/* Adds to an entry of faults.json what the clients have seen of its fault. */
#ifndef SEVER_CHAOS_RUN_EPISODE_OUTAGES_H
#define SEVER_CHAOS_RUN_EPISODE_OUTAGES_H

#include <jansson.h>

#include "chaos/check/liveness/effect.h"

/* Sets `outages` and `slowest_ns`. They cover the history from the scope's beginning to its own
 * end, so they include the recovery. */
void episode_outages_encode(struct effect_scope scope, json_t *entry);

#endif
