#include "chaos/check/liveness/phases.h"

#include <assert.h>
#include <stdbool.h>
#include <stdlib.h>

#include "proxy/base/memory.h"

/* With these costs, two failures at the end are a phase, but one is not. A node serves in part if
 * between a tenth and nine tenths of its requests keep failing. */
enum { CHANGE_COST = 50, KINDS = 6 };
enum { INTERRUPTION_COST = 50 }; /* It must not make two changes of phase the cheaper choice. */
static const struct {
    enum effect_state state;
    unsigned entry; /* A short series that changes once must not look like a mixture. */
    unsigned costs[EFFECT_STATES];
} kinds[KINDS] = {
    {EFFECT_REFUSES, 0, {[EFFECT_BLOCKS] = 20, [EFFECT_SERVES] = 40}},
    {EFFECT_BLOCKS, 0, {[EFFECT_REFUSES] = 20, [EFFECT_SERVES] = 40}},
    {EFFECT_SERVES, 0, {[EFFECT_REFUSES] = 40, [EFFECT_BLOCKS] = 40}},
    {EFFECT_SERVES_IN_PART, 30, {[EFFECT_REFUSES] = 20, [EFFECT_BLOCKS] = 20, [EFFECT_SERVES] = 2}},
    {EFFECT_SERVES_IN_PART, 30, {[EFFECT_REFUSES] = 2, [EFFECT_BLOCKS] = 22, [EFFECT_SERVES] = 20}},
    {EFFECT_SERVES_IN_PART, 30, {[EFFECT_REFUSES] = 22, [EFFECT_BLOCKS] = 2, [EFFECT_SERVES] = 20}},
};

static size_t find_cheapest(const uint64_t *totals)
{
    size_t best = 0;
    for (size_t kind = 1; kind < KINDS; kind++)
        if (totals[kind] < totals[best])
            best = kind;
    return best;
}

/* A node that is stopping may still serve a request, but one that has stopped has no lucky ones. */
static bool interrupts_failures(const struct phase_request *requests, size_t count, size_t index)
{
    if (index < 2 || index + 1 == count || requests[index].outcome != EFFECT_SERVES)
        return false;
    return requests[index - 2].outcome != EFFECT_SERVES &&
           requests[index - 1].outcome != EFFECT_SERVES;
}

void phases_assign(struct phase_request *requests, size_t count)
{
    /* If request i is in some kind of phase, previous[i] has the best kind for the one before. */
    size_t (*previous)[KINDS] = memory_allocate_zeroed(count + 1, sizeof(*previous));
    uint64_t totals[KINDS];
    for (size_t kind = 0; kind < KINDS; kind++)
        totals[kind] = kinds[kind].entry;
    for (size_t i = 0; i < count; i++) {
        size_t cheapest = find_cheapest(totals);
        uint64_t lowest = totals[cheapest];
        assert(i == 0 || requests[i - 1].sent_ns <= requests[i].sent_ns);
        for (size_t kind = 0; kind < KINDS; kind++) {
            uint64_t changed = lowest + CHANGE_COST + kinds[kind].entry;
            previous[i][kind] = changed < totals[kind] ? cheapest : kind;
            if (changed < totals[kind])
                totals[kind] = changed;
            totals[kind] += kinds[kind].costs[requests[i].outcome];
            if (kinds[kind].state < EFFECT_SERVES_IN_PART &&
                interrupts_failures(requests, count, i))
                totals[kind] += INTERRUPTION_COST;
        }
    }
    size_t kind = find_cheapest(totals);
    for (size_t i = count; i-- > 0;) {
        requests[i].phase = kinds[kind].state;
        kind = previous[i][kind];
    }
    free(previous);
}
