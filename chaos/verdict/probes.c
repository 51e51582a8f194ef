/* The probes are checked one at a time, because one that works must not hide one that fails. */
#include "chaos/verdict/probes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/cluster.h"

/* Copies the operations of one probe. Returns their indexes in `all`, which the caller frees. */
static size_t *select_probe(const struct history *all, const char *name, struct history *own)
{
    size_t *indexes = memory_allocate_zeroed(all->count + 1, sizeof(*indexes));
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->operations[i].key, name) != 0)
            continue;
        indexes[own->count] = i;
        history_copy(own, all, i);
    }
    for (size_t i = 0; i < all->missed_count; i++)
        if (strcmp(all->missed[i].probe, name) == 0)
            history_add_missed(own, &all->missed[i]);
    return indexes;
}

/* Returns the periods without the nodes that a probe leaves out. An expectation about the minority
 * keeps them, because it is not tested unless the whole minority is probed. */
static struct check_period *hide_nodes(const struct experiment_expectation *expectation,
                                       const struct check_timeline *timeline,
                                       const struct experiment_probe *probe)
{
    struct check_period *periods = memory_allocate_zeroed(timeline->count + 1, sizeof(*periods));
    node_set hidden =
        expectation_is_about_minority(expectation) ? 0 : probe->workload.skipped_nodes;
    for (size_t i = 0; i < timeline->count; i++) {
        periods[i] = timeline->periods[i];
        periods[i].unreachable &= probe->client.on_node ? 0 : ~probe->workload.skipped_nodes;
        periods[i].minority &= ~hidden;
    }
    return periods;
}

/* Returns whether all responses after the last fault came from a rate limit. */
static bool ends_throttled(const struct history *history, const struct check_timeline *timeline)
{
    uint64_t calm_ns = 0;
    bool is_throttled = false;
    for (size_t i = 0; i + 1 < timeline->count; i++)
        if (timeline->periods[i].faulty)
            calm_ns = timeline->periods[i].end_ns;
    for (size_t i = 0; i < history->count; i++) {
        const struct history_operation *operation = &history->operations[i];
        if (operation->outcome != HISTORY_OK || operation->invoke_ns < calm_ns)
            continue;
        if (!operation->is_throttled)
            return false;
        is_throttled = true;
    }
    return is_throttled;
}

static void evaluate_probe(const struct judge *judge, size_t probe,
                           const struct experiment_expectation *expectation,
                           struct check_timeline timeline, const struct check_settings *settings,
                           struct check_result *finding)
{
    const struct experiment_workload *workload = &judge->experiment->probes[probe].workload;
    struct history own = {0};
    size_t *indexes = select_probe(judge->observed->probes, workload->probe, &own);
    timeline.clientless &= workload->skipped_nodes;
    if (expectation_type_of(expectation->kind)->demand == DEMAND_RECOVERY)
        timeline.clientless = workload->skipped_nodes & node_set_all(timeline.node_count);
    timeline.servers = CHECK_SERVERS_UNKNOWN;
    timeline.readable = timeline.audit ? timeline.audit->baseline.probes[probe] : 0;
    timeline.periods = hide_nodes(expectation, &timeline, &judge->experiment->probes[probe]);
    const struct check_run run = {workload, &own, &timeline};
    check_evaluate(expectation, &run,
                   judge->observed->periods ? CHECK_RUN_COMPLETE : CHECK_RUN_ABORTED, settings,
                   finding);
    if (finding->verdict == CHECK_PASS && ends_throttled(&own, &timeline))
        check_result_set(finding, CAUSE_EXPERIMENT,
                         "not tested: every response after the last fault was HTTP 429");
    if (judge->observed->probes != judge->observed->history)
        finding->evidence_count = 0;
    for (size_t i = 0; i < finding->evidence_count; i++)
        finding->evidence[i] = indexes[finding->evidence[i]];
    free(timeline.periods);
    free(indexes);
    history_free(&own);
}

/* Returns whether the probe leaves out every node that was ever in a minority, while another probe
 * asks all of them. */
static bool leaves_minority_to_other(const struct judge *judge,
                                     const struct experiment_probe *probe)
{
    const struct periods *periods = judge->observed->periods;
    node_set minority = 0;
    for (size_t i = 0; periods && i < periods->count; i++)
        minority |= periods->items[i].minority;
    if (!minority || (minority & ~probe->workload.skipped_nodes))
        return false;
    for (size_t i = 0; i < judge->experiment->probe_count; i++) {
        const struct experiment_probe *other = &judge->experiment->probes[i];
        if (!other->is_ports && !(minority & other->workload.skipped_nodes))
            return true;
    }
    return false;
}

/* The user has not asked for the probe of the published ports, so few expectations use it. An
 * expectation about one node ignores the probes that leave out that node. */
static bool applies(const struct judge *judge, size_t index,
                    const struct experiment_expectation *expectation)
{
    const struct experiment *experiment = judge->experiment;
    const struct experiment_probe *probe = &experiment->probes[index];
    const struct check_audit *audit = judge->observed->audit;
    enum expectation_demand demand = expectation_type_of(expectation->kind)->demand;
    node_set nodes = experiment_find_nodes(&experiment->cluster, expectation->node);
    if (demand == DEMAND_EVENTUAL_SERVICE && audit && audit->lost_only_ports)
        return probe->is_ports;
    if (probe->is_ports && demand == DEMAND_EVENTUAL_SERVICE)
        return audit && audit->service == CHECK_SERVICE_RESUMED;
    if (probe->is_ports)
        return demand == DEMAND_RECOVERY && experiment->stack.has_default_recovery;
    if (expectation_is_about_minority(expectation) && leaves_minority_to_other(judge, probe))
        return false;
    return expectation->side != EXPERIMENT_SIDE_NODE || (nodes & ~probe->workload.skipped_nodes);
}

void probe_verdicts_evaluate(const struct judge *judge,
                             const struct experiment_expectation *expectation,
                             const struct check_timeline *timeline,
                             const struct check_settings *settings, struct check_result *finding)
{
    struct text summary = {0}, headline = {0};
    struct check_shortfalls shortfalls = {0};
    bool is_warning = false;
    *finding = (struct check_result){0};
    check_result_set(finding, CAUSE_EXPERIMENT, "not tested: no probe is sent to that node");
    for (size_t i = 0; judge->observed->probes && i < judge->experiment->probe_count; i++) {
        struct check_result next;
        if (!applies(judge, i, expectation))
            continue;
        evaluate_probe(judge, i, expectation, *timeline, settings, &next);
        check_shortfalls_merge(&shortfalls, &next.shortfalls);
        is_warning |= next.is_warning;
        bool is_worse = !summary.length || next.cause > finding->cause;
        if (is_worse) {
            text_clear(&summary);
            text_clear(&headline);
        }
        if (is_worse || next.verdict == finding->verdict) {
            const char *name = judge->experiment->probes[i].workload.probe;
            const char *separator = summary.length ? " | " : "";
            text_append(&summary, "%s%s (probe %s)", separator, next.summary, name);
            text_append(&headline, "%sprobe %s: %s", separator, name,
                        next.headline[0] ? next.headline : next.summary);
        }
        check_result_free(is_worse ? finding : &next);
        if (is_worse)
            *finding = next;
    }
    bool has_headline = finding->headline[0];
    if (summary.length)
        check_result_set(finding, finding->cause, "%s", text_get(&summary));
    if (has_headline)
        snprintf(finding->headline, sizeof(finding->headline), "%s", text_get(&headline));
    text_free(&headline);
    finding->shortfalls = shortfalls;
    finding->is_warning = is_warning;
    text_free(&summary);
}

void probe_verdicts_warn_of_throttling(const struct judge *judge)
{
    const struct history *probes = judge->observed->probes;
    size_t count = 0;
    for (size_t i = 0; probes && i < probes->count; i++)
        count += probes->operations[i].is_throttled;
    if (count)
        text_append(&judge->findings->warnings,
                    "%zu of the probes' %zu requests got HTTP 429, which shows only that a node "
                    "responds; raise the rate limit or the probes' 'every', or remove 'recorded' "
                    "to count a 429 as a failure\n",
                    count, probes->count);
}
