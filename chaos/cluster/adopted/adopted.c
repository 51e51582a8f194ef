/* Adopts nodes, and reads severd's reports about them. Containers and pods share this code. */
#include "chaos/cluster/adopted/adopted.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "chaos/cluster/backend.h"
#include "chaos/cluster/nodes.h"
#include "chaos/experiment/experiment.h"
#include "proxy/base/json_text.h"
#include "proxy/base/text_file.h"
#include "proxy/wire/codec.h"

int adopted_refresh(struct real_cluster *cluster, struct error *error)
{
    json_decref(adopted_of(cluster)->status);
    adopted_of(cluster)->status = NULL;
    return wire_client_request(cluster->client, "GET", "/v1/adopted", NULL,
                               &adopted_of(cluster)->status, error);
}

const char *adopted_name(const struct real_cluster *cluster, size_t node)
{
    const char *name = adopted_of(cluster)->nodes[node].name;
    return *name ? name : cluster_node_name(cluster, node);
}

json_t *adopted_reported(const struct real_cluster *cluster, size_t node)
{
    json_t *entry;
    size_t i;
    json_array_foreach(json_object_get(adopted_of(cluster)->status, "nodes"), i, entry)
    {
        if (strcmp(json_text_at(entry, "name"), adopted_name(cluster, node)) == 0)
            return entry;
    }
    return NULL;
}

const char *adopted_text(const struct real_cluster *cluster, size_t node, const char *key)
{
    return json_text_at(adopted_reported(cluster, node), key);
}

pid_t adopted_pid(const struct real_cluster *cluster, size_t node)
{
    return (pid_t)json_integer_value(json_object_get(adopted_reported(cluster, node), "pid"));
}

int adopted_report_restart(const struct real_cluster *cluster, size_t node, struct error *error)
{
    return error_set(error, -ECHILD,
                     "%s exited and is running again, although no step restarted it: check whether "
                     "its container has a restart policy",
                     cluster_node_name(cluster, node));
}

int adopted_require(const struct real_cluster *cluster, size_t node, struct error *error)
{
    const char *state = adopted_text(cluster, node, "state"),
               *problem = adopted_text(cluster, node, "problem");
    if (strcmp(state, "adopted") == 0)
        return 0;
    return error_set(error, -EREMOTE,
                     "severd is not intercepting the packets of %s, whose state is '%s'%s%s",
                     cluster_node_name(cluster, node), *state ? state : "released",
                     *problem ? ": " : "", problem);
}

[[nodiscard]]
static int request_adoption(struct real_cluster *cluster, struct error *error)
{
    const struct experiment_words *targets = &cluster->experiment->cluster.targets;
    json_t *list = json_array(), *body = json_pack("{s:o}", "targets", list);
    for (size_t i = 0; i < targets->count; i++)
        json_array_append_new(list, json_string(targets->items[i]));
    int code = cluster_send_slow_request(cluster, "adopting", "POST", "/v1/adopted", body,
                                         &adopted_of(cluster)->status, error);
    if (code < 0 && code != -ECANCELED)
        text_file_name(error, cluster->type->key);
    json_decref(body);
    return code;
}

int adopted_refresh_groups(struct real_cluster *cluster, struct error *error)
{
    json_t *json = NULL;
    if (cluster->experiment->cluster.groups.count == 0)
        return 0;
    ruleset_free(&adopted_of(cluster)->rules);
    int code = wire_client_request(cluster->client, "GET", "/v1/ruleset", NULL, &json, error);
    code = code ?: wire_decode_ruleset(json, &adopted_of(cluster)->rules, error);
    json_decref(json);
    return code;
}

static void find_members(const struct real_cluster *cluster, json_t *nodes,
                         struct experiment_named_groups *groups)
{
    *groups = cluster->experiment->cluster.groups;
    for (size_t g = 0; g < groups->count; g++)
        for (size_t i = 0; i < json_array_size(nodes); i++)
            node_set_put(&groups->nodes[g], i,
                         ruleset_end_covers(&adopted_of(cluster)->rules, groups->names[g],
                                            json_text_at(json_array_get(nodes, i), "name")));
}

/* The key prefix does not depend on the seed, because a repeated run must not find its old keys. */
[[nodiscard]]
static int name_nodes(struct real_cluster *cluster, struct error *error)
{
    json_t *nodes = json_object_get(adopted_of(cluster)->status, "nodes");
    struct experiment_adoption adoption = {.node_count = json_array_size(nodes)};
    uint64_t bits;
    if (adoption.node_count == 0 || adoption.node_count > EXPERIMENT_NODES_MAX)
        return error_set_at(error, -EINVAL, cluster->type->key,
                            "this selects %zu nodes, but an experiment needs 1 to %d",
                            adoption.node_count, EXPERIMENT_NODES_MAX);
    if (getrandom(&bits, sizeof(bits), 0) != sizeof(bits))
        return error_set(error, -EIO, "can't get random bytes: %s", strerror(errno));
    find_members(cluster, nodes, &adoption.groups);
    snprintf(adoption.prefix, sizeof(adoption.prefix), "sever_%012llx_",
             (unsigned long long)(bits >> 16));
    for (size_t i = 0; i < adoption.node_count; i++)
        snprintf(adoption.nodes[i], RULESET_NAME_MAX, "%s",
                 json_string_value(json_object_get(json_array_get(nodes, i), "name")));
    if (adopted_of(cluster)->rename)
        adopted_of(cluster)->rename(cluster, &adoption);
    int code = adopted_of(cluster)->on_adoption(cluster->context, &adoption, error);
    cluster->node_count = cluster->experiment->cluster.node_count;
    return code;
}

int adopted_take_nodes(struct real_cluster *cluster, struct error *error)
{
    int code = request_adoption(cluster, error);
    if (code == 0 && cluster->backend->nodes->settle)
        code = cluster->backend->nodes->settle(cluster, error);
    code = code < 0 ? code : adopted_refresh_groups(cluster, error);
    return code < 0 ? code : name_nodes(cluster, error);
}

void adopted_describe(const struct real_cluster *cluster, struct text *out)
{
    text_append(out, "their own network (");
    for (size_t i = 0; i < cluster->node_count; i++)
        text_append(out, "%s%s %s", i ? ", " : "", cluster_node_name(cluster, i),
                    cluster_node_address(cluster, i));
    json_t *notes = json_object_get(adopted_of(cluster)->status, "notes");
    for (size_t i = 0; i < json_array_size(notes); i++)
        text_append(out, "; %s", json_string_value(json_array_get(notes, i)));
    text_append(out, ")");
}

const char *adopted_fault_useless(const struct ruleset_fault *fault)
{
    return fault_acts_on_packets(fault->type)
               ? NULL
               : "this fault acts on TCP streams, but adopted nodes exchange packets (it needs "
                 "network: routes)";
}

void adopted_release(struct real_cluster *cluster)
{
    for (size_t i = 0; i < cluster->node_count; i++)
        location_free(cluster->nodes[i].location);
    ruleset_free(&adopted_of(cluster)->rules);
    json_decref(adopted_of(cluster)->status);
}
