#include "chaos/cluster/local/new_address.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/local/internal.h"
#include "chaos/cluster/local/name_server.h"
#include "chaos/cluster/local/power.h"
#include "chaos/experiment/experiment.h"

/* Finds an IPv4 address at or after `from`, unless it is part of a longer one. */
static const char *find_address(const char *text, const char *from, const char *address)
{
    const char *at = strstr(from, address);
    while (at && ((at > text && isdigit((unsigned char)at[-1])) ||
                  isdigit((unsigned char)at[strlen(address)])))
        at = strstr(at + 1, address);
    return at;
}

static bool has_address_in_files(const struct real_cluster *cluster, size_t node)
{
    const struct experiment_words *files = &cluster->experiment->cluster.launches[node].files;
    const char *address = cluster->places[node].own;
    bool found = false;
    for (size_t i = 0; !found && *address && i < files->count; i++) {
        char *text = NULL;
        found = cluster_expand_file(cluster, node, ".", files->items[i], &text,
                                    &(struct error){0}) == 0 &&
                find_address(text, text, address);
        free(text);
    }
    return found;
}

const char *new_address_refuse(const struct real_cluster *cluster,
                               const struct experiment_step *step, size_t node)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    if (!step->changes_address)
        return NULL;
    if (section->launches[node].settings.address[0])
        return "it has a fixed address: remove that, or spare the node";
    if (strcmp(section->dns, section->nodes[node]) == 0)
        return "the other nodes know their name server only by its address: spare the node";
    if (has_address_in_files(cluster, node))
        return "its address is in its 'files', which are written only once: use {name} or 0.0.0.0 "
               "there";
    return NULL;
}

static void replace_in_words(struct local_node *local, char **words, const char *before,
                             const char *now)
{
    for (; words && *words; words++) {
        struct text word = {0};
        const char *from = *words;
        for (const char *at; (at = find_address(*words, from, before)); from = at + strlen(before))
            text_append(&word, "%.*s%s", (int)(at - from), from, now);
        if (!word.length)
            continue;
        text_append(&word, "%s", from);
        placeholders_add_word(&local->retired_words, *words);
        *words = word.data;
    }
}

static void update_commands(struct cluster_node *node, const char *before, const char *now)
{
    replace_in_words(node->local, node->arguments, before, now);
    replace_in_words(node->local, node->environment, before, now);
    replace_in_words(node->local, node->health.arguments, before, now);
    for (size_t k = 0; k < node->sidecar_count; k++)
        replace_in_words(node->local, node->sidecars[k].arguments, before, now);
}

/* The node's clients reconnect when they see a new location. */
[[nodiscard]]
static int update_clients(struct real_cluster *cluster, size_t node, struct error *error)
{
    struct cluster_location location = {.process = -1, .before = cluster->nodes[node].location};
    int code = address_parse_host(cluster->places[node].own, &location.address, error)
                   ?: cluster_clients_move(cluster, node, 0, error);
    if (code < 0)
        return code;
    address_set_port(&location.address, cluster_workload_port(cluster->experiment, node));
    cluster->nodes[node].location = memory_copy(&location, 1, sizeof(location));
    return 0;
}

[[nodiscard]]
static int follow_move(struct real_cluster *cluster, size_t node, const json_t *addresses,
                       struct error *error)
{
    const char *ipv4 = json_string_value(json_array_get(addresses, 0));
    const char *ipv6 = json_string_value(json_array_get(addresses, 1)) ?: "";
    struct template_place *place = &cluster->places[node];
    if (!ipv4)
        return error_set(error, -EPROTO, "severd did not report the node's new address");
    snprintf(cluster->nodes[node].evidence, sizeof(cluster->nodes[node].evidence),
             "%s moved from %s to %s", cluster_node_name(cluster, node), place->own, ipv4);
    update_commands(&cluster->nodes[node], place->own, ipv4);
    int code = name_server_move(cluster, node, ipv4, ipv6, error);
    snprintf(place->own, sizeof(place->own), "%s", ipv4);
    snprintf(place->seen, sizeof(place->seen), "%s", ipv4);
    text_append(&cluster->reachable_hosts, "%s %s ", ipv4, *ipv6 ? ipv6 : ipv4);
    /* The client programs and probes of every node may use {address.NAME}. */
    for (size_t i = 0; code == 0 && i < cluster->node_count; i++)
        if (i == node || cluster->programs || cluster->experiment->probe_count)
            code = update_clients(cluster, i, error);
    return code;
}

int new_address_assign(struct real_cluster *cluster, size_t node, struct error *error)
{
    char path[2 * RULESET_NAME_MAX];
    json_t *body = json_object(), *response = NULL;
    snprintf(path, sizeof(path), "/v1/lab/nodes/%s/address", cluster_node_name(cluster, node));
    int code = power_reconnect(cluster, node, error);
    code = code ?: wire_client_request(cluster->client, "POST", path, body, &response, error);
    code = code ?: follow_move(cluster, node, json_object_get(response, "addresses"), error);
    json_decref(response);
    json_decref(body);
    return code ?: power_save_network(cluster, node, error);
}

void new_address_free(struct cluster_node *node)
{
    placeholders_free_words(node->local->retired_words);
    while (node->location) {
        struct cluster_location *location = node->location;
        node->location = location->before;
        free(location);
    }
}
