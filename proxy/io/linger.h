/* Decides whether to poll for an event a little longer before sleeping, because waking up is
 * expensive. Polling helps if the peer replies at once, and otherwise takes time from other
 * threads. That cannot be predicted, so polling is tried several times in a row, and failed
 * attempts cause later ones to be skipped. */
#ifndef SEVER_IO_LINGER_H
#define SEVER_IO_LINGER_H

#include <stdbool.h>
#include <stdint.h>

/* One try. Longer than a round trip in which one or two threads had to be woken (50 to 80 us), or
 * two workers that are each in the other's round trip would both find that it doesn't pay. */
#define LINGER_NS UINT64_C(100000)
/* At first, and from then on after so long, others get the core if they want it. */
#define LINGER_YIELD_NS UINT64_C(5000)
/* A thread that keeps the core for longer is not about to reply, so the attempt has failed. A woken
 * thread has a better claim to the core than one that polls. */
#define LINGER_OTHER_NS UINT64_C(30000)
/* A thread that keeps the core this long would do so in later attempts too, so the round has
 * failed. */
#define LINGER_BUSY_NS UINT64_C(500000)
enum {
    LINGER_ROUND = 32, /* tries in a row, in which the scheduler has time to bring threads apart */
    LINGER_PAUSE_MAX = 255 * LINGER_ROUND, /* so what always fails costs 0.4 us a time */
};

struct linger_state {     /* zero-initialise */
    uint32_t tries, paid; /* of this round */
    uint32_t pause;       /* how many to leave out before the round */
    uint32_t left_out;
};

/* Call this at each opportunity. If it returns true, linger and pass the result to linger_note. */
bool linger_is_due(struct linger_state *linger);
/* found: an event, within LINGER_NS; gap_ns: for how long at most another had the core at one go. A
 * round in which a third of the tries or more fail is followed by a pause, longer each time, up to
 * LINGER_PAUSE_MAX; a better one by the next. */
void linger_note(struct linger_state *linger, bool found, uint64_t gap_ns);

#endif
