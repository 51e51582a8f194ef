#include "chaos/nemesis/startup.h"

#include <errno.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/triggers.h"
#include "proxy/base/units.h"

bool nemesis_awaits_readiness(const struct nemesis *nemesis, const struct nemesis_record *record)
{
    return nemesis->is_starting && !record->owned_step &&
           record->step->at_ns >= nemesis->setup.experiment->startup_ns;
}

bool nemesis_awaits_launch(const struct nemesis *nemesis, const struct experiment_step *step,
                           node_set nodes)
{
    if (!nemesis->is_starting || !step->group_count || step_changes_network(step->action) ||
        step_type_of(step->action)->family == STEP_DISK)
        return false;
    /* A word such as `all` would skip the nodes that are not there yet. */
    for (unsigned kind = EXPERIMENT_NODE_FOLLOWER; kind < EXPERIMENT_NODE_OUTSIDE; kind++)
        if (step_uses(step, (enum experiment_selector_kind)kind))
            nodes = node_set_all(nemesis->state.count);
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (node_set_has(nodes & nemesis->state.alive, i) && !nemesis->nodes[i].unconfirmed &&
            nemesis->cluster->state(nemesis->context, i) == CLUSTER_DOWN)
            return true;
    return false;
}

uint64_t startup_length_ns(const struct nemesis *nemesis)
{
    return nemesis->origin_ns - nemesis->setup.start_ns + nemesis->setup.experiment->startup_ns;
}

bool startup_is_played(const struct nemesis *nemesis)
{
    uint64_t startup_ns = nemesis->setup.experiment->startup_ns;
    return nemesis->completed == nemesis->played && nemesis_timeline_ns(nemesis) >= startup_ns &&
           (nemesis->played == nemesis->record_count ||
            nemesis->records[nemesis->played].step->at_ns >= startup_ns);
}

/* Returns the time from which nothing more is planned for the startup. The restarts of nodes that
 * keep shutting down do not extend it. */
static uint64_t find_calm_ns(const struct nemesis *nemesis)
{
    uint64_t calm_ns = nemesis->setup.start_ns + startup_length_ns(nemesis);
    for (size_t i = 0; i <= nemesis->played && i < nemesis->record_count; i++) {
        const struct nemesis_record *record = &nemesis->records[i];
        const struct experiment_step *step = record->step;
        uint64_t until_ns = record->done_ns + step->for_ns;
        if (!record->done_ns && !nemesis_awaits_readiness(nemesis, record))
            until_ns = nemesis->origin_ns + step->at_ns + step->within_ns + step->when.within_ns +
                       step->when.after_ns;
        if (!record->owned_step && until_ns > calm_ns)
            calm_ns = until_ns;
    }
    return calm_ns;
}

[[nodiscard]]
static int check_progress(const struct nemesis *nemesis, struct error *error)
{
    const struct experiment_cluster *cluster = &nemesis->setup.experiment->cluster;
    const struct nemesis_exit *crash = nemesis_find_crash(nemesis);
    char within[UNITS_TEXT_MAX];
    if (crash)
        return error_set(error, -ECHILD, "before the cluster was ready, %s %s",
                         cluster->nodes[crash->node], crash->what);
    if (nemesis_now(nemesis) < find_calm_ns(nemesis) + cluster->ready_within_ns)
        return 0;
    return error_set(error, -EHOSTUNREACH, "the cluster was not ready %s after the startup%s",
                     units_format_duration(cluster->ready_within_ns, within),
                     startup_owes_readiness(nemesis)
                         ? ""
                         : " (its faults must end, and every node must be able to run)");
}

int startup_play(struct nemesis *nemesis, uint64_t for_ns, struct error *error)
{
    uint64_t until_ns = nemesis_now(nemesis) + for_ns, next_ns;
    for (;;) {
        int code = nemesis_advance(nemesis, &next_ns, error);
        if (code == 0)
            code = check_progress(nemesis, error);
        if (code < 0 || nemesis_now(nemesis) >= until_ns)
            return code;
        code =
            nemesis_await_turn(nemesis, next_ns && next_ns < until_ns ? next_ns : until_ns, error);
        if (code < 0)
            return code;
    }
}

bool startup_owes_readiness(const struct nemesis *nemesis)
{
    const struct periods_state *state = &nemesis->state;
    return nemesis_find_crash(nemesis) ||
           (!nemesis->rule_count && !state->faults && !state->shifted &&
            (state->alive | state->restarting) == node_set_all(state->count) &&
            nemesis->periods.stalled_ns < nemesis->setup.experiment->cluster.ready_within_ns / 2);
}

void startup_end(struct nemesis *nemesis, uint64_t at_ns)
{
    triggers_poll(nemesis); /* The lines from before the workload must not fire a later step. */
    for (size_t i = 0; i < nemesis->state.count; i++)
        if (node_set_has(nemesis->state.restarting, i))
            nemesis_note_response(nemesis, i);
    nemesis->is_starting = false;
    nemesis->origin_ns = at_ns - nemesis->setup.experiment->startup_ns;
    periods_end(&nemesis->periods, at_ns);
    nemesis->periods.startup = nemesis->periods.items;
    nemesis->periods.startup_count = nemesis->periods.count;
    nemesis->periods.items = NULL;
    nemesis->periods.count = 0;
    nemesis_state_changed(nemesis, at_ns);
}
