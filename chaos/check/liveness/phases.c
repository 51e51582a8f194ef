#include "chaos/check/liveness/phases.h"

#include <assert.h>
#include <stdlib.h>

#include "proxy/base/memory.h"

/* With these costs, two failures at the end are a phase, but one is not. A node serves in part if
 * more than about one request in six keeps failing. */
enum { CHANGE_COST = 50 };
static const unsigned costs[EFFECT_STATES][EFFECT_STATES] = {
    [EFFECT_REFUSES] = {[EFFECT_BLOCKS] = 20, [EFFECT_SERVES] = 40},
    [EFFECT_BLOCKS] = {[EFFECT_REFUSES] = 20, [EFFECT_SERVES] = 40},
    [EFFECT_SERVES_IN_PART] = {[EFFECT_REFUSES] = 14, [EFFECT_BLOCKS] = 14, [EFFECT_SERVES] = 5},
    [EFFECT_SERVES] = {[EFFECT_REFUSES] = 40, [EFFECT_BLOCKS] = 40},
};
/* A short series that changes once must not look like a mixture. */
static const unsigned entry_costs[EFFECT_STATES] = {[EFFECT_SERVES_IN_PART] = 30};

static enum effect_state find_cheapest(const uint64_t *totals)
{
    enum effect_state best = EFFECT_REFUSES;
    for (enum effect_state state = EFFECT_BLOCKS; state < EFFECT_STATES; state++)
        if (totals[state] < totals[best])
            best = state;
    return best;
}

void phases_assign(struct phase_request *requests, size_t count)
{
    /* If request i is in some phase, previous[i] has the best phase for the request before it. */
    enum effect_state(*previous)[EFFECT_STATES] =
        memory_allocate_zeroed(count + 1, sizeof(*previous));
    uint64_t totals[EFFECT_STATES];
    for (enum effect_state state = 0; state < EFFECT_STATES; state++)
        totals[state] = entry_costs[state];
    for (size_t i = 0; i < count; i++) {
        enum effect_state cheapest = find_cheapest(totals);
        uint64_t lowest = totals[cheapest];
        assert(i == 0 || requests[i - 1].sent_ns <= requests[i].sent_ns);
        for (enum effect_state state = EFFECT_REFUSES; state < EFFECT_STATES; state++) {
            uint64_t changed = lowest + CHANGE_COST + entry_costs[state];
            previous[i][state] = changed < totals[state] ? cheapest : state;
            if (changed < totals[state])
                totals[state] = changed;
            totals[state] += costs[state][requests[i].outcome];
        }
    }
    enum effect_state state = find_cheapest(totals);
    for (size_t i = count; i-- > 0;) {
        requests[i].phase = state;
        state = previous[i][state];
    }
    free(previous);
}
