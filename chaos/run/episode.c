#include "chaos/run/episode.h"

#include "chaos/audit/patience.h"
#include "chaos/check/data/unique_keys.h"
#include "chaos/driver/external/inbox.h"
#include "chaos/experiment/recipient.h"
#include "chaos/experiment/times.h"
#include "chaos/experiment/type.h"
#include "chaos/report/suite.h"
#include "chaos/run/awaited_writes.h"
#include "chaos/run/episode_outages.h"
#include "chaos/run/timeline.h"
#include "chaos/try/checks/tally.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

struct effect_scope episode_select_requests(const struct run *run, const struct history *history,
                                            uint64_t begin_ns, uint64_t end_ns)
{
    const struct experiment *experiment = &run->context->experiment;
    bool has_writes = run->load.clients && experiment_workload_has_writes(&experiment->workload);
    const struct experiment_workload *sender = run->load.clients || !experiment->probe_count
                                                   ? &experiment->workload
                                                   : &experiment->probes->workload;
    return (struct effect_scope){history, &experiment->cluster, !has_writes,      begin_ns,
                                 end_ns,  sender->timeout_ns,   run->load.erratic};
}

bool episode_has_crash(const struct run *run, const struct episode *episode)
{
    size_t count;
    const struct nemesis_exit *exits = nemesis_exits(run->nemesis, &count);
    for (size_t i = episode->first_exit; i < count; i++)
        if (!exits[i].excused)
            return true;
    return false;
}

/* Returns whether the final audit will probably fail an expectation about consensus. */
static bool has_forbidden_anomaly(const struct experiment *experiment,
                                  const struct audit_spot_check *check)
{
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++)
        if (check->anomalies[kind] &&
            experiment_expects(experiment, check_anomaly_expectation(kind)))
            return true;
    return check->lacking && experiment_expects(experiment, EXPECT_AGREEMENT);
}

bool episode_ended_well(const struct run *run, const struct episode *episode)
{
    bool is_suspect = episode->writes.lagging ||
                      has_forbidden_anomaly(&run->context->experiment, &episode->writes);
    if (is_suspect && run->context->options.ends_at_lag)
        return false;
    if (!inspection_is_clean(&episode->inspection) || watch_has_given_up(run->load.watch))
        return false;
    if (check_surplus_lasts(episode->writes.surplus))
        return false;
    return episode->is_back && episode->writes.missing == 0 && !episode_has_crash(run, episode);
}

static size_t count_stale_reads(const struct run *run, const struct effect_scope *scope,
                                node_set nodes)
{
    bool has_delays = patience_excuses(&run->context->experiment, ANOMALY_STALE_READ);
    size_t count = 0;
    for (size_t i = 0; i < scope->history->count; i++) {
        const struct history_operation *read = &scope->history->operations[i];
        if (read->invoke_ns < scope->begin_ns || read->settled_ns > scope->end_ns)
            continue;
        if (history_reads(read->function) && history_is_answered(read) &&
            node_set_has(nodes, nemesis_find_node(scope->cluster, read->node)))
            count += unique_keys_is_stale(scope->history, read, TIMES_JITTER_NS) &&
                     (!has_delays || unique_keys_goes_back(scope->history, read, TIMES_JITTER_NS));
    }
    return count;
}

json_t *episode_encode_names(const struct experiment_cluster *cluster, node_set nodes)
{
    json_t *names = json_array();
    for (; nodes; nodes &= nodes - 1)
        json_array_append_new(names, json_string(cluster->nodes[node_set_first(nodes)]));
    return names;
}

static json_t *encode_phases(const struct effect *effect)
{
    json_t *phases = json_array();
    for (size_t i = 0; i < effect->phase_count; i++)
        json_array_append_new(
            phases, json_pack("{s:s, s:I}", "service", effect_state_name(effect->phases[i].state),
                              "length_ns", (json_int_t)effect->phases[i].length_ns));
    return phases;
}

/* Describes the last request that has ended during the fault in the way that most did. */
static json_t *encode_response(const struct effect_scope *scope, node_set nodes, bool serves)
{
    for (size_t i = scope->history->count; i-- > 0;) {
        const struct history_operation *request = &scope->history->operations[i];
        if (request->invoke_ns < scope->begin_ns || request->settled_ns > scope->end_ns ||
            request->timed_out || history_is_answered(request) != serves)
            continue;
        if (node_set_has(nodes, nemesis_find_node(scope->cluster, request->node)))
            return json_pack("{s:o, s:I}", "text", suite_encode_text(request->reason), "latency_ns",
                             (json_int_t)(request->settled_ns - request->invoke_ns));
    }
    return json_null();
}

/* Returns the nodes whose clients send their reads to one of these. */
static node_set find_readers(const struct experiment_cluster *cluster, node_set nodes)
{
    node_set readers = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        const char *recipient = recipient_find(cluster, EXPERIMENT_REQUEST_READ, cluster->nodes[i]);
        node_set_put(&readers, i, node_set_has(nodes, nemesis_find_node(cluster, recipient)));
    }
    return readers;
}

static json_t *encode_group(const struct run *run, struct effect_scope scope, node_set nodes)
{
    struct effect service = effect_of_group(&scope, nodes);
    json_t *group =
        json_pack("{s:o, s:s, s:I}", "nodes", episode_encode_names(scope.cluster, nodes), "service",
                  effect_state_name(service.state), "after_ns", (json_int_t)service.after_ns);
    json_object_set_new(group, "phases", encode_phases(&service));
    if (scope.selects_reads) {
        json_object_set_new(group, "response",
                            encode_response(&scope, nodes, service.state == EFFECT_SERVES));
        return group;
    }
    scope.selects_reads = true;
    nodes = find_readers(scope.cluster, nodes);
    json_object_set_new(group, "reads",
                        json_string(effect_state_name(effect_of_group(&scope, nodes).state)));
    if (load_has_unique_keys(&run->load))
        json_object_set_new(group, "stale_reads",
                            json_integer((json_int_t)count_stale_reads(run, &scope, nodes)));
    return group;
}

/* A node may exit between two episodes, or while the first step is still being played. */
static json_t *encode_exits(const struct run *run, const struct episode *episode)
{
    size_t count;
    const struct nemesis_exit *exits = nemesis_exits(run->nemesis, &count);
    json_t *list = json_array();
    for (size_t i = episode->first_exit; i < count; i++)
        json_array_append_new(
            list, json_pack("{s:s, s:I, s:i, s:b, s:b}", "node",
                            run->context->experiment.cluster.nodes[exits[i].node], "after_ns",
                            (json_int_t)(max_uint64(exits[i].at_ns, episode->begin_ns) -
                                         episode->begin_ns),
                            "status", exits[i].shell_status, "excused", exits[i].excused,
                            "without_quorum", exits[i].without_quorum));
    return list;
}

/* Sets `steps`, and `no_effect` unless one of them has had an effect. A compound fault needs
 * all. */
static void encode_steps(const struct run *run, const struct episode *episode, json_t *entry)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(run->nemesis, &count);
    json_t *steps = json_array();
    const char *evidence = NULL;
    bool had_effect = false;
    for (size_t i = episode->first_record; i < count && records[i].played_ns; i++) {
        if (!records[i].step->for_ns)
            continue;
        json_array_append_new(steps, suite_encode_text(records[i].description));
        had_effect |= records[i].proof != NEMESIS_UNPROVED;
        if (records[i].proof == NEMESIS_UNPROVED)
            evidence = records[i].evidence;
    }
    json_object_set_new(entry, "steps", steps);
    json_object_set_new(
        entry, "first_step_ns",
        json_integer((json_int_t)(records[episode->first_record].played_ns - run->load.start_ns)));
    if (!had_effect || (episode->is_compound && evidence))
        json_object_set_new(entry, "no_effect", suite_encode_text(evidence ?: "nothing met it"));
}

/* A crash follows the resets of `lose replies`, and its effect does not show that they had one. */
static void encode_resets(const struct run *run, const struct episode *episode, json_t *entry)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(run->nemesis, &count);
    bool has_reset = false;
    for (size_t i = episode->first_record; i < count && records[i].played_ns; i++) {
        const struct experiment_step *step = records[i].step;
        if (!step_has_link_fault(step->action) || step->fault.type != RULESET_RESET_PEER)
            continue;
        if (records[i].proof != NEMESIS_UNPROVED)
            return;
        has_reset = true;
    }
    if (has_reset)
        json_object_set_new(entry, "resets_missed", json_true());
}

static void encode_bypass(const struct run *run, const struct episode *episode, json_t *entry)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(run->nemesis, &count);
    const struct bypasses *bypasses = &run->control.bypasses;
    if (bypasses->found_ns && bypasses->found_ns >= records[episode->first_record].began_ns)
        json_object_set_new(entry, "bypass", suite_encode_text(text_get(&bypasses->reason)));
}

/* These numbers count from the beginning of the run. */
static void encode_totals(const struct run *run, const struct history *history, json_t *entry)
{
    json_int_t writes = 0;
    for (size_t i = 0; i < history->count; i++)
        writes += history_is_acknowledged_write(history, &history->operations[i]) &&
                  !operation_takes(history->operations[i].function, OPERATION_TAKES_NOTHING);
    json_object_set_new(entry, "total_writes", json_integer(writes));
    if (!run->context->experiment.workload.is_queue)
        return;
    struct inbox_counts counts = inbox_count(programs_inbox(run->driver_setup.programs));
    json_object_set_new(entry, "total_duplicates", json_integer((json_int_t)counts.duplicates));
}

static struct tally count_findings(const struct run *run, const struct episode *episode)
{
    const struct audit_spot_check *writes = &episode->writes;
    const struct inspection *inspection = &episode->inspection;
    struct tally_source source = {
        .start_ns = run->load.start_ns,
        .writes = {.is_counted = episode->is_back && load_has_unique_keys(&run->load),
                   .checked = writes->checked,
                   .lasting = writes->missing},
        .surplus = writes->surplus,
        .inspected = inspection->has_counts ? &inspection->counts : nullptr,
        .has_violation = inspection->has_violation,
        .lacks_aftermath = inspection->lacks_aftermath,
        .states = inspection->states};
    for (enum check_anomaly_kind kind = 0; kind < ANOMALY_KINDS; kind++)
        source.anomalies[kind] = (struct finding_tally){.passing = writes->anomalies[kind],
                                                        .passing_origins = writes->origins[kind]};
    return tally_count(&source);
}

json_t *episode_encode(const struct run *run, const struct episode *episode,
                       const struct history *history)
{
    struct effect_scope scope =
        episode_select_requests(run, history, episode->begin_ns, episode->end_ns);
    node_set others = node_set_all(scope.cluster->node_count) & ~episode->affected;
    json_t *entry = json_object();
    encode_steps(run, episode, entry);
    encode_resets(run, episode, entry);
    encode_bypass(run, episode, entry);
    encode_totals(run, history, entry);
    if (episode->is_compound)
        json_object_set_new(entry, "stages", awaited_writes_encode(run, episode->first_record));
    json_object_set_new(entry, "begin_ns",
                        json_integer((json_int_t)(episode->begin_ns - run->load.start_ns)));
    json_object_set_new(entry, "length_ns",
                        json_integer((json_int_t)(episode->end_ns - episode->begin_ns)));
    json_object_set_new(entry, "others", encode_group(run, scope, others));
    json_object_set_new(entry, "affected", encode_group(run, scope, episode->affected));
    episode_outages_encode(scope, entry);
    json_object_set_new(entry, "old_leaders",
                        episode_encode_names(scope.cluster, episode->old_leaders));
    json_object_set_new(entry, "new_leaders",
                        episode_encode_names(scope.cluster, episode->new_leaders));
    json_object_set_new(entry, "exits", encode_exits(run, episode));
    if (episode->is_back)
        json_object_set_new(entry, "back_after_ns",
                            json_integer((json_int_t)episode->back_after_ns));
    json_object_set_new(entry, "lagging",
                        episode_encode_names(scope.cluster, episode->writes.lagging));
    json_object_set_new(entry, "lacking",
                        episode_encode_names(scope.cluster, episode->writes.lacking));
    json_object_set_new(entry, "converged", json_boolean(episode->writes.has_converged));
    const struct tally tally = count_findings(run, episode);
    tally_encode(&tally, TALLY_AFTER_ROW, entry);
    json_object_set_new(entry, "ended_well", json_boolean(episode_ended_well(run, episode)));
    return entry;
}
