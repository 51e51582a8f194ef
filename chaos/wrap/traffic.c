/* Watches the links of a wrapped cluster at its end, to see what its nodes send by themselves. */
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/traffic.h"
#include "chaos/wrap/internal.h"
#include "proxy/base/json_text.h"

enum { PAUSE_MS = 100, WATCHED_PAUSES = 20, BURST_PAUSES = 5 };
enum { HEARTBEAT_MS = 400, QUIET_PAUSES_MAX = 3, BURSTS_NEEDED = 3, SENDERS_MAX = 16 };

static bool has_member(const struct experiment_group *group, const char *name)
{
    for (size_t i = 0; i < group->count; i++)
        if (strcmp(group->members[i].name, name) == 0 || strcmp(group->members[i].name, "*") == 0)
            return true;
    return false;
}

/* The step must name its nodes. One with a single group is an isolation or a shape. */
static bool covers(const struct experiment_step *step, const struct ruleset_link *link)
{
    if (step->group_count == 1)
        return has_member(step->groups, link->from) || has_member(step->groups, link->to);
    for (size_t from = 0; from < step->group_count; from++)
        for (size_t to = 0; to < step->group_count; to++)
            if ((step->both_ways ? from != to : from < to) &&
                has_member(&step->groups[from], link->from) &&
                has_member(&step->groups[to], link->to))
                return true;
    return false;
}

/* Returns the bytes that each link has carried, by its name. The caller releases the result. */
static json_t *count_bytes(struct real_cluster *cluster)
{
    json_t *response = NULL, *bytes = json_object(), *item;
    size_t i;
    (void)wire_client_request(cluster_client(cluster), "GET", "/v1/links", NULL, &response, NULL);
    json_array_foreach(json_object_get(response, "links"), i, item)
        json_object_set(bytes, json_text_at(item, "link"), json_object_get(item, "bytes"));
    json_decref(response);
    return bytes;
}

/* Returns whether the nodes have used one of the step's links between the two counts. A fault that
 * also met a client may select only the client's traffic, so the nodes' own is not enough. */
static bool meets_peers(const struct experiment_cluster *section,
                        const struct experiment_step *step, const json_t *before, json_t *now)
{
    const char *name;
    json_t *bytes;
    bool meets = false;
    json_object_foreach(now, name, bytes)
    {
        struct ruleset_link link;
        if (!json_integer_value(bytes) ||
            ruleset_parse_link(name, &link, &(bool){false}, NULL) < 0 || !covers(step, &link))
            continue;
        if (experiment_find_nodes(section, link.from) && experiment_find_nodes(section, link.to))
            meets |= !json_equal(bytes, json_object_get(before, name));
        else if (step_has_link_fault(step->action))
            return false;
    }
    return meets;
}

static bool do_all_meet_peers(const struct run_context *context, const json_t *before, json_t *now)
{
    const struct observations *observed = &context->report.observed;
    for (size_t i = 0; i < observed->record_count; i++) {
        const struct experiment_step *step = observed->records[i].named;
        if (observed->records[i].proof == NEMESIS_PROVED && step && step->group_count &&
            step_changes_network(step->action) &&
            !meets_peers(&context->experiment.cluster, step, before, now))
            return false;
    }
    return true;
}

/* Watches whether the nodes use the links of every fault by themselves. One burst, such as a
 * greeting after a restart, does not show that they have a heartbeat, so this needs two bursts. */
bool wrap_traffic_needs_requests(const struct run_context *context, struct real_cluster *cluster)
{
    if (do_all_meet_peers(context, NULL, NULL)) /* There is no such fault. */
        return false;
    struct pollfd interruption = {.fd = context->abort_fd, .events = POLLIN};
    json_t *before = count_bytes(cluster);
    bool were_used = do_all_meet_peers(context, NULL, before), is_interrupted = false;
    int bursts = 0, burst_end = -1;
    for (int i = 0; were_used && bursts < 2 && !is_interrupted && i < WATCHED_PAUSES; i++) {
        is_interrupted = poll(&interruption, 1, PAUSE_MS) != 0;
        json_t *now = count_bytes(cluster);
        if (i > burst_end && do_all_meet_peers(context, before, now)) {
            bursts++;
            burst_end = i + BURST_PAUSES;
        }
        if (i == burst_end)
            json_object_update(before, now);
        json_decref(now);
    }
    json_decref(before);
    return bursts < 2 && !is_interrupted;
}

node_set wrap_traffic_find_contacted(const struct experiment_cluster *section,
                                     struct real_cluster *cluster)
{
    json_t *links = count_bytes(cluster), *bytes;
    node_set used = 0;
    const char *name;
    json_object_foreach(links, name, bytes)
    {
        struct ruleset_link link;
        if (json_integer_value(bytes) &&
            ruleset_parse_link(name, &link, &(bool){false}, NULL) == 0 &&
            strcmp(link.from, WIRE_LAB_GATEWAY) == 0)
            used |= experiment_find_nodes(section, link.to);
    }
    json_decref(links);
    return used;
}

/* ---- traffic between the nodes --------------------------------------------------------------- */

static json_int_t count_client_bytes(const struct experiment_cluster *section,
                                     struct real_cluster *cluster)
{
    json_t *links = count_bytes(cluster), *bytes;
    json_int_t total = 0;
    const char *name;
    json_object_foreach(links, name, bytes)
    {
        struct ruleset_link link;
        if (ruleset_parse_link(name, &link, &(bool){false}, NULL) == 0 &&
            !experiment_find_nodes(section, link.from))
            total += json_integer_value(bytes);
    }
    json_decref(links);
    return total;
}

/* Takes a sample. Returns the nodes that have sent data since the last one, and adds both ends of
 * their links to *ends. */
static node_set sample_senders(struct real_cluster *cluster, const struct silence_network *network,
                               node_set *ends)
{
    uint64_t at_ns = traffic_sample(cluster, network);
    size_t count = network->node_count;
    node_set senders = 0;
    for (size_t i = 0; i < count * count; i++) {
        if (silence_count_until(&network->links[i], at_ns - 1) == network->links[i].count)
            continue;
        senders |= node_set_of(i / count);
        *ends |= node_set_of(i / count) | node_set_of(i % count);
    }
    return senders;
}

/* Roles may differ in the test, so every node that communicates has to keep sending. */
static node_set await_heartbeats(struct real_cluster *cluster,
                                 const struct silence_network *network, int abort_fd)
{
    struct pollfd interruption = {.fd = abort_fd, .events = POLLIN};
    node_set ends = 0;
    sample_senders(cluster, network, &ends);
    for (int burst = 0; burst < BURSTS_NEEDED; burst++) {
        node_set senders = 0;
        for (int pauses = 0; senders != ends; pauses++) {
            if (pauses == QUIET_PAUSES_MAX || poll(&interruption, 1, HEARTBEAT_MS) != 0)
                return 0;
            senders |= sample_senders(cluster, network, &ends);
        }
    }
    return ends;
}

/* A client that is still busy may be the cause of the traffic, and the test lacks that client. */
node_set wrap_traffic_find_senders(const struct run_context *context, struct real_cluster *cluster)
{
    const struct experiment_cluster *section = &context->experiment.cluster;
    size_t count = section->node_count;
    if (count < 2 || count > SENDERS_MAX)
        return 0;
    struct silence_network network = {
        .links = memory_allocate_zeroed(count * count, sizeof(*network.links)),
        .node_count = count};
    json_int_t client_bytes = count_client_bytes(section, cluster);
    node_set senders = await_heartbeats(cluster, &network, context->abort_fd);
    for (size_t i = 0; i < count * count; i++)
        free(network.links[i].samples);
    free(network.links);
    return count_client_bytes(section, cluster) == client_bytes ? senders : 0;
}
