/* Controls the thread stalls of a guest's kernel (chaos/virtual/kernel/patches/88-stalls.txt).
 *
 * Of four consecutive seeds, one has no stalls, one stalls rare calls, and two also stall all calls
 * at a fixed rate. The default seed has none, so its latencies are exact. */
#ifndef SEVER_CHAOS_VIRTUAL_STALLS_H
#define SEVER_CHAOS_VIRTUAL_STALLS_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/error.h"

bool stalls_are_drawn(uint64_t seed);
int stalls_begin(uint64_t seed, struct error *error);
/* Lets the calling process and its descendants stall. */
void stalls_join(void);
/* Limits each stall to 0.5 ms, or lifts that limit. */
void stalls_shorten(bool are_short);
/* Returns the number of stalls that there have been. It may be called repeatedly. */
uint64_t stalls_end(void);

#endif
