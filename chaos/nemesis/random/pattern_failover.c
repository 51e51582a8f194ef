/* Faults of a few intervals never provoke a system that waits half a minute before it fails over.
 * If the experiment does not give the system's time scale, one fault of the leader therefore lasts
 * until another node leads. It comes as early as possible, because only a cluster without other
 * faults is sure to be able to fail over. */
#include "chaos/experiment/defaults.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/random/generator.h"
#include "proxy/base/monotonic.h"

static bool is_calm(const struct generator *generator)
{
    const struct periods *periods = &generator->nemesis->periods;
    return generator->healed_ns <= generator->now_ns &&
           !(generator->voters & ~generator->healthy) &&
           !periods->items[periods->count - 1].partitioned;
}

static void depose_leader(struct generator *generator, size_t unused)
{
    (void)unused;
    uint64_t share_ns = (generator->end_ns - generator->now_ns) / 6 / NS_PER_MS * NS_PER_MS;
    struct experiment_step step = experiment_nemesis_failover_step(generator->options);
    step.for_ns = share_ns < step.for_ns ? share_ns : step.for_ns;
    /* A second leader must outlast its tolerance in order to show. */
    step.for_ns += defaults_overlap_ns(generator->nemesis->setup.experiment);
    if (!step.for_ns || !is_calm(generator))
        return;
    node_set leader = generator_victims(generator, 0, 1, generator_find_leader(generator));
    const struct experiment_step *added = generator_add(generator, step, leader, leader, 0);
    if (!added)
        return;
    generator->failover = FAILOVER_NOT_WANTED;
    generator_postpone(generator, added->at_ns + added->for_ns + added->for_ns / 4);
}

bool pattern_force_failover(struct generator *generator)
{
    const struct experiment *experiment = generator->nemesis->setup.experiment;
    /* A command cannot be postponed, and must first meet the kinds of faults that a pass needs. */
    if (generator->failover == FAILOVER_NOT_WANTED ||
        (workload_type_of(experiment->workload.kind)->runs_command &&
         generator_find_missing_kinds(generator)))
        return false;
    if (generator->failover == FAILOVER_WANTED && fault_free_defer(generator, depose_leader)) {
        generator->failover = FAILOVER_DEFERRED;
        return true;
    }
    depose_leader(generator, 0);
    return generator->failover == FAILOVER_NOT_WANTED;
}
