/* Prints the table that ends a run whose load is a command. Each node is a service. */
#include <string.h>

#include "chaos/cluster/load.h"
#include "chaos/experiment/experiment.h"
#include "chaos/nemesis/spans.h"
#include "chaos/run/load.h"
#include "chaos/run/service_table.h"
#include "proxy/base/monotonic.h"

/* Returns the nodes that a played step names. A step that names none concerns them all. */
static node_set find_targets(const struct experiment_cluster *cluster,
                             const struct nemesis_record *record)
{
    node_set nodes = record->nodes;
    for (size_t i = 0; record->named && i < record->named->group_count; i++) {
        const struct experiment_group *group = &record->named->groups[i];
        for (size_t k = 0; k < group->count; k++)
            nodes |= experiment_find_nodes(cluster, group->members[k].name);
    }
    return nodes ? nodes : node_set_all(cluster->node_count);
}

/* Random faults are only counted, because there can be hundreds of them. */
static void list_faults(const struct load *load, size_t node, struct text *out)
{
    size_t count, played = 0, proved = 0;
    const struct nemesis_record *records = nemesis_records(load->nemesis, &count);
    for (size_t i = 0; i < count; i++) {
        const struct nemesis_record *record = &records[i];
        node_set targets = find_targets(&load->experiment->cluster, record);
        if (!record->done_ns || !spans_is_fault(record) || !node_set_has(targets, node))
            continue;
        bool is_proved = record->proof == NEMESIS_PROVED;
        played++;
        proved += is_proved;
        if (fault_policy_of(load->experiment)->needs_every_fault)
            text_append(out, "%s: %s%s\n", record->description,
                        is_proved && record->evidence ? record->evidence
                                                      : nemesis_proof_word(record),
                        is_proved && node_set_count(targets) > 1 ? " (all nodes together)" : "");
    }
    if (played && !fault_policy_of(load->experiment)->needs_every_fault)
        text_append(out, "%zu of %zu faults took effect", proved, played);
}

void load_print_table(const struct load *load, struct event_log *event_log)
{
    const struct experiment_cluster *cluster = &load->experiment->cluster;
    struct rules_totals totals[EXPERIMENT_NODES_MAX];
    struct table table;
    struct text out = {0};
    if (!load->command.ending[0])
        return;
    cluster_read_load_totals(load->cluster, totals);
    service_table_begin(&table);
    for (size_t i = 0; i < cluster->node_count; i++) {
        struct text faults = {0};
        totals[i].connections -= load->totals_before[i].connections;
        totals[i].sent_bytes -= load->totals_before[i].sent_bytes;
        totals[i].received_bytes -= load->totals_before[i].received_bytes;
        list_faults(load, i, &faults);
        service_table_add(&table, cluster->nodes[i], totals[i], &faults);
    }
    table_end(&table, false, &out);
    uint64_t now_ns = monotonic_now_ns();
    for (char *rest = out.data; rest && *rest;)
        event_log_print(event_log, now_ns, EVENT_LOG_PLAIN, "%s", strsep(&rest, "\n"));
    text_free(&out);
}
