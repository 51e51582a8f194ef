/* Encodes the report as JSON. Times are nanoseconds from the start of the workload. */
#include <stdlib.h>
#include <string.h>

#include "chaos/check/liveness/overlap.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/type.h"
#include "chaos/nemesis/spans.h"
#include "chaos/nemesis/suspects.h"
#include "chaos/report/faults.h"
#include "chaos/report/loss_interval.h"
#include "chaos/report/report.h"
#include "chaos/verdict/input.h"
#include "proxy/base/plain.h"
#include "proxy/base/version.h"

static json_t *clean_string(const char *text)
{
    char *clean = plain_copy(text ? text : "", PLAIN_LINES);
    json_t *json = json_string(clean);
    free(clean);
    return json;
}

/* Returns JSON null for an event that never happened. */
static json_t *since_start(const struct report *report, uint64_t at_ns)
{
    if (at_ns == 0)
        return json_null();
    return json_integer((json_int_t)(at_ns - report->observed.start_ns));
}

static json_t *node_name(const struct report *report, size_t node)
{
    return clean_string(report->experiment->cluster.nodes[node]);
}

static json_t *encode_steps(const struct report *report)
{
    json_t *list = json_array();
    for (size_t i = 0; i < report->observed.record_count; i++) {
        const struct nemesis_record *record = &report->observed.records[i];
        json_t *item = json_object();
        json_object_set_new(item, "step", clean_string(record->step->text));
        json_object_set_new(
            item, "can_fail",
            json_boolean(step_type_of(record->step->action)->on_failure == STEP_BLOCKS_PASS));
        if (step_is_check(record->step->action))
            json_object_set_new(item, "is_check", json_true());
        if (record->played_ns && !record->is_automatic && !record->is_not_replayed &&
            suspects_is_fault(record->step)) {
            json_object_set_new(item, "is_fault", json_true());
            json_object_set_new(
                item, "names_nodes",
                json_boolean(!fault_policy_of(report->experiment)->seed_draws_faults &&
                             step_uses(record->step, EXPERIMENT_NODE_NAMED)));
        }
        if (record->is_external)
            json_object_set_new(item, "is_external", json_true());
        json_object_set_new(item, "line", json_integer(record->step->line));
        json_object_set_new(item, "planned_ns", json_integer((json_int_t)record->step->at_ns));
        json_object_set_new(item, "began_ns", since_start(report, record->began_ns));
        json_object_set_new(item, "acted_ns", since_start(report, nemesis_acted_ns(record)));
        json_object_set_new(item, "done_ns", since_start(report, record->done_ns));
        json_object_set_new(item, "became",
                            record->description ? clean_string(record->description) : json_null());
        json_object_set_new(item, "proof", json_string(nemesis_proof_name(record->proof)));
        if (record->proof == NEMESIS_UNPROVED)
            json_object_set_new(item, "tolerated",
                                json_boolean(!report_step_obstructs(report, record)));
        json_object_set_new(item, "proved_ns", since_start(report, record->proved_ns));
        json_object_set_new(item, "evidence",
                            record->evidence ? clean_string(record->evidence) : json_null());
        json_array_append_new(list, item);
    }
    return list;
}

static json_t *encode_roles(const struct report *report)
{
    json_t *list = json_array();
    for (size_t i = 0; i < report->observed.role_count; i++) {
        const struct report_role_change *change = &report->observed.roles[i];
        json_t *item = json_object();
        /* Roles seen before the workload began have negative times. */
        json_object_set_new(
            item, "time_ns",
            json_integer((json_int_t)change->at_ns - (json_int_t)report->observed.start_ns));
        json_object_set_new(item, "node", node_name(report, change->node));
        json_object_set_new(item, "role", clean_string(change->role));
        if (report->experiment->cluster.leader_line)
            json_object_set_new(
                item, "leads",
                json_boolean(verdict_is_leader(&report->experiment->cluster, change->role)));
        json_object_set_new(item, "term", clean_string(change->term));
        json_object_set_new(item, "leader", clean_string(change->leader));
        json_array_append_new(list, item);
    }
    return list;
}

static json_t *encode_role_spans(const struct report *report)
{
    json_t *list = json_array();
    for (size_t i = 0; i < report->observed.role_span_count; i++) {
        const struct check_role_span *span = &report->observed.role_spans[i];
        json_array_append_new(list, json_pack("{s:o, s:o, s:o, s:o, s:b}", "begin_ns",
                                              since_start(report, span->begin_ns), "end_ns",
                                              since_start(report, span->end_ns), "node",
                                              node_name(report, span->node), "role",
                                              clean_string(span->role), "leads", span->leads));
    }
    return list;
}

static json_t *encode_overlaps(const struct report *report)
{
    struct verdict_input input =
        verdict_input_create(&report->experiment->cluster, &report->observed);
    struct overlaps overlaps = overlaps_find(&input.timeline);
    json_t *list = json_array();
    for (size_t i = 0; i < overlaps.count; i++)
        json_array_append_new(list,
                              json_pack("{s:o, s:o}", "begin_ns",
                                        since_start(report, overlaps.items[i].begin_ns), "end_ns",
                                        since_start(report, overlaps.items[i].end_ns)));
    free(overlaps.items);
    verdict_input_free(&input);
    return list;
}

static json_t *encode_exits(const struct report *report)
{
    json_t *list = json_array();
    for (size_t i = 0; i < report->observed.exit_count; i++) {
        json_t *item = json_object();
        json_object_set_new(item, "time_ns", since_start(report, report->observed.exits[i].at_ns));
        json_object_set_new(item, "node", node_name(report, report->observed.exits[i].node));
        json_object_set_new(item, "what", clean_string(report->observed.exits[i].what));
        json_object_set_new(item, "excused", json_boolean(report->observed.exits[i].excused));
        if (report->observed.exits[i].status >= 0)
            json_object_set_new(item, "status", json_integer(report->observed.exits[i].status));
        if (report->observed.exits[i].restarts)
            json_object_set_new(item, "restarts", json_true());
        if (report->observed.exits[i].without_quorum)
            json_object_set_new(item, "without_quorum", json_true());
        if (report->observed.exits[i].shell_status > 0 && report->observed.exits[i].status < 0)
            json_object_set_new(item, "shell_status",
                                json_integer(report->observed.exits[i].shell_status));
        json_array_append_new(list, item);
    }
    return list;
}

static json_t *encode_periods(const struct report *report)
{
    static const char *const sides[] = {"none", "majority", "minority"};
    static const char *const members[] = {"yes", "uncertain", "no"};
    json_t *list = json_array();
    for (size_t i = 0; report->observed.periods && i < report->observed.periods->count; i++) {
        const struct check_period *period = &report->observed.periods->items[i];
        json_t *item = json_object(), *nodes = json_object();
        json_object_set_new(item, "begin_ns", since_start(report, period->begin_ns));
        json_object_set_new(item, "end_ns", since_start(report, period->end_ns));
        json_object_set_new(item, "faulty", json_boolean(period->faulty));
        json_object_set_new(item, "partitioned", json_boolean(period->partitioned));
        for (size_t n = 0; n < report->experiment->cluster.node_count; n++) {
            json_t *node = json_object();
            json_object_set_new(node, "alive", json_boolean(node_set_has(period->alive, n)));
            json_object_set_new(node, "side", json_string(sides[period->side[n]]));
            if (report->experiment->cluster.membership.is_described)
                json_object_set_new(node, "member", json_string(members[period->membership[n]]));
            json_object_set_new(nodes, report->experiment->cluster.nodes[n], node);
        }
        json_object_set_new(item, "nodes", nodes);
        json_array_append_new(list, item);
    }
    return list;
}

static json_t *encode_cuts(const struct report *report)
{
    json_t *list = json_array();
    for (size_t i = 0; report->observed.periods && i < report->observed.periods->cut_count; i++) {
        const struct periods_cuts *cuts = &report->observed.periods->cuts[i];
        size_t nodes = cuts->count;
        json_t *item = json_object(), *links = json_array();
        for (size_t k = 0; k < nodes * nodes; k++)
            if (cuts->cut[k])
                json_array_append_new(
                    links, json_sprintf("%s->%s", report->experiment->cluster.nodes[k / nodes],
                                        report->experiment->cluster.nodes[k % nodes]));
        json_object_set_new(item, "time_ns", since_start(report, cuts->at_ns));
        json_object_set_new(item, "links", links);
        json_array_append_new(list, item);
    }
    return list;
}

static json_t *encode_marks(const struct report *report, const struct nemesis_log *log,
                            uint64_t intact_bytes)
{
    json_t *marks = json_array();
    for (size_t i = 0; i < log->count && (!intact_bytes || log->marks[i].length <= intact_bytes);
         i++)
        json_array_append_new(marks, json_pack("[o, I]", since_start(report, log->marks[i].at_ns),
                                               (json_int_t)log->marks[i].length));
    return marks;
}

/* Appends the names of a node's `also` processes, such as "n1/sentinel". */
static void list_sidecars(const struct experiment_cluster *cluster, size_t node, json_t *names)
{
    for (size_t i = 0; cluster->launches && i < cluster->launches[node].also_count; i++)
        json_array_append_new(names, json_sprintf("%s/%s", cluster->nodes[node],
                                                  cluster->launches[node].also[i].name));
}

json_t *report_logs_json(const struct report *report)
{
    const struct observations *observed = &report->observed;
    json_t *logs = json_object();
    for (size_t i = 0; i < report->experiment->cluster.node_count; i++) {
        json_t *names = json_array();
        json_object_set_new(
            logs, report->experiment->cluster.nodes[i],
            encode_marks(report, &observed->logs[i], observed->intact_log_bytes[i]));
        list_sidecars(&report->experiment->cluster, i, names);
        for (size_t k = 0; observed->sidecar_logs && k < json_array_size(names); k++)
            json_object_set_new(logs, json_string_value(json_array_get(names, k)),
                                encode_marks(report, &observed->sidecar_logs[i][k], 0));
        json_decref(names);
    }
    return logs;
}

json_t *report_journal_json(const struct report *report)
{
    json_t *journal = json_object(), *versions = json_object(), *experiment = json_object();
    json_t *severd = json_object_get(report->severd_status, "program_version");
    json_object_set_new(versions, "sever", json_string(SEVER_VERSION));
    json_object_set_new(versions, "severd", severd ? json_incref(severd) : json_null());
    json_object_set_new(experiment, "name", clean_string(report->experiment->name));
    json_object_set_new(experiment, "file", clean_string(report->options.file));
    json_t *nodes = json_array(), *arguments = json_array(), *sidecars = json_array();
    for (size_t i = 0; i < report->options.extra_count; i++)
        json_array_append_new(arguments, clean_string(report->options.extra_arguments[i]));
    json_object_set_new(experiment, "arguments", arguments);
    for (size_t i = 0; i < report->experiment->cluster.node_count; i++) {
        json_array_append_new(nodes, node_name(report, i));
        list_sidecars(&report->experiment->cluster, i, sidecars);
    }
    json_object_set_new(experiment, "also", sidecars);
    json_object_set_new(experiment, "nodes", nodes);
    json_object_set_new(experiment, "workload",
                        json_string(workload_type_of(report->experiment->workload.kind)->name));
    json_object_set_new(experiment, "duration_ns",
                        json_integer((json_int_t)report->experiment->duration_ns));
    if (report->observed.periods && report->observed.periods->halted_ns)
        json_object_set_new(experiment, "halted_ns",
                            json_integer((json_int_t)report->observed.periods->halted_ns));
    if (report->experiment->workload.retry.first_ns)
        json_object_set_new(experiment, "retries", json_true());
    json_object_set_new(journal, "experiment", experiment);
    json_object_set_new(journal, "seed", json_integer((json_int_t)report->options.seed));
    json_object_set_new(journal, "versions", versions);
    json_object_set_new(journal, "started_at_ns", json_integer(report->observed.started_wall_ns));
    /* This is the timestamp in history.jsonl that corresponds to 0 in the journal. */
    json_object_set_new(journal, "history_origin_ns",
                        json_integer((json_int_t)report->observed.start_ns));
    json_object_set_new(journal, "mechanisms",
                        json_incref(json_object_get(report->severd_status, "mechanisms")
                                        ? json_object_get(report->severd_status, "mechanisms")
                                        : json_null()));
    json_object_set_new(journal, "timeline", encode_steps(report));
    if (spans_has_own_fault(report->observed.records, report->observed.record_count))
        json_object_set_new(journal, "has_own_faults", json_true());
    json_t *lost_write = loss_interval_encode(report);
    if (lost_write)
        json_object_set_new(journal, "lost_write", lost_write);
    json_object_set_new(journal, "faults", report_faults_json(report));
    json_object_set_new(journal, "roles", encode_roles(report));
    if (report->experiment->cluster.leader_line) {
        json_object_set_new(journal, "role_spans", encode_role_spans(report));
        json_object_set_new(journal, "leader_overlaps", encode_overlaps(report));
    }
    json_object_set_new(journal, "exits", encode_exits(report));
    json_object_set_new(journal, "periods", encode_periods(report));
    json_object_set_new(journal, "cuts", encode_cuts(report));
    json_object_set_new(journal, "explanation",
                        clean_string(text_get(&report->verdicts.explanation)));
    json_object_set_new(
        journal, "reason",
        clean_string(report->verdicts.reason_at
                         ? text_get(&report->verdicts.explanation) + report->verdicts.reason_at
                         : ""));
    return journal;
}
