/* Controls the thread stalls of a guest's kernel (chaos/virtual/kernel/patches/88-stalls.txt).
 *
 * Of four consecutive seeds, one has stalls. The default seed has none, so its latencies are
 * exact. */
#ifndef SEVER_CHAOS_VIRTUAL_STALLS_H
#define SEVER_CHAOS_VIRTUAL_STALLS_H

#include <stdbool.h>
#include <stdint.h>

#include "proxy/base/error.h"

enum stalls_kind {
    STALLS_NONE,
    STALLS_OF_RARE_CALLS,
    STALLS_OF_ALL_CALLS, /* Besides the rare calls, all others are stalled at a fixed rate. */
};

enum stalls_kind stalls_draw(uint64_t seed);
[[nodiscard]]
int stalls_begin(enum stalls_kind kind, uint64_t seed, struct error *error);
/* Lets the calling process and its descendants stall. */
void stalls_join(void);
/* Limits each stall to 0.5 ms, or lifts that limit. */
void stalls_shorten(bool are_short);
/* Returns the number of stalls that there have been. It may be called repeatedly. */
uint64_t stalls_end(void);

#endif
