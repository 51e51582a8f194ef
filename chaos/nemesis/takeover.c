/* Halts the timeline while a fault with `until` waits for another node to lead.
 *
 * If an expectation tolerates two leaders or stale reads for some time, the halt goes on until the
 * fault is sure to outlast that time, or the former leader has resigned.
 *
 * The halt begins when all steps that have been played are complete. No step begins or ends during
 * it, and the origin of the timeline moves along with the clock. A halt therefore only inserts time
 * into the run, and a replay gets its times by leaving the halts out. The roles are polled at fixed
 * distances from the beginning of the halt, so a simulated replay halts for exactly as long. */
#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/internal.h"
#include "proxy/base/monotonic.h"

#define POLL_NS (50 * NS_PER_MS)
#define MARGIN_NS NS_PER_S /* The fault outlasts a tolerance by this much. */

static node_set find_leaders(const struct nemesis *nemesis, node_set among)
{
    const struct cluster_operations *cluster = nemesis->cluster;
    node_set leaders = 0;
    for (size_t i = 0; cluster->leads && i < nemesis->state.count; i++)
        if (node_set_has(among, i) && cluster->state(nemesis->context, i) == CLUSTER_RUNNING &&
            cluster->leads(nemesis->context, i, &(uint64_t){0}))
            leaders |= node_set_of(i);
    return leaders;
}

/* A node that already claims to lead cannot take over, because its claim may be stale. */
void takeover_expect(struct nemesis *nemesis, struct nemesis_record *record, int leader)
{
    node_set queried =
        node_set_all(nemesis->state.count) & ~nemesis->setup.experiment->cluster.unqueried;
    node_set leaders = leader == SELECT_NO_LEADER ? 0 : node_set_of((size_t)leader);
    leaders |= find_leaders(nemesis, queried & ~leaders);
    bool misses_leader = record->nodes && leaders && !(record->nodes & leaders);
    record->successors = misses_leader ? 0 : queried & ~leaders & ~record->nodes;
    nemesis->takeover.awaited += record->successors != 0;
}

bool takeover_halts(const struct nemesis *nemesis)
{
    if (nemesis->takeover.is_halted_by_caller || nemesis->takeover.awaits_writes)
        return true;
    return nemesis->takeover.awaited && nemesis->completed == nemesis->played && !nemesis->finished;
}

/* A node that is down or paused neither leads nor serves reads, so its fault need not last. */
static bool would_end_too_early(const struct nemesis *nemesis, const struct nemesis_record *record)
{
    const struct experiment *experiment = nemesis->setup.experiment;
    node_set queried = node_set_all(nemesis->state.count) & ~experiment->cluster.unqueried;
    uint64_t length_ns = nemesis_now(nemesis) + record->step->for_ns - record->takeover_ns;
    for (size_t i = 0; !step_stops_nodes(record->step->action) && i < experiment->expectation_count;
         i++) {
        const struct experiment_expectation *expectation = &experiment->expectations[i];
        if (expectation_bounds_fault(expectation) &&
            length_ns < expectation->within_ns + MARGIN_NS &&
            (expectation_type_of(expectation->kind)->input != INPUT_ROLES ||
             find_leaders(nemesis, queried & ~record->successors)))
            return true;
    }
    return false;
}

static void poll_successors(struct nemesis *nemesis, struct nemesis_record *record)
{
    const struct nemesis_events *events = &nemesis->setup.events;
    node_set leaders = record->takeover_ns ? 0 : find_leaders(nemesis, record->successors);
    uint64_t waited_ns = nemesis_now(nemesis) - record->done_ns;
    bool has_time = waited_ns + record->step->for_ns < record->step->limit_ns;
    if (!record->takeover_ns) {
        if (!leaders && has_time)
            return;
        record->takeover_ns = record->done_ns + waited_ns;
        if (events->on_takeover)
            events->on_takeover(events->context, record, leaders, waited_ns);
    }
    if (has_time && would_end_too_early(nemesis, record))
        return;
    record->successors = 0;
    nemesis->takeover.awaited--;
}

void takeover_follow(struct nemesis *nemesis, uint64_t *next_ns)
{
    struct nemesis_takeover *takeover = &nemesis->takeover;
    if (!takeover_halts(nemesis))
        return;
    if (!takeover->followed_ns) {
        takeover->followed_ns = nemesis_now(nemesis);
        takeover->poll_ns = takeover->followed_ns + POLL_NS;
    } else if (nemesis_now(nemesis) >= takeover->poll_ns) {
        for (size_t i = 0; i < nemesis->played; i++)
            if (nemesis->records[i].successors)
                poll_successors(nemesis, &nemesis->records[i]);
        takeover->poll_ns = nemesis_now(nemesis) + POLL_NS;
    }
    uint64_t passed_ns = nemesis_now(nemesis) - takeover->followed_ns;
    nemesis->origin_ns += passed_ns;
    nemesis->periods.halted_ns += passed_ns;
    bool goes_on = takeover->awaited || takeover->is_halted_by_caller || takeover->awaits_writes;
    takeover->followed_ns = goes_on ? takeover->followed_ns + passed_ns : 0;
    if (takeover->awaited && takeover->poll_ns < *next_ns)
        *next_ns = takeover->poll_ns;
}

void nemesis_hold_steps(struct nemesis *nemesis, uint64_t from_ns)
{
    nemesis->takeover.held_from_ns = from_ns;
}

void takeover_set_halt(struct nemesis *nemesis, bool *cause, bool halts)
{
    *cause = true;
    takeover_follow(nemesis, &(uint64_t){0}); /* This accounts for the time until now. */
    *cause = halts;
    if (!takeover_halts(nemesis))
        nemesis->takeover.followed_ns = 0;
}

void nemesis_halt(struct nemesis *nemesis, bool halts)
{
    takeover_set_halt(nemesis, &nemesis->takeover.is_halted_by_caller, halts);
}
