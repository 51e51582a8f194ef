/* Finds a connected majority that never serves.
 *
 * 1. A stretch is a time of faults in which one majority is alive and fully connected, and all its
 *    links to other nodes are cut in both directions. A one-way cut or a bridge is thus none.
 * 2. It has an outage if none of these nodes has acknowledged a write in its last 25 s, although
 *    each was still sent writes in the second half of that silence.
 * 3. The silence must also last twice as long as the slowest failover before it. It must clearly
 *    outlast the partitions that lead up to it, because TCP backs off during those.
 * 4. The time in which the machine has stalled does not count. */
#include <stdio.h>

#include "chaos/audit/anomalies.h"
#include "chaos/check/liveness/progress.h"
#include "proxy/base/minmax.h"
#include "proxy/base/sorted.h"

struct stretch {
    node_set nodes;
    uint64_t begin_ns, end_ns;
    uint64_t first_ack_ns, last_ack_ns;      /* These are 0 if no write was acknowledged. */
    uint64_t asked_ns[EXPERIMENT_NODES_MAX]; /* when each node was last sent a write */
};

static node_set find_majority(const struct check_period *period)
{
    return period->faulty && period->undisturbed ? period->majority : 0;
}

static void note_writes(const struct audit *audit, struct stretch *stretch)
{
    const struct history *history = audit->setup.history;
    size_t first =
        SORTED_SEARCH(at, 0, history->count, history->operations[at].invoke_ns < stretch->begin_ns);
    for (size_t i = first; i < history->count; i++) {
        const struct history_operation *write = &history->operations[i];
        if (write->invoke_ns >= stretch->end_ns)
            break;
        if (history_reads(write->function) || write->could_not_start)
            continue;
        size_t node = audit_find_node(audit, write->node);
        stretch->asked_ns[write->asked_node ? write->asked_node - 1U : node] = write->invoke_ns;
        bool is_accepted = history_is_answered(write) || write->is_doubtful;
        if (!is_accepted || !node_set_has(stretch->nodes, node) ||
            write->settled_ns >= stretch->end_ns)
            continue;
        stretch->first_ack_ns = stretch->first_ack_ns ?: write->settled_ns;
        stretch->last_ack_ns = max_uint64(stretch->last_ack_ns, write->settled_ns);
    }
}

static bool has_outage(const struct audit *audit, const struct stretch *stretch, uint64_t limit_ns)
{
    const struct experiment_cluster *cluster = &audit->experiment->cluster;
    const struct check_timeline machine = {.stalls = audit->setup.stalls,
                                           .stall_count = audit->setup.stall_count};
    uint64_t from_ns = stretch->last_ack_ns ?: stretch->begin_ns;
    uint64_t silence_ns = stretch->end_ns - from_ns;
    node_set servers = stretch->nodes & ~cluster->clientless & ~cluster->unqueried;
    for (node_set left = servers; left; left &= left - 1)
        if (stretch->asked_ns[node_set_first(left)] < from_ns + silence_ns / 2)
            return false;
    return servers &&
           silence_ns >= limit_ns + progress_stalled_ns(&machine, from_ns, stretch->end_ns);
}

static void describe(const struct audit *audit, const struct stretch *stretch,
                     struct check_anomaly *found)
{
    struct text names = {0};
    audit_append_names(audit, stretch->nodes, &names);
    found->node = node_set_first(stretch->nodes);
    found->at_ns = stretch->last_ack_ns ?: stretch->begin_ns;
    snprintf(found->summary, sizeof(found->summary),
             "a connected majority did not serve: %.200s acknowledged no write for %.0f s, from "
             "%.2f s until the faults changed",
             text_get(&names), (double)(stretch->end_ns - found->at_ns) / (double)NS_PER_S,
             audit_time_s(audit, found->at_ns));
    text_free(&names);
}

static uint64_t find_earlier_cuts_ns(const struct audit *audit, const struct check_period *period)
{
    const struct check_period *first = period;
    while (first > audit->setup.periods && (first[-1].partitioned || first[-1].changing))
        first--;
    return period->begin_ns - first->begin_ns;
}

/* If no write has ever worked, the client may be to blame. */
static bool has_acknowledged(const struct history *history)
{
    for (size_t i = 0; i < history->count; i++)
        if (history_is_acknowledged_write(history, &history->operations[i]))
            return true;
    return false;
}

struct check_anomaly anomalies_find_majority_outages(const struct audit *audit)
{
    const struct check_period *period = audit->setup.periods;
    const struct check_period *end = period + audit->setup.period_count;
    struct check_anomaly found = {0};
    uint64_t limit_ns = TIMES_ELECTION_NS;
    if (!has_acknowledged(audit->setup.history))
        return found;
    while (period < end) {
        struct stretch stretch = {.nodes = find_majority(period), .begin_ns = period->begin_ns};
        uint64_t backoff_ns = find_earlier_cuts_ns(audit, period) * 3 / 2;
        for (; period < end && find_majority(period) == stretch.nodes; period++)
            stretch.end_ns = period->end_ns;
        if (!stretch.nodes)
            continue;
        note_writes(audit, &stretch);
        bool is_outage = has_outage(audit, &stretch, max_uint64(limit_ns, backoff_ns));
        found.examined += is_outage || stretch.first_ack_ns;
        if (is_outage && found.count++ == 0)
            describe(audit, &stretch, &found);
        if (stretch.first_ack_ns)
            limit_ns = max_uint64(limit_ns, 2 * (stretch.first_ack_ns - stretch.begin_ns));
    }
    return found;
}
