#include "chaos/workload/pace.h"

#include <assert.h>

#include "chaos/workload/choice.h"
#include "proxy/base/minmax.h"
#include "proxy/base/monotonic.h"

static constexpr uint64_t SPARSE_INTERVAL_NS = 200 * NS_PER_MS;
enum { REFUSALS_MIN = 3 };

uint64_t pace_find_shortest_interval_ns(const struct experiment_workload *workload, node_set nodes)
{
    assert(nodes);
    return workload->interval_ns ?: node_set_count(nodes) * NS_PER_S / workload->rate_per_s;
}

static node_set find_refusing(const struct pace *pace)
{
    node_set refusing = 0;
    for (size_t node = 0; node < EXPERIMENT_NODES_MAX; node++)
        node_set_put(&refusing, node, pace->failed_writes[node] >= REFUSALS_MIN);
    return refusing & pace->nodes;
}

uint64_t pace_find_interval_ns(const struct pace *pace, size_t node)
{
    node_set refusing = pace->limits.favours_writers ? find_refusing(pace) : 0;
    size_t writers = node_set_count(pace->nodes & ~refusing);
    uint64_t interval_ns = pace->limits.machine_interval_ns;
    if (writers && node_set_has(refusing, node))
        interval_ns = max_uint64(SPARSE_INTERVAL_NS, 2 * interval_ns);
    else if (writers)
        interval_ns = interval_ns * 2 * writers / (2 * writers + node_set_count(refusing));
    if (node_set_has(pace->steady, node))
        interval_ns = max_uint64(interval_ns, SPARSE_INTERVAL_NS);
    return max_uint64(interval_ns, pace->limits.cluster_interval_ns);
}

uint64_t pace_find_stride(const struct pace *pace, const struct experiment_workload *workload,
                          size_t node)
{
    uint64_t interval_ns = pace_find_interval_ns(pace, node);
    if (interval_ns == 0)
        return 1;
    uint64_t stride = (interval_ns - 1) / pace_find_shortest_interval_ns(workload, pace->nodes) + 1;
    /* The threads of a probe take the slots in turn. One that hangs must not own all used slots. */
    if (workload->probes_in_flight > 1 && stride % workload->probes_in_flight == 0)
        stride++;
    /* The used slots must include collisions, and the slots before them. */
    if (workload->collides && stride % CHOICE_SLOTS_PER_COLLISION == 0)
        stride++;
    return stride;
}

bool pace_is_limited_by_cost(const struct pace_limits *limits)
{
    return limits->machine_interval_ns > limits->cluster_interval_ns;
}

const char *pace_explain_rate(const struct pace_limits *limits)
{
    if (pace_is_limited_by_cost(limits))
        return "; a lighter command, such as plain curl, allows more";
    if (limits->cluster_interval_ns > limits->latency_ns)
        return "; at a higher rate, the requests queued up or failed";
    return "";
}

bool pace_uses_slot(const struct experiment_workload *workload, uint64_t stride, unsigned client,
                    uint64_t slot)
{
    assert(stride > 0 && client < workload->clients);
    if (choice_is_contestant(workload, client))
        return slot % stride == 0;
    return slot % stride == client * stride / workload->clients;
}

bool pace_is_unknown(const struct pace *pace)
{
    return pace->limits.timeout_ns && !pace->limits.latency_ns;
}

void pace_note_response(struct pace *pace, size_t node, const struct history_operation *operation)
{
    if (history_reads(operation->function))
        return;
    bool is_accepted = history_is_answered(operation) || operation->is_doubtful;
    pace->failed_writes[node] = is_accepted ? 0 : pace->failed_writes[node] + 1;
}
