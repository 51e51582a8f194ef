/* Decides which connections a fault affects (reach.h). */
#include "proxy/fault/reach.h"

#include <assert.h>

#include "proxy/base/random.h"
#include "proxy/fault/stage/stage.h"

/* Returns the number that the fault gave to the connection's opposite direction, or
 * FAULT_REACH_UNCOUNTED if it has not seen that direction. */
static uint32_t number_of_opposite(const struct fault_entry *entry, const struct fault_flow *flow)
{
    const struct fault_pipeline *opposite = flow->opposite;
    for (size_t i = 0; opposite && i < opposite->stage_count; i++) {
        const struct fault_stage *stage = &opposite->stages[i];
        if (stage->fault_slot == entry->slot && stage->generation == entry->generation)
            return stage->reach.number;
    }
    return FAULT_REACH_UNCOUNTED;
}

/* Compares plan versions instead of times, because two plans may be applied in one iteration of the
 * event loop, and then have the same timestamp. */
bool fault_flow_is_later(const struct fault_flow *flow, const struct fault_entry *entry)
{
    return flow->states &&
           flow->begun_version >=
               atomic_load_explicit(&flow->states->by_slot[entry->slot].since_version,
                                    memory_order_relaxed);
}

/* The connection counter saturates far above the limit of first_connections, so it never wraps. */
uint32_t fault_reach_take_number(struct fault_state *state)
{
    static_assert(RULESET_CONNECTIONS_MAX < FAULT_REACH_UNCOUNTED / 2,
                  "the counter stops too early");
    if (atomic_load_explicit(&state->connections, memory_order_relaxed) > FAULT_REACH_UNCOUNTED / 2)
        return FAULT_REACH_UNCOUNTED;
    return atomic_fetch_add_explicit(&state->connections, 1, memory_order_relaxed);
}

uint32_t fault_reach_draw(uint64_t key)
{
    return (uint32_t)random_below(random_draw(key, 0, STAGE_DRAW_TOXICITY), RANDOM_PPB_ONE);
}

struct fault_reach fault_reach_meet(const struct fault_entry *entry, const struct fault_flow *flow,
                                    uint64_t key)
{
    struct fault_reach reach = {.toxicity_draw = fault_reach_draw(key),
                                .number = FAULT_REACH_UNCOUNTED,
                                .is_later = fault_flow_is_later(flow, entry)};
    if (!reach.is_later)
        return reach;
    reach.number = number_of_opposite(entry, flow);
    if (reach.number == FAULT_REACH_UNCOUNTED)
        reach.number = fault_reach_take_number(&flow->states->by_slot[entry->slot]);
    return reach;
}

bool fault_reach_spares(const struct fault_reach *reach, const struct ruleset_fault *spec)
{
    return reach->toxicity_draw >= RANDOM_PPB_ONE - spec->spared_ppb ||
           (spec->open_now && reach->is_later) ||
           (ruleset_fault_has_point(spec) && !ruleset_fault_counts_from_now(spec) &&
            reach->number == FAULT_REACH_UNCOUNTED) ||
           (spec->connection > 0 && reach->number != spec->connection - 1) ||
           (spec->first_connections > 0 && reach->number >= spec->first_connections);
}
