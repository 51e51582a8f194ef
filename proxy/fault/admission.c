/* Applies reject and accept_delay to a new connection (admission.h). */
#include "proxy/fault/admission.h"

#include "proxy/base/random.h"
#include "proxy/fault/reach.h"
#include "proxy/fault/stage/stage.h"

/* Returns whether the fault's start delay (after_ns) has elapsed. A fault without one has always
 * started, even if the event loop's cached time predates it. */
static bool has_started(const struct fault_entry *entry, const struct fault_flow *flow,
                        uint64_t now_ns)
{
    if (entry->spec->after_ns == 0 || !flow->states)
        return true;
    const struct fault_state *state = &flow->states->by_slot[entry->slot];
    uint64_t since_ns = atomic_load_explicit(&state->since_ns, memory_order_relaxed);
    return now_ns >= stage_time_add(since_ns, entry->spec->after_ns);
}

/* Returns whether the fault applies to this connection now. The connection is counted either
 * way. */
static bool applies(const struct fault_entry *entry, const struct fault_flow *flow, uint64_t key,
                    uint64_t now_ns)
{
    struct fault_reach reach = fault_reach_meet(entry, flow, key);
    return !fault_reach_spares(&reach, entry->spec) && !ruleset_fault_needs_packets(entry->spec) &&
           has_started(entry, flow, now_ns);
}

/* Returns whether the fault refused or delayed the connection. */
static bool admit_one(const struct fault_entry *entry, uint64_t key,
                      struct fault_admission *admission)
{
    if (entry->spec->type == RULESET_REJECT) {
        admission->refused = random_hits(random_draw(key, 0, STAGE_DRAW_CHOICE),
                                         entry->spec->reject.probability_ppb);
        return admission->refused;
    }
    admission->delay_ns += entry->spec->accept_delay.delay_ns;
    return entry->spec->accept_delay.delay_ns > 0;
}

void fault_admit(const struct fault_entry *entries, size_t count, const struct fault_flow *flow,
                 uint64_t now_ns, struct fault_admission *admission)
{
    *admission = (struct fault_admission){0};
    if (flow->medium != FAULT_STREAM)
        return;
    for (size_t i = 0; i < count && !admission->refused; i++) {
        const struct fault_entry *entry = &entries[i];
        if (!fault_type_of(entry->spec->type)->of_connections)
            continue;
        uint64_t key = random_key_fold(entry->key, flow->ordinal);
        if (applies(entry, flow, key, now_ns) && admit_one(entry, key, admission))
            admission->touched[admission->touched_count++] = entry->slot;
    }
}
