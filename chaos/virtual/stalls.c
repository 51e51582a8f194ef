#include "chaos/virtual/stalls.h"

#include <errno.h>
#include <sys/prctl.h>

#include "chaos/virtual/kernel/stalls.h"
#include "proxy/base/random.h"

enum { CYCLE = 4, STALLED_SEED = 2, SHORTEST_GAP = 16, GAP_DOUBLINGS = 5 };

enum stalls_kind stalls_draw(uint64_t seed)
{
    if (seed % CYCLE != STALLED_SEED)
        return STALLS_NONE;
    return seed / CYCLE % 2 ? STALLS_OF_RARE_CALLS : STALLS_OF_ALL_CALLS;
}

int stalls_begin(enum stalls_kind kind, uint64_t seed, struct error *error)
{
    uint64_t gap = kind == STALLS_OF_RARE_CALLS ? 0 : SHORTEST_GAP;
    gap <<= random_below(random_key_fold_text(seed, "stalls"), GAP_DOUBLINGS);
    if (prctl(SEVER_STALLS_PRCTL, (long)SEVER_STALLS_SHORTEN, 0L, 0L, 0L) != 1 ||
        prctl(SEVER_STALLS_PRCTL, (long)SEVER_STALLS_SET, seed, 1L, gap) < 0)
        return error_set(error, -ENOSYS,
                         "the guest's kernel is too old to stall threads: run 'make virtual'");
    return 0;
}

void stalls_join(void)
{
    prctl(SEVER_STALLS_PRCTL, (long)SEVER_STALLS_JOIN, 0L, 0L, 0L);
}

void stalls_shorten(bool are_short)
{
    prctl(SEVER_STALLS_PRCTL, (long)SEVER_STALLS_SHORTEN, (long)are_short, 0L, 0L);
}

uint64_t stalls_end(void)
{
    int count = prctl(SEVER_STALLS_PRCTL, (long)SEVER_STALLS_SET, 0L, 0L, 0L);
    return count < 0 ? 0 : (uint64_t)count;
}
