/* Describes the run for GET /v1/run. */
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/type.h"
#include "chaos/run/live/internal.h"
#include "chaos/verdict/verdict.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/plain.h"
#include "proxy/base/secret.h"
#include "proxy/base/units.h"

#define PAGE_WAIT_NS (3 * NS_PER_S)
enum { PAUSE_MS = 20 };

json_t *live_encode_text(const char *text)
{
    char *masked = secret_copy_masked(text ?: "", strlen(text ?: ""));
    char *plain = plain_copy(masked, PLAIN_LINE);
    json_t *string = json_string(plain);
    free(masked);
    free(plain);
    return string;
}

void live_describe_disk(const struct live *live, size_t node, struct text *out)
{
    const struct nemesis_record *fault = external_find_disk_fault(live->setup.nemesis, node);
    if (!fault)
        return;
    text_append(out, "%s", disk_fault_name(fault->step->disk.kind));
    disk_fault_format(&fault->step->disk, out);
}

const struct nemesis_exit *live_find_exit(const struct live *live, size_t node)
{
    size_t count;
    const struct nemesis_exit *exits = nemesis_exits(live->setup.nemesis, &count);
    if (cluster_node_state(live->cluster, node) != CLUSTER_DOWN ||
        external_find_stop(live->setup.nemesis, node))
        return NULL;
    while (count-- > 0)
        if (exits[count].node == node)
            return &exits[count];
    return NULL;
}

static bool exited_in_minority(const struct live *live, const struct nemesis_exit *exit)
{
    const struct periods *periods = nemesis_periods(live->setup.nemesis);
    for (size_t i = periods->count; i-- > 0;)
        if (periods->items[i].begin_ns <= exit->at_ns)
            return periods->items[i].side[exit->node] == CHECK_SIDE_MINORITY;
    return false;
}

/* `unique-keys` does not classify errors, so its history calls each failed write unknown. The page
 * shows those as refusals, as `sever try` does. Clients that join a load of probes use it too. */
static json_t *encode_requests(const struct live *live, const struct workload_counts *counts)
{
    const struct experiment_workload *workload = &live->setup.experiment->workload;
    bool has_unique_keys = workload_type_of(workload->kind)->data == WORKLOAD_DATA_UNIQUE_KEYS;
    uint64_t errors =
        has_unique_keys || !experiment_workload_has_clients(workload) ? counts->errors : 0;
    uint64_t refused = counts->refused + errors;
    uint64_t unanswered = counts->timed_out + counts->unknown - errors;
    return json_pack("{s:I, s:I, s:I, s:o}", "served", (json_int_t)counts->ok, "refused",
                     (json_int_t)refused, "unanswered", (json_int_t)unanswered, "reason",
                     live_encode_text(counts->reason));
}

/* A probe may name a node that has no clients. */
static bool gets_requests(const struct live *live, size_t node)
{
    const struct workload_counts *counts = &live->counts[node];
    bool has_clients = !node_set_has(live->setup.experiment->cluster.clientless, node);
    uint64_t total = counts->ok + counts->refused + counts->timed_out + counts->unknown;
    return live->has_counts && (has_clients || total > 0);
}

static json_t *encode_crashes(const struct live *live, size_t node)
{
    size_t count, crashes = 0;
    const struct nemesis_exit *exits = nemesis_exits(live->setup.nemesis, &count);
    for (size_t i = 0; i < count; i++)
        crashes += exits[i].node == node && !exits[i].excused;
    return json_integer((json_int_t)crashes);
}

static json_t *encode_node(const struct live *live, size_t node, node_set minority)
{
    static const char *const states[] = {
        [CLUSTER_DOWN] = "down", [CLUSTER_RUNNING] = "running", [CLUSTER_PAUSED] = "paused"};
    const struct nemesis_record *stop = external_find_stop(live->setup.nemesis, node);
    const struct nemesis_exit *exit = live_find_exit(live, node);
    struct text disk = {0};
    live_describe_disk(live, node, &disk);
    json_t *json =
        json_pack("{s:s, s:s, s:s, s:b, s:b, s:s*, s:o*, s:o*, s:o*, s:o*, s:o*}", "name",
                  cluster_node_name(live->cluster, node), "address",
                  cluster_node_address(live->cluster, node), "state",
                  states[cluster_node_state(live->cluster, node)], "leader",
                  live->setup.page->reported[node].leads, "minority", node_set_has(minority, node),
                  "step", stop ? step_action_name(stop->step->action) : NULL, "exit",
                  exit ? live_encode_text(exit->what) : NULL, "exited_in_minority",
                  exit ? json_boolean(exited_in_minority(live, exit)) : NULL, "shut_down",
                  exit ? json_boolean(exit->excused) : NULL, "disk",
                  disk.length ? live_encode_text(disk.data) : NULL, "requests",
                  gets_requests(live, node) ? encode_requests(live, &live->counts[node]) : NULL);
    json_object_set_new(json, "crashes", encode_crashes(live, node));
    char share[UNITS_TEXT_MAX];
    uint32_t share_ppb = external_find_cpu_share(live->setup.nemesis, node);
    if (share_ppb)
        json_object_set_new(json, "cpu", json_string(units_format_probability(share_ppb, share)));
    live_encode_condition(live, node, json);
    const struct experiment_localhost *localhost = live->setup.experiment->cluster.localhost;
    if (localhost && localhost->servers[node].port_count)
        json_object_set_new(json, "port", json_integer(localhost->servers[node].ports[0]));
    if (node < json_array_size(live->refusals))
        json_object_set(json, "refused_faults", json_array_get(live->refusals, node));
    text_free(&disk);
    return json;
}

void live_show(struct live *live)
{
    const struct experiment *experiment = live->setup.experiment;
    node_set minority = nemesis_find_minority(live->setup.nemesis);
    json_t *nodes = json_array();
    live_update_refusals(live);
    run_page_update(live->setup.page, live->cluster);
    for (size_t i = 0; i < experiment->cluster.node_count; i++)
        json_array_append_new(nodes, encode_node(live, i, minority));
    json_t *state = json_pack(
        "{s:o, s:b, s:b, s:o, s:o*}", "name", live_encode_text(experiment->name), "has_roles",
        experiment->cluster.leader_line != NULL, "has_disks", experiment->cluster.has_disks,
        "nodes", nodes, "ended", live->has_ended ? json_true() : NULL);
    if (nemesis_periods(live->setup.nemesis)->stalled_ns)
        json_object_set_new(state, "overloaded", json_true());
    if (!json_equal(state, live->shown))
        wire_channel_send(live->channel, json_pack("{s:O}", "run", state));
    json_decref(live->shown);
    live->shown = state;
    live->shown_ns = monotonic_now_ns();
}

static json_t *encode_verdict(const struct run_result *result)
{
    json_t *expectations = json_array();
    for (size_t i = 0; i < result->expectation_count; i++) {
        const struct result_expectation *item = &result->expectations[i];
        json_array_append_new(expectations,
                              json_pack("{s:o, s:s, s:o, s:o}", "text",
                                        live_encode_text(text_get(&item->text)), "result",
                                        verdict_outcome_name(verdict_of_check(item->verdict)),
                                        "summary", live_encode_text(text_get(&item->summary)),
                                        "headline", live_encode_text(text_get(&item->headline))));
    }
    return json_pack(
        "{s:s, s:o*, s:b, s:o, s:o}", "result", verdict_outcome_name(verdict_of_run(result)),
        "obstacle", result->run_error.length ? live_encode_text(result->run_error.data) : NULL,
        "is_preliminary", verdict_open_suspects(result) || verdict_needs_baseline(result),
        "directory", live_encode_text(text_get(&result->directory)), "expectations", expectations);
}

/* The nodes keep the state that they had before the run took them down. */
void live_show_verdict(struct live *live, const struct run_result *result)
{
    uint64_t until_ns = monotonic_now_ns() + PAGE_WAIT_NS;
    bool was_seen = false;
    json_object_set_new(live->shown, "verdict", encode_verdict(result));
    wire_channel_send(live->channel, json_pack("{s:O}", "run", live->shown));
    while (!was_seen && live->channel->is_open && monotonic_now_ns() < until_ns) {
        json_t *message = wire_channel_receive(live->channel);
        was_seen = json_object_get(message, "seen") != NULL;
        if (!message)
            poll(&(struct pollfd){.fd = live->channel->fd, .events = POLLIN}, 1, PAUSE_MS);
        json_decref(message);
        wire_channel_flush(live->channel);
    }
}
