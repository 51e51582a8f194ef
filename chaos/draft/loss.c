#include "chaos/draft/loss.h"

#include <assert.h>

#include "chaos/draft/facts.h"

enum {
    TRY = 1 << LOSS_IN_TRY,
    INIT = 1 << LOSS_IN_INIT,
    LOAD = 1 << LOSS_IN_LOAD,
    RECORDED = 1 << LOSS_IN_RECORDED_TEST,
};

/* A lost write fails a test, unless a row applies to that use and all of its facts are true. The
 * first such row decides.
 *
 * 1. A workload that cannot show a loss gets no expectation about it.
 * 2. A try knows which fault has caused a loss, so it lets a cache forget only in a restart.
 * 3. In every other use, a cache may forget at any time.
 * 4. Only a run shows whether asynchronous replicas keep their writes, so an untried file warns.
 * 5. So does the load of a stack, unless the user has given the writes.
 * 6. A stack may trade durability for speed, as many do that are meant for development.
 * 7. Nothing has shown that a store in a lab survives the faults of its disks.
 *
 * A try shows every loss in its table, so it never merely warns. The load of a stack with
 * probes also excuses single writes (chaos/run/loss_excuses.h). */
static const struct {
    unsigned facts, uses;
    enum loss_rule rule;
} exceptions[] = {
    {LOSS_UNCHECKED, INIT | LOAD | RECORDED, LOSS_IS_NORMAL},
    {LOSS_CACHE | LOSS_RESTART, TRY, LOSS_IS_NORMAL},
    {LOSS_CACHE, INIT | LOAD | RECORDED, LOSS_IS_NORMAL},
    {LOSS_ASYNCHRONOUS, INIT | RECORDED, LOSS_WARNS},
    {LOSS_ASYNCHRONOUS | LOSS_STACK_CLIENT, LOAD, LOSS_WARNS},
    {LOSS_VOLATILE | LOSS_STACK_CLIENT, RECORDED, LOSS_WARNS},
    {LOSS_LAB_DISKS, RECORDED, LOSS_WARNS},
};

unsigned loss_facts_of(const struct cluster_facts *facts)
{
    unsigned flags = facts->checks_writes ? 0 : LOSS_UNCHECKED;
    if (facts->store.is_cache)
        flags |= LOSS_CACHE;
    if (facts->store.is_asynchronous)
        flags |= LOSS_ASYNCHRONOUS;
    if (facts->store.is_volatile)
        flags |= LOSS_VOLATILE;
    return flags;
}

enum loss_rule loss_decide(enum loss_use use, unsigned facts)
{
    assert(use < LOSS_USES);
    for (size_t i = 0; i < sizeof(exceptions) / sizeof(exceptions[0]); i++) {
        if (!(exceptions[i].uses & (1U << use)) || (exceptions[i].facts & ~facts))
            continue;
        assert(use != LOSS_IN_TRY || exceptions[i].rule != LOSS_WARNS);
        return exceptions[i].rule;
    }
    return LOSS_FAILS;
}
