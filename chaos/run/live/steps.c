/* Answers POST /v1/steps, DELETE /v1/steps and GET /v1/disks. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "chaos/cluster/local/disks.h"
#include "chaos/cluster/process_report.h"
#include "chaos/experiment/step/external.h"
#include "chaos/nemesis/spans.h"
#include "chaos/run/live/internal.h"
#include "proxy/base/monotonic.h"

#define PATIENCE_NS (10 * NS_PER_S) /* A step waits this long for a leader or for its nodes. */
#define RETRY_NS (50 * NS_PER_MS)

int live_check_step(const struct live *live, const struct experiment_step *step,
                    struct error *error)
{
    const char *why = NULL;
    if (step_has_link_fault(step->action))
        why = cluster_fault_useless(live->setup.experiment->cluster.network, &step->fault)
                  ?: cluster_fault_unavailable(live->cluster, &step->fault);
    if (why)
        return error_set(error, -EINVAL, "'%s' cannot be injected here: %s",
                         ruleset_fault_type_name(step->fault.type), why);
    return cluster_check_step(live->cluster, step, error) < 0 ? error->code = -EINVAL : 0;
}

[[nodiscard]]
static int read_step(struct live *live, struct live_request *request, struct error *error)
{
    char *text = memory_must(json_dumps(json_object_get(request->body, "step"), JSON_COMPACT));
    int code = step_read_external(live->setup.experiment, text, &request->step, error);
    free(text);
    error->place[0] = '\0';
    if (code < 0 && !live->setup.misread_step->code)
        *live->setup.misread_step = *error;
    request->deadline_ns = monotonic_now_ns() + PATIENCE_NS;
    return code ?: live_check_step(live, request->step, error);
}

static void describe_disk(const struct live *live, size_t node, struct text *out)
{
    text_append(out, "%s has ", cluster_node_name(live->cluster, node));
    if (!external_find_disk_fault(live->setup.nemesis, node)) {
        text_append(out, "no disk fault");
        return;
    }
    uint64_t count = cluster_count_disk(live->cluster, node);
    live_describe_disk(live, node, out);
    text_append(out, " (%" PRIu64 " operation%s affected)", count, count == 1 ? "" : "s");
}

/* `step` is NULL for the disks of these nodes. */
static json_t *describe_nodes(const struct live *live, const struct experiment_step *step,
                              node_set nodes)
{
    json_t *lines = json_object();
    bool shows_disks = !step || (step_type_of(step->action)->family == STEP_DISK &&
                                 disk_fault_lasts(step->disk.kind));
    bool has_effects =
        step && (step_stops_nodes(step->action) || step->disk.kind) && !step->process[0];
    for (; nodes; nodes &= nodes - 1) {
        size_t node = node_set_first(nodes);
        struct text line = {0};
        if (shows_disks)
            describe_disk(live, node, &line);
        else if (has_effects)
            text_append(&line, "%s", text_get(&live->effects[node]));
        json_object_set_new(lines, cluster_node_name(live->cluster, node),
                            live_encode_text(text_get(&line)));
        text_free(&line);
    }
    return lines;
}

/* severd shows a node that `lab restart` has asked for as restarting until it gets a report. */
static void report_processes(struct live *live, const struct nemesis_record *record)
{
    for (size_t i = 0; step_starts_nodes(record->step->action) && i < EXPERIMENT_NODES_MAX; i++)
        if (node_set_has(record->nodes, i) && cluster_node_state(live->cluster, i) == CLUSTER_DOWN)
            (void)cluster_report_process(live->cluster, i, false,
                                         record->is_refused ? record->evidence : "", NULL);
}

[[nodiscard]]
static int poll_step(struct live *live, struct live_request *request, json_t **result,
                     struct error *error)
{
    struct nemesis *nemesis = live->setup.nemesis;
    int code =
        request->has_record ? 0 : external_play(nemesis, request->step, &request->record, error);
    request->retry_ns = code == -EAGAIN ? monotonic_now_ns() + RETRY_NS : 0;
    if (code == -EAGAIN)
        live_explain_roles(live, error);
    if (code < 0)
        return code;
    request->step = NULL;
    request->has_record = true;
    request->deadline_ns = UINT64_MAX;
    const struct nemesis_record *record = &nemesis_records(nemesis, &(size_t){0})[request->record];
    if (!record->done_ns || (json_is_true(json_object_get(request->body, "awaits_end")) &&
                             !record->is_refused && !external_has_ended(nemesis, request->record)))
        return -EAGAIN;
    report_processes(live, record);
    if (record->is_refused || (record->proof == NEMESIS_UNPROVED && record->evidence &&
                               step_type_of(record->step->action)->on_failure == STEP_BLOCKS_PASS))
        return error_set(error, -EEXIST, "%s", record->evidence);
    *result = json_pack("{s:o, s:s*, s:s, s:o*, s:o}", "description",
                        live_encode_text(record->description), "name",
                        record->step->name[0] ? record->step->name : NULL, "proof",
                        nemesis_proof_name(record->proof), "evidence",
                        record->evidence ? live_encode_text(record->evidence) : NULL, "nodes",
                        describe_nodes(live, record->step, record->nodes));
    return 0;
}

/* Lists the faults from outside that have ended without an effect since the last call. */
static json_t *list_unproved(struct live *live)
{
    json_t *faults = json_array();
    size_t count;
    const struct nemesis_record *records = nemesis_records(live->setup.nemesis, &count);
    for (size_t i = 0; i < count; i++)
        if (records[i].is_external && spans_is_fault(&records[i]) &&
            records[i].proof == NEMESIS_UNPROVED && records[i].done_ns > live->ended_faults_ns)
            json_array_append_new(faults, live_encode_text(records[i].description));
    live->ended_faults_ns = monotonic_now_ns();
    return faults;
}

/* The ends are the records from `record` on. */
[[nodiscard]]
static int end_faults(struct live *live, struct live_request *request, json_t **result,
                      struct error *error)
{
    struct nemesis *nemesis = live->setup.nemesis;
    request->deadline_ns = UINT64_MAX;
    if (!request->has_record && external_is_complete(nemesis)) {
        request->has_record = true;
        request->record_count = external_end_faults(nemesis, &request->record);
    }
    if (!external_is_complete(nemesis))
        return -EAGAIN;
    const struct nemesis_record *records = nemesis_records(nemesis, &(size_t){0});
    for (size_t i = 0; i < request->record_count; i++) {
        const struct nemesis_record *end = &records[request->record + i];
        report_processes(live, end);
        if (end->is_refused)
            return error_set(error, -EEXIST, "%s: %s", end->description, end->evidence);
    }
    *result = json_pack("{s:I, s:o}", "count", (json_int_t)request->record_count, "without_effect",
                        list_unproved(live));
    return 0;
}

[[nodiscard]]
static int list_disks(struct live *live, struct live_request *request, json_t **result,
                      struct error *error)
{
    const struct experiment_cluster *cluster = &live->setup.experiment->cluster;
    (void)request;
    if (!cluster->has_disks)
        return error_set(error, -EINVAL, STEP_DISKS_ADVICE);
    *result =
        json_pack("{s:o}", "nodes", describe_nodes(live, NULL, node_set_all(cluster->node_count)));
    return 0;
}

const struct live_handler live_step = {"step", read_step, poll_step};
const struct live_handler live_end_faults = {"end", NULL, end_faults};
const struct live_handler live_disks = {"disks", NULL, list_disks};
