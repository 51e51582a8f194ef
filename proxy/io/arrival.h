/* Derives a packet's arrival time from the kernel's timestamp. */
#ifndef SEVER_IO_ARRIVAL_H
#define SEVER_IO_ARRIVAL_H

#include <stdint.h>

#include "proxy/base/monotonic.h"
#include "proxy/io/loop.h"

/* An older timestamp suggests that the wall clock was stepped, so the packet counts as arriving
 * now. */
#define ARRIVAL_AGE_MAX_NS (60 * NS_PER_S)

/* Reads the wall clock into *wall_ns, and then returns the loop's clock. The gap between the two
 * readings makes packets seem later, never earlier. If the thread were preempted there, a packet
 * sent during a partition could seem to follow its end, so the closest of a few pairs is used. */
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

/* Converts a wall-clock timestamp to the loop's clock. wall_ns and now_ns come from
 * arrival_read_clocks. */
static inline uint64_t arrival_time(uint64_t stamp_ns, int64_t wall_ns, uint64_t now_ns)
{
    uint64_t age_ns = (uint64_t)wall_ns - stamp_ns;
    return age_ns < ARRIVAL_AGE_MAX_NS && age_ns < now_ns ? now_ns - age_ns : now_ns;
}

#endif
