#include "chaos/run/awaited_writes.h"

#include "chaos/nemesis/writes.h"
#include "chaos/report/suite.h"
#include "chaos/run/episode.h"
#include "chaos/run/timeline.h"
#include "proxy/base/monotonic.h"

/* A wrap may have renamed the node since the write. */
static void note_write(void *context, const struct history_operation *write)
{
    struct run *run = context;
    const struct experiment_cluster *cluster = &run->context->experiment.cluster;
    size_t node = nemesis_find_node(cluster, write->node);
    if (node < cluster->node_count)
        writes_note(run->nemesis, node, write->invoke_ns);
}

void awaited_writes_tick(struct run *run)
{
    if (!run->load.clients)
        return;
    threads_report_writes(run->load.clients, note_write, run);
    threads_want_writes(run->load.clients, writes_count_wanted(run->nemesis));
}

static void warn_of_miss(struct run *run, const struct nemesis_record *record)
{
    text_append(&run->context->report.verdicts.warnings,
                "'%s' ended after only %u of its %u writes, so the situation that it was meant to "
                "create may not have arisen\n",
                record->description, record->writes.count, record->step->awaited_writes);
}

int awaited_writes_end(void *context, const struct nemesis_record *record, struct error *error)
{
    struct run *run = context;
    const struct nemesis_write_wait *wait = &record->writes;
    if (wait->is_abandoned)
        return 0;
    event_log_print(&run->context->event_log, monotonic_now_ns(), EVENT_LOG_PLAIN,
                    "the cluster has acknowledged %u write%s during '%s'", wait->count,
                    wait->count == 1 ? "" : "s", record->description);
    /* A try shows the miss in its table, so it needs no warning. */
    if (wait->state == WRITES_MISSED && !run->context->options.lessons)
        warn_of_miss(run, record);
    if (wait->state == WRITES_MISSED || !record->step->reads_back)
        return 0;
    return load_read_back(&run->load, &run->driver_setup, run->nemesis, wait->writers, error);
}

static json_t *encode_wait(const struct experiment_cluster *cluster,
                           const struct nemesis_record *record)
{
    const struct nemesis_write_wait *wait = &record->writes;
    json_t *entry = json_pack(
        "{s:o, s:o, s:i, s:i, s:b}", "step", suite_encode_text(record->description), "nodes",
        episode_encode_names(cluster, wait->affected), "wanted", record->step->awaited_writes,
        "writes", wait->count, "complete", wait->state == WRITES_ARRIVED);
    if (wait->first_ns)
        json_object_set_new(entry, "after_ns",
                            json_integer((json_int_t)(wait->first_ns - record->done_ns)));
    if (wait->leader)
        json_object_set_new(entry, "leader",
                            json_string(cluster->nodes[node_set_first(wait->leader)]));
    return entry;
}

json_t *awaited_writes_encode(const struct run *run, size_t first_record)
{
    size_t count;
    const struct nemesis_record *records = nemesis_records(run->nemesis, &count);
    json_t *waits = json_array();
    for (size_t i = first_record; i < count; i++)
        if (records[i].writes.state != WRITES_NOT_AWAITED)
            json_array_append_new(waits,
                                  encode_wait(&run->context->experiment.cluster, &records[i]));
    return waits;
}
