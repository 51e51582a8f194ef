/* Derives a packet's arrival time from the kernel's timestamp. */
#ifndef SEVER_IO_ARRIVAL_H
#define SEVER_IO_ARRIVAL_H

#include <stdint.h>

#include "proxy/base/monotonic.h"
#include "proxy/io/loop.h"

/* What has waited for longer is taken as having come now: somebody has set the clock. */
#define ARRIVAL_AGE_MAX_NS (60 * NS_PER_S)

/* Returns the loop's clock, read just after *wall_ns. Packets seem later by the time between the
 * two, never earlier. A thread that loses its processor there would take a packet from before a
 * heal for one after it, so the closest of a few readings counts. */
static inline uint64_t arrival_read_clocks(const struct loop *loop, int64_t *wall_ns)
{
    enum { TRIES = 3, CLOSE_NS = 1000 };
    uint64_t now_ns = 0, least_ns = UINT64_MAX, before_ns = loop_arrival_ns(loop);
    for (int i = 0; i < TRIES && least_ns > CLOSE_NS; i++) {
        int64_t read_ns = wall_now_ns();
        uint64_t after_ns = loop_arrival_ns(loop);
        if (after_ns - before_ns <= least_ns) {
            least_ns = after_ns - before_ns;
            *wall_ns = read_ns;
            now_ns = after_ns;
        }
        before_ns = after_ns;
    }
    return now_ns;
}

/* By the loop's clock. stamp_ns: of the wall clock; wall_ns and now_ns: of arrival_read_clocks. */
static inline uint64_t arrival_time(uint64_t stamp_ns, int64_t wall_ns, uint64_t now_ns)
{
    uint64_t age_ns = (uint64_t)wall_ns - stamp_ns;
    return age_ns < ARRIVAL_AGE_MAX_NS && age_ns < now_ns ? now_ns - age_ns : now_ns;
}

#endif
