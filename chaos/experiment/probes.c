/* Reads the `probes` section, which maps names to HTTP requests or shell commands. */
#include "chaos/experiment/probes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/reader.h"
#include "proxy/base/monotonic.h"

#define DEFAULT_INTERVAL_NS (100 * NS_PER_MS)
#define PORTS_INTERVAL_NS (250 * NS_PER_MS)
#define HOUR_NS (3600 * NS_PER_S)
enum { PROBE_NAME_MAX = 40, PROBES_IN_FLIGHT_MAX = 64 };

static int read_nodes(const struct reader *reader, const struct document_node *value,
                      struct experiment_probe *probe)
{
    const struct experiment_workload *clients = &reader->experiment->workload;
    bool list = value->kind == DOCUMENT_LIST;
    int result = list ? reader_check_list(reader, value, "nodes", 1, EXPERIMENT_NODES_MAX) : 0;
    node_set nodes = 0;
    for (size_t i = 0; !result && i < (list ? value->count : 1); i++)
        result = reader_add_node(reader, list ? value->items[i] : value, "nodes", &nodes);
    probe->workload.skipped_nodes = ~nodes;
    probe->names_nodes = true;
    if (!result && (nodes & clients->clientless) && clients->side == EXPERIMENT_WITH_NODE &&
        !probe->client.on_node && !reader_adopts(reader))
        return reader_refuse(reader, value,
                             "a node's probes are sent from the place of its clients, but one of "
                             "these nodes has none: add 'on_node: true'");
    return result;
}

static int read_request(const struct reader *reader, const struct document_node *map,
                        struct experiment_client *client)
{
    static const char *const keys[] = {"shell",   "failed", "nodes",  "every", "timeout",
                                       "on_node", "get",    "put",    "post",  "delete",
                                       "patch",   "body",   "headers"};
    enum { KEYS = sizeof(keys) / sizeof(keys[0]), SHELL_KEYS = 6 };
    const struct document_node *shell = document_get(map, "shell");
    const struct document_node *failed = document_get(map, "failed");
    const char *pattern;
    int result = reader_check_map(reader, map, shell ? "a probe with a shell command" : "a probe",
                                  keys, shell ? SHELL_KEYS : KEYS, 0);
    if (!result && shell)
        result = shell->kind == DOCUMENT_SCALAR
                     ? 0
                     : reader_refuse(reader, shell, "shell must be a command in one string");
    if (!result)
        result = experiment_read_on_node(reader, map, client);
    client->shared = true;
    client->answers[EXPERIMENT_REQUEST_READY] = true;
    if (!result)
        result = experiment_read_request(reader, shell ? shell : map,
                                         &client->requests[EXPERIMENT_REQUEST_READY]);
    if (result || !failed)
        return result;
    result = reader_line(reader, failed, "failed", READER_ARGUMENT_MAX, &pattern);
    if (result)
        return result;
    client->patterns[EXPERIMENT_PATTERN_FAILED] = memory_copy_text(pattern);
    return experiment_check_regex(reader, failed, pattern);
}

static void init_workload(const struct experiment *experiment, const char *name,
                          struct experiment_workload *workload)
{
    *workload = (struct experiment_workload){.kind = EXPERIMENT_PROBES,
                                             .clients = (unsigned)experiment->cluster.node_count,
                                             .keys = 1,
                                             .weights = {1},
                                             .skipped_nodes = experiment->cluster.clientless,
                                             .side = experiment->workload.side,
                                             .interval_ns = DEFAULT_INTERVAL_NS,
                                             .timeout_ns = NS_PER_S};
    snprintf(workload->probe, sizeof(workload->probe), "%s", name);
}

static int read_probe(const struct reader *reader, const struct document_node *name,
                      const struct document_node *map, struct experiment_probe *probe)
{
    struct experiment_workload *workload = &probe->workload;
    const struct document_node *node;
    size_t length = strspn(name->text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                                       "0123456789_-");
    if (length == 0 || length > PROBE_NAME_MAX || name->text[length])
        return reader_refuse(reader, name,
                             "'%.60s' is not a valid name for a probe: use up to %d letters, "
                             "digits, '_' and '-'",
                             name->text, PROBE_NAME_MAX);
    init_workload(reader->experiment, name->text, workload);
    int result = read_request(reader, map, &probe->client);
    if (!result && (node = document_get(map, "every")))
        result = reader_duration(reader, node, "every", NS_PER_MS, HOUR_NS, &workload->interval_ns);
    if (!result && (node = document_get(map, "timeout")))
        result =
            reader_duration(reader, node, "timeout", NS_PER_MS, HOUR_NS, &workload->timeout_ns);
    if (!result && (node = document_get(map, "nodes")))
        result = read_nodes(reader, node, probe);
    if (probe->client.on_node)
        workload->side = EXPERIMENT_WITH_NODE;
    if (result)
        return result;
    uint64_t needed = workload->timeout_ns / workload->interval_ns + 2;
    workload->probes_in_flight =
        needed < PROBES_IN_FLIGHT_MAX ? (unsigned)needed : PROBES_IN_FLIGHT_MAX;
    return 0;
}

int experiment_read_probes(const struct reader *reader, const struct document_node *node)
{
    struct experiment *experiment = reader->experiment;
    if (node->kind != DOCUMENT_MAP || node->count == 0 || node->count / 2 > EXPERIMENT_PROBES_MAX)
        return reader_refuse(reader, node,
                             "probes must map 1 to %d names to requests, as in probes: {health: "
                             "{get: \"http://{address}:8080/health\"}}",
                             EXPERIMENT_PROBES_MAX);
    size_t needed =
        node_set_count(workload_nodes(&experiment->workload, experiment->cluster.node_count));
    if (experiment->workload.clients < needed)
        return reader_refuse(reader, node,
                             "a node's probes are sent from the place of its clients: set the "
                             "workload's 'clients' to at least %zu",
                             needed);
    /* experiment_add_ports_probe needs room, because the probes must not move during a run. */
    experiment->probes = memory_allocate_zeroed(node->count / 2 + 1, sizeof(*experiment->probes));
    int result = 0;
    for (size_t i = 0; i < node->count && !result; i += 2)
        result = read_probe(reader, node->items[i], node->items[i + 1],
                            &experiment->probes[experiment->probe_count++]);
    return result;
}

void experiment_set_health_probe(struct experiment *experiment)
{
    const struct experiment_cluster *cluster = &experiment->cluster;
    struct experiment_probe probe = {.client.on_node = true, .is_health = true};
    struct experiment_workload *workload = &probe.workload;
    experiment->probes_health = true;
    init_workload(experiment, "health", workload);
    workload->side = EXPERIMENT_WITH_NODE;
    workload->interval_ns = workload->timeout_ns = 0;
    for (size_t i = 0; cluster->launches && i < cluster->node_count; i++) {
        const struct experiment_health *health = &cluster->launches[i].settings.health;
        node_set_put(&workload->skipped_nodes, i, !health->is_given);
        if (health->is_given && health->interval_ns > workload->interval_ns)
            workload->interval_ns = health->interval_ns;
        if (health->is_given && health->timeout_ns > workload->timeout_ns)
            workload->timeout_ns = health->timeout_ns;
    }
    if (!workload->interval_ns)
        return;
    workload->probes_in_flight = 1; /* A check may be as heavy as the start of a JVM. */
    free(experiment->probes);
    experiment->probes = memory_allocate_zeroed(2, sizeof(probe));
    experiment->probes[0] = probe;
    experiment->probe_count = 1;
    experiment->workload.is_absent = false;
}

int experiment_read_ports_probe(const struct reader *reader, const struct document_node *root)
{
    static const char key[] = "always_probe_ports";
    const struct document_node *node = document_get(root, key);
    bool *always = &reader->experiment->stack.always_probes_ports;
    *always = document_get(root, "format") != NULL;
    return node ? reader_flag(reader, node, key, always) : 0;
}

bool experiment_replaces_ports_probe(const struct experiment *experiment)
{
    bool has_own = experiment->step_count && experiment->steps[experiment->step_count - 1].is_final;
    for (size_t i = 0; i < experiment->probe_count; i++)
        has_own |= !experiment->probes[i].is_health && !experiment->probes[i].is_ports;
    return has_own && experiment->stack.text && !experiment->stack.always_probes_ports;
}

bool experiment_wants_ports_probe(const struct experiment *experiment)
{
    return experiment->stack.text && format_has(experiment, FORMAT_PROBES_PORTS) &&
           experiment->probe_count < EXPERIMENT_PROBES_MAX &&
           (experiment->stack.has_default_recovery ||
            expectation_any_demands(experiment, DEMAND_EVENTUAL_SERVICE));
}

/* No probe of the user's can have this name. The workload stays absent if it was, so that the
 * coverage conditions of other expectations do not change. */
void experiment_add_ports_probe(struct experiment *experiment, node_set nodes, uint64_t timeout_ns)
{
    if (!experiment->probes)
        experiment->probes = memory_allocate_zeroed(1, sizeof(*experiment->probes));
    struct experiment_probe *probe = &experiment->probes[experiment->probe_count++];
    *probe = (struct experiment_probe){.client.on_node = true, .is_ports = true};
    init_workload(experiment, "GET /", &probe->workload);
    probe->workload.side = EXPERIMENT_WITH_NODE;
    probe->workload.skipped_nodes = ~nodes;
    probe->workload.interval_ns = PORTS_INTERVAL_NS;
    probe->workload.timeout_ns = timeout_ns;
    probe->workload.probes_in_flight = 1;
}
