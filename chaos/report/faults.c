#include "chaos/report/faults.h"

#include <string.h>

#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/spans.h"
#include "proxy/base/units.h"

static const char *kind_of(const struct experiment_step *step)
{
    static const char *const kinds[] = {
        [STEP_PARTITION] = "partition", [STEP_LINK] = "link",   [STEP_CLOCK] = "clock",
        [STEP_PROCESS] = "process",     [STEP_DISK] = "disk",   [STEP_MEMBERSHIP] = "membership",
        [STEP_COMMAND] = "command",     [STEP_POD] = "process", [STEP_CPU] = "cpu"};
    bool pauses = step_stops_nodes(step->action) && !step_can_lose_data(step);
    return pauses ? "pause" : kinds[step_type_of(step->action)->family];
}

static node_set find_members(const struct experiment_cluster *cluster,
                             const struct experiment_group *group)
{
    node_set nodes = 0;
    for (size_t i = 0; i < group->count; i++) {
        nodes |= group->members[i].nodes;
        for (size_t node = 0; node < cluster->node_count; node++)
            if (strcmp(group->members[i].name, cluster->nodes[node]) == 0)
                nodes |= node_set_of(node);
    }
    return nodes;
}

/* A fault between groups belongs to the smaller ones, so that "n1 / n2,n3" marks only n1. If they
 * all have the same size, it belongs to all. */
node_set report_fault_nodes(const struct experiment_cluster *cluster,
                            const struct nemesis_record *record)
{
    node_set smaller = 0, largest = 0;
    size_t most = 0;
    for (size_t i = 0; record->named && i < record->named->group_count; i++) {
        node_set nodes = find_members(cluster, &record->named->groups[i]) |
                         find_members(cluster, &record->step->groups[i]);
        if (node_set_count(nodes) > most) {
            most = node_set_count(nodes);
            smaller |= largest;
            largest = 0;
        }
        *(node_set_count(nodes) == most ? &largest : &smaller) |= nodes;
    }
    return record->nodes ?: smaller ?: largest;
}

uint64_t report_fault_end(const struct observations *observed, size_t index, size_t node)
{
    const struct nemesis_record *record = &observed->records[index];
    if (step_lasts(record->step))
        return spans_find_end(observed->records, observed->record_count, index, node);
    return record->proved_ns > record->done_ns ? record->proved_ns
                                               : record->done_ns ?: HISTORY_NEVER;
}

static json_t *encode(const struct observations *observed, size_t index, size_t node,
                      const char *name)
{
    const struct nemesis_record *record = &observed->records[index];
    uint64_t end_ns = report_fault_end(observed, index, node);
    return json_pack("{s:I, s:s, s:s?, s:I, s:o}", "step", (json_int_t)index, "kind",
                     kind_of(record->step), "node", name, "begin_ns",
                     (json_int_t)(nemesis_acted_ns(record) - observed->start_ns), "end_ns",
                     end_ns == HISTORY_NEVER
                         ? json_null()
                         : json_integer((json_int_t)(end_ns - observed->start_ns)));
}

json_t *report_faults_json(const struct report *report)
{
    const struct experiment_cluster *cluster = &report->experiment->cluster;
    json_t *list = json_array();
    for (size_t i = 0; i < report->observed.record_count; i++) {
        const struct nemesis_record *record = &report->observed.records[i];
        if (!nemesis_acted_ns(record) || !record->description || record->is_automatic ||
            record->is_skipped ||
            (step_ends_fault(record->step) && !step_starts_nodes(record->step->action)))
            continue;
        node_set nodes = report_fault_nodes(cluster, record) & node_set_all(cluster->node_count);
        if (!nodes)
            json_array_append_new(list, encode(&report->observed, i, 0, NULL));
        for (size_t node = 0; node < cluster->node_count; node++)
            if (node_set_has(nodes, node))
                json_array_append_new(list,
                                      encode(&report->observed, i, node, cluster->nodes[node]));
    }
    return list;
}

void report_describe_fault(const struct nemesis_record *record, struct text *out)
{
    char length[UNITS_TEXT_MAX];
    text_append(out, "%s", record->description);
    if (record->step->for_ns && !record->step->limit_ns && !record->is_automatic)
        text_append(out, "%s for %s", strstr(record->description, ", ") ? "," : "",
                    units_format_duration(record->step->for_ns, length));
}
