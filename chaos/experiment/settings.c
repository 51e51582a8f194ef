/* Reads the settings in which nodes may differ: ports, environment, restart policy, health check
 * and names. The ports of all nodes share one table, so {port.NAME} means the same everywhere. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/reader.h"
#include "proxy/base/address.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"

#define HEALTH_INTERVAL_NS (500 * NS_PER_MS)
#define HEALTH_TIMEOUT_NS (30 * NS_PER_S) /* This is Docker's default. */
#define HOUR_NS (3600 * NS_PER_S)
#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
enum { ENVIRONMENT_MAX = 128, ALIASES_MAX = 16 };

/* ---- ports ----------------------------------------------------------------------------------- */

[[nodiscard]]
static int read_port(const struct reader *reader, const struct document_node *key,
                     const struct document_node *value, uint64_t *ports)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    size_t plain = strspn(key->text, LETTERS "0123456789_-"), index = cluster->port_count;
    if (key->text[plain] || plain == 0 || plain >= RULESET_NAME_MAX)
        return reader_refuse(reader, key,
                             "'%.60s' is not a valid port name: use letters, digits, '_' and '-'",
                             key->text);
    int64_t number;
    int result = reader_integer(reader, value, "port", 1, UINT16_MAX, &number);
    if (result)
        return result;
    for (size_t i = 0; i < cluster->port_count; i++) {
        const struct experiment_port *port = &cluster->ports[i];
        if ((*ports >> i & 1) && port->port == number)
            return reader_refuse(reader, value,
                                 "port %d is already named '%s': give each port its own number",
                                 (int)number, port->name);
        if (strcmp(port->name, key->text) != 0)
            continue;
        if (port->port != number)
            return reader_refuse(
                reader, value,
                "'%s' is port %u elsewhere in the cluster: give this port another name", port->name,
                port->port);
        index = i;
    }
    if (index == EXPERIMENT_PORTS_MAX)
        return reader_refuse(reader, key, "a cluster may have at most %d ports",
                             EXPERIMENT_PORTS_MAX);
    cluster->port_count += index == cluster->port_count;
    snprintf(cluster->ports[index].name, RULESET_NAME_MAX, "%s", key->text);
    cluster->ports[index].port = (uint16_t)number;
    *ports |= UINT64_C(1) << index;
    return 0;
}

[[nodiscard]]
static int read_port_map(const struct reader *reader, const struct document_node *map,
                         bool may_be_empty, uint64_t *ports)
{
    int result = 0;
    if (map->kind != DOCUMENT_MAP || (map->count == 0 && !may_be_empty))
        return reader_refuse(
            reader, map,
            "ports must map names to port numbers, such as {client: 6379, peer: 16379}");
    for (size_t i = 0; i < map->count && !result; i += 2)
        result = read_port(reader, map->items[i], map->items[i + 1], ports);
    return result;
}

int experiment_read_ports(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *ports = document_get(map, "ports");
    uint64_t common = 0;
    int result = ports ? read_port_map(reader, ports, false, &common) : 0;
    for (size_t i = 0; !result && cluster->launches && i < experiment_launch_count(cluster); i++) {
        struct experiment_settings *settings = &cluster->launches[i].settings;
        ports = experiment_find_override(map, cluster->nodes[i], "ports");
        settings->has_ports = ports != NULL;
        result = ports ? read_port_map(reader, ports, true, &settings->ports) : 0;
        cluster->override_ports |= settings->ports & ~common;
    }
    if (!result && !cluster->port_count && cluster_type_of(cluster->network)->relays_streams)
        return reader_refuse(reader, map, "the cluster needs the key 'ports'");
    return result;
}

/* ---- the other settings ---------------------------------------------------------------------- */

[[nodiscard]]
static int read_environment(const struct reader *reader, const struct document_node *node,
                            struct experiment_pair **pairs, size_t *count)
{
    if (node->kind != DOCUMENT_MAP || node->count > (size_t)2 * ENVIRONMENT_MAX)
        return reader_refuse(reader, node,
                             "environment must be a map {KEY: value} of at most %d variables",
                             ENVIRONMENT_MAX);
    *pairs = memory_allocate_zeroed(node->count / 2, sizeof(**pairs));
    int result = 0;
    for (size_t i = 0; i < node->count && !result; i += 2) {
        const struct document_node *key = node->items[i], *value = node->items[i + 1];
        if (key->text[0] == '\0' || strchr(key->text, '='))
            return reader_refuse(
                reader, key, "'%.60s' is not a valid name for an environment variable", key->text);
        if (value->kind != DOCUMENT_SCALAR || strlen(value->text) > READER_ARGUMENT_MAX)
            return reader_refuse(reader, value, "%.60s must be a string of at most %d bytes",
                                 key->text, READER_ARGUMENT_MAX);
        result = experiment_check_argument(reader, value);
        (*pairs)[(*count)++] =
            (struct experiment_pair){memory_copy_text(key->text), memory_copy_text(value->text)};
    }
    return result;
}

[[nodiscard]]
static int read_health(const struct reader *reader, const struct document_node *node,
                       struct experiment_health *health)
{
    static const char *const keys[] = {"command", "every", "timeout"};
    const struct document_node *command = node, *value;
    int result = 0;
    health->is_off = node->kind == DOCUMENT_LIST && node->count == 0;
    health->is_given = !health->is_off;
    health->has_interval = document_get(node, "every") != NULL;
    health->has_timeout = document_get(node, "timeout") != NULL;
    if (node->kind == DOCUMENT_MAP) {
        command = document_get(node, "command");
        result = reader_check_map(reader, node, "a health check", keys, 3, 0);
    }
    if (!result && (value = document_get(node, "every")))
        result = reader_duration(reader, value, "every", NS_PER_MS, HOUR_NS, &health->interval_ns);
    if (!result && (value = document_get(node, "timeout")))
        result = reader_duration(reader, value, "timeout", NS_PER_MS, HOUR_NS, &health->timeout_ns);
    if (result || !command || health->is_off)
        return result;
    return experiment_read_command(reader, command, "health", experiment_check_argument,
                                   &health->command);
}

[[nodiscard]]
static int read_host_name(const struct reader *reader, const struct document_node *node,
                          char name[RULESET_NAME_MAX])
{
    const char *text;
    int result = reader_line(reader, node, "a host name", RULESET_NAME_MAX - 1, &text);
    if (result)
        return result;
    if (text[strspn(text, LETTERS "0123456789_.-")] || !strpbrk(text, LETTERS) ||
        strchr("_.-", text[0]))
        return reader_refuse(reader, node,
                             "'%s' is not a valid host name: write one such as db.example", text);
    snprintf(name, RULESET_NAME_MAX, "%s", text);
    return 0;
}

[[nodiscard]]
static int read_address(const struct reader *reader, const struct document_node *node, size_t index)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_settings *settings = &cluster->launches[index].settings;
    if (!node->text || strchr(node->text, ':') ||
        address_parse_host(node->text, &(struct address){0}, NULL) < 0)
        return reader_refuse(reader, node, "address must be an IPv4 address, such as 10.77.0.20");
    for (size_t i = 0; i < index; i++)
        if (strcmp(cluster->launches[i].settings.address, node->text) == 0)
            return reader_refuse(reader, node, "%s already has this address", cluster->nodes[i]);
    snprintf(settings->address, sizeof(settings->address), "%s", node->text);
    return 0;
}

[[nodiscard]]
static int read_names(const struct reader *reader, const struct document_node *map, size_t index)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_settings *settings = &cluster->launches[index].settings;
    const char *name = cluster->nodes[index];
    const struct document_node *node = experiment_find_override(map, name, "aliases");
    int result = node ? reader_check_list(reader, node, "aliases", 0, ALIASES_MAX) : 0;
    for (size_t i = 0; !result && node && i < node->count; i++) {
        char alias[RULESET_NAME_MAX] = "";
        result = read_host_name(reader, node->items[i], alias);
        ARRAY_APPEND(settings->aliases.items, settings->aliases.count, memory_copy_text(alias));
    }
    if (!result && (node = experiment_find_override(map, name, "hostname")))
        result = read_host_name(reader, node, settings->hostname);
    if (!result && (node = experiment_find_override(map, name, "address")))
        result = read_address(reader, node, index);
    return result;
}

[[nodiscard]]
static int read_settings_of(const struct reader *reader, const struct document_node *map,
                            size_t index)
{
    const struct experiment_cluster *cluster = &reader->experiment->cluster;
    struct experiment_settings *settings = &cluster->launches[index].settings;
    const char *name = experiment_override_name(reader, index);
    const struct document_node *node;
    int result = read_names(reader, map, index);
    if (!result && (node = experiment_find_override(map, name, "environment")))
        result =
            read_environment(reader, node, &settings->environment, &settings->environment_count);
    if (!result && (node = experiment_find_override(map, name, "restart"))) {
        settings->has_restart = true;
        result = experiment_read_restart(reader, node, &settings->restart);
    }
    if (!result && (node = experiment_find_override(map, name, "optional")))
        result =
            reader_duration(reader, node, "optional", NS_PER_MS, HOUR_NS, &settings->optional_ns);
    settings->health.interval_ns = HEALTH_INTERVAL_NS;
    settings->health.timeout_ns = HEALTH_TIMEOUT_NS;
    node = experiment_find_override(map, name, "health");
    if (!node && index < cluster->node_count)
        node = document_get(map, "health");
    return result || !node ? result : read_health(reader, node, &settings->health);
}

int experiment_read_settings(const struct reader *reader, const struct document_node *map)
{
    struct experiment_cluster *cluster = &reader->experiment->cluster;
    const struct document_node *node = document_get(map, "environment");
    int result =
        node ? read_environment(reader, node, &cluster->environment, &cluster->environment_count)
             : 0;
    for (size_t i = 0; !result && cluster->launches && i < experiment_launch_count(cluster); i++)
        result = read_settings_of(reader, map, i);
    cluster->is_stack = experiment_is_stack(map);
    return result;
}

void experiment_free_settings(struct experiment_settings *settings)
{
    for (size_t i = 0; i < settings->environment_count; i++) {
        free(settings->environment[i].key);
        free(settings->environment[i].value);
    }
    free(settings->environment);
    experiment_free_words(&settings->health.command);
    experiment_free_words(&settings->aliases);
}

/* ---- queries --------------------------------------------------------------------------------- */

static bool describes_service(const struct document_node *map)
{
    return document_get(map, "health") || document_get(map, "image");
}

bool experiment_is_stack(const struct document_node *cluster)
{
    const struct document_node *overrides = document_get(cluster, "overrides");
    for (size_t i = 1; overrides && i < overrides->count; i += 2)
        if (describes_service(overrides->items[i]) || document_get(overrides->items[i], "ports"))
            return true;
    return describes_service(cluster) || document_get(cluster, "compose");
}

static const struct experiment_settings *settings_of(const struct experiment_cluster *cluster,
                                                     size_t node)
{
    static const struct experiment_settings none;
    return cluster->launches ? &cluster->launches[node].settings : &none;
}

bool experiment_node_has_port(const struct experiment_cluster *cluster, size_t node, size_t port)
{
    const struct experiment_settings *settings = settings_of(cluster, node);
    return (settings->has_ports ? settings->ports : ~cluster->override_ports) >> port & 1;
}

bool experiment_node_has_ports(const struct experiment_cluster *cluster, size_t node)
{
    for (size_t i = 0; i < cluster->port_count; i++)
        if (experiment_node_has_port(cluster, node, i))
            return true;
    return false;
}

const struct restart_policy *experiment_restart_of(const struct experiment_cluster *cluster,
                                                   size_t node)
{
    const struct experiment_settings *settings = settings_of(cluster, node);
    return settings->has_restart ? &settings->restart : &cluster->restart;
}

uint64_t experiment_longest_restart_ns(const struct experiment_cluster *cluster)
{
    uint64_t longest_ns = 0;
    for (size_t i = 0; i < cluster->node_count; i++) {
        const struct restart_policy *policy = experiment_restart_of(cluster, i);
        if (policy->delay_ns + policy->within_ns > longest_ns)
            longest_ns = policy->delay_ns + policy->within_ns;
    }
    return longest_ns;
}

bool experiment_node_is_called(const struct experiment_cluster *cluster, size_t node,
                               const char *name)
{
    const struct experiment_settings *settings = settings_of(cluster, node);
    for (size_t i = 0; i < settings->aliases.count; i++)
        if (strcasecmp(settings->aliases.items[i], name) == 0)
            return true;
    return strcasecmp(cluster->nodes[node], name) == 0 ||
           (*name && strcasecmp(settings->hostname, name) == 0);
}
