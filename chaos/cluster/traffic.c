#include "chaos/cluster/traffic.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/condition.h"
#include "chaos/cluster/internal.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/json_text.h"

static uint64_t number_at(const json_t *array, size_t index)
{
    return (uint64_t)json_integer_value(json_array_get(array, index));
}

uint64_t traffic_sample(struct real_cluster *cluster, const struct silence_network *network)
{
    enum { DATA_COLUMN = 7 };
    const struct experiment_cluster *nodes = &cluster->experiment->cluster;
    json_t *response = NULL, *row;
    size_t i;
    wire_client_request(cluster->client, "GET", "/v1/links/summary?only=data", NULL, &response,
                        NULL);
    uint64_t at_ns = monotonic_now_ns();
    json_array_foreach(json_object_get(response, "links"), i, row)
    {
        struct ruleset_link link = {0};
        const char *name = json_text(json_array_get(row, 0));
        ruleset_parse_link(name, &link, &(bool){0}, NULL);
        size_t from = nemesis_find_node(nodes, link.from), to = nemesis_find_node(nodes, link.to);
        if (from == to || from >= network->node_count || to >= network->node_count)
            continue;
        const json_t *kinds = json_object_get(json_object_get(response, "kinds"), name), *kind;
        silence_note(silence_link_at(network, from, to), at_ns, number_at(row, DATA_COLUMN));
        for (size_t k = 0; (kind = json_array_get(kinds, k)); k++)
            silence_note_kind(silence_link_at(network, from, to), (uint32_t)number_at(kind, 0),
                              (uint32_t)number_at(kind, 1));
    }
    json_decref(response);
    return at_ns;
}

static bool have_same_command(const struct experiment_launch *a, const struct experiment_launch *b)
{
    bool is_same = a->command.count && a->command.count == b->command.count;
    for (size_t i = 0; is_same && i < a->command.count; i++)
        is_same = strcmp(a->command.items[i], b->command.items[i]) == 0;
    return is_same;
}

/* Replicas often have consecutive ports, and workers have none. Ports matter only in a lab. */
void traffic_find_peers(struct real_cluster *cluster, node_set *peers)
{
    enum { PORT_DISTANCE_MAX = 10 };
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    int ports[EXPERIMENT_NODES_MAX] = {0};
    for (size_t i = 0; i < section->node_count; i++)
        if (!section->localhost && !cluster->type->relays_streams)
            ports[i] = cluster_find_lowest_port(cluster, i);
    node_set system = section->has_system ? ~section->unqueried : 0;
    for (size_t i = 0; i < section->node_count; i++)
        for (size_t k = 0; k < section->node_count; k++)
            node_set_put(&peers[i], k,
                         abs(ports[i] - ports[k]) <= PORT_DISTANCE_MAX ||
                             (node_set_has(system, i) && node_set_has(system, k)) ||
                             have_same_command(&section->launches[i], &section->launches[k]));
}
