/* Finds a server that keeps relapsing after the last fault, as one with a broken circuit breaker
 * does. Each of its outages may be shorter than any deadline, and an audit may come between two.
 *
 * The baseline is too short to show whether a server has such pauses by itself, so a control run
 * decides (shortfall.h). */
#ifndef SEVER_CHAOS_CHECK_LIVENESS_FLAPPING_H
#define SEVER_CHAOS_CHECK_LIVENESS_FLAPPING_H

#include "chaos/check/checker.h"

/* Adds a shortfall for each such server to the checker's result, if that passes. */
void flapping_find(struct checker *checker);

#endif
