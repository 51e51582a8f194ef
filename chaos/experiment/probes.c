/* Reads the `probes` section, which maps names to HTTP requests or shell commands. */
#include "chaos/experiment/probes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/experiment/expect/type.h"
#include "chaos/experiment/reader.h"
#include "chaos/experiment/type.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/units.h"

#define DEFAULT_INTERVAL_NS (100 * NS_PER_MS)
#define PORTS_INTERVAL_NS (250 * NS_PER_MS)
#define INVARIANT_TIMEOUT_NS (20 * NS_PER_S)
#define HOUR_NS (3600 * NS_PER_S)
enum { PROBE_NAME_MAX = 40, PROBES_IN_FLIGHT_MAX = 64 };

[[nodiscard]]
static int read_nodes(const struct reader *reader, const struct document_node *value,
                      struct experiment_probe *probe)
{
    bool list = value->kind == DOCUMENT_LIST;
    int result = list ? reader_check_list(reader, value, "nodes", 1, EXPERIMENT_NODES_MAX) : 0;
    node_set nodes = 0;
    for (size_t i = 0; !result && i < (list ? value->count : 1); i++)
        result = reader_add_node(reader, list ? value->items[i] : value, "nodes", &nodes);
    probe->workload.skipped_nodes = ~nodes;
    probe->names_nodes = true;
    return result;
}

/* A probe is sent from the network of its node's clients, which a node without clients lacks. On
 * localhost, the node itself has the same programs and addresses, so the probe can run there. */
[[nodiscard]]
static int choose_origin(const struct reader *reader, const struct document_node *map,
                         struct experiment_probe *probe)
{
    const struct experiment_workload *clients = &reader->experiment->workload;
    bool needs_clients = clients->side == EXPERIMENT_WITH_NODE && !probe->client.on_node;
    bool lacks_clients = clients->clientless & ~probe->workload.skipped_nodes;
    if (!needs_clients || !lacks_clients || reader_adopts(reader))
        return 0;
    if (!reader->experiment->cluster.localhost || document_get(map, "on_node"))
        return reader_refuse(reader, document_get(map, "nodes"),
                             "a node's probes are sent from the place of its clients, but one of "
                             "these nodes has none: add 'on_node: true'");
    probe->client.on_node = true;
    return 0;
}

[[nodiscard]]
static int read_request(const struct reader *reader, const struct document_node *map,
                        struct experiment_client *client)
{
    static const char *const keys[] = {
        "shell", "failed", "nodes", "every", "timeout", "on_node",  "get",     "put",
        "post",  "delete", "patch", "body",  "headers", "recorded", "connect", "after_write"};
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

/* ---- the probes that sever wrap writes ------------------------------------------------------- */

/* Returns what follows the port number or the port's placeholder at the start, or NULL. */
static const char *skip_port(const char *text)
{
    char *end = strchr(text, '}');
    if (end && strncmp(text, "{port", strlen("{port")) == 0)
        return end + 1;
    long port = strtol(text, &end, 10);
    return port > 0 && port <= UINT16_MAX ? end : NULL;
}

static bool is_plain_get(const struct experiment_request *request)
{
    if (strcmp(request->method, "get") != 0 ||
        strncmp(request->url, PROBE_URL_PREFIX, strlen(PROBE_URL_PREFIX)) != 0)
        return false;
    for (size_t i = 0; i < request->header_count; i++) {
        const struct experiment_pair *header = &request->headers[i];
        bool is_known = !strcasecmp(header->key, "Host") || !strcasecmp(header->key, "Accept");
        if (!is_known || strlen(header->value) >= PROBE_TEXT_MAX)
            return false;
    }
    const char *path = skip_port(request->url + strlen(PROBE_URL_PREFIX));
    return path && *path == '/' && strlen(path) < PROBE_TEXT_MAX && !request->body;
}

[[nodiscard]]
static int read_recorded(const struct reader *reader, const struct document_node *node,
                         struct experiment_probe *probe)
{
    int64_t status;
    if (node->kind != DOCUMENT_SCALAR ||
        units_parse_integer(node->text, 200, 499, "recorded", &status, NULL))
        return reader_refuse(reader, node, "'recorded' must be an HTTP status from 200 to 499");
    probe->recorded_status = (int)status;
    if (is_plain_get(&probe->client.requests[EXPERIMENT_REQUEST_READY]) &&
        !probe->client.patterns[EXPERIMENT_PATTERN_FAILED])
        return 0;
    return reader_refuse(reader, node,
                         "remove 'recorded', which allows only a GET of " PROBE_URL_PREFIX
                         "PORT/PATH and the headers Host and Accept, each below %d bytes",
                         PROBE_TEXT_MAX);
}

[[nodiscard]]
static int read_after_write(const struct reader *reader, const struct document_node *node,
                            struct experiment_probe *probe)
{
    if (!probe->recorded_status)
        return reader_refuse(reader, node, "remove 'after_write', which needs 'recorded'");
    return reader_flag(reader, node, "after_write", &probe->follows_write);
}

[[nodiscard]]
static int read_connect(const struct reader *reader, const struct document_node *map,
                        struct experiment_probe *probe)
{
    static const char *const keys[] = {"connect", "nodes", "every", "timeout", "on_node"};
    const struct document_node *port = document_get(map, "connect");
    const char *rest = port->kind == DOCUMENT_SCALAR ? skip_port(port->text) : NULL;
    struct text url = {0};
    if (!rest || *rest)
        return reader_refuse(reader, port, "'connect' must be a port, such as 7000");
    text_append(&url, PROBE_URL_PREFIX "%s/", port->text);
    probe->client.requests[EXPERIMENT_REQUEST_READY].url = url.data;
    probe->only_connects = true;
    int result = reader_check_map(reader, map, "a probe that connects", keys,
                                  sizeof(keys) / sizeof(keys[0]), 0);
    result = result ?: experiment_check_argument(reader, port);
    return result ?: experiment_read_on_node(reader, map, &probe->client);
}

static bool asks_only_for_roles(const struct experiment_client *client)
{
    return client->answers[EXPERIMENT_REQUEST_ROLE] && !client->answers[EXPERIMENT_REQUEST_READY];
}

bool experiment_lacks_requests(const struct experiment *experiment)
{
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (!experiment->probes[i].only_connects &&
            experiment->probes[i].recorded_status / 100 != 4)
            return false;
    bool has_load = experiment_workload_has_clients(&experiment->workload) ||
                    workload_type_of(experiment->workload.kind)->runs_command;
    bool asks_system =
        experiment->cluster.has_system && !asks_only_for_roles(&experiment->cluster.client);
    return !has_load && !asks_system && !expectation_any_examines(experiment, INPUT_CHECKS);
}

const char *experiment_name_other_checks(const struct experiment *experiment, bool checks_traffic)
{
    if (expectation_any_examines(experiment, INPUT_ROLES))
        return checks_traffic ? " (and the nodes' roles and traffic)" : " (and the nodes' roles)";
    return checks_traffic ? " (and traffic between the nodes)" : "";
}

/* ---- the section ----------------------------------------------------------------------------- */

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

[[nodiscard]]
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
    int result = document_get(map, "connect") ? read_connect(reader, map, probe)
                                              : read_request(reader, map, &probe->client);
    if (!result && (node = document_get(map, "recorded")))
        result = read_recorded(reader, node, probe);
    if (!result && (node = document_get(map, "after_write")))
        result = read_after_write(reader, node, probe);
    if (!result && (node = document_get(map, "every")))
        result = reader_duration(reader, node, "every", NS_PER_MS, HOUR_NS, &workload->interval_ns);
    workload->has_stated_timeout = !result && document_get(map, "timeout");
    if (reader->experiment->cluster.rehearses)
        workload->timeout_ns = EXPERIMENT_REHEARSED_TIMEOUT_NS;
    if (!result && (node = document_get(map, "timeout")))
        result =
            reader_duration(reader, node, "timeout", NS_PER_MS, HOUR_NS, &workload->timeout_ns);
    if (!result && (node = document_get(map, "nodes")))
        result = read_nodes(reader, node, probe) ?: choose_origin(reader, map, probe);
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

int experiment_read_invariant(const struct reader *reader, const struct document_node *node)
{
    static const char *const keys[] = {"shell", "nodes", "timeout", "on_node"};
    struct experiment_probe *probe = memory_allocate_zeroed(1, sizeof(*probe));
    struct experiment_client *client = &probe->client;
    reader->experiment->audit.invariant = probe;
    init_workload(reader->experiment, "invariant", &probe->workload);
    probe->workload.timeout_ns = INVARIANT_TIMEOUT_NS;
    if (node->kind == DOCUMENT_SCALAR) {
        client->shared = client->answers[EXPERIMENT_REQUEST_READY] = true;
        return experiment_read_request(reader, node, &client->requests[EXPERIMENT_REQUEST_READY]);
    }
    int result =
        reader_check_map(reader, node, "the invariant", keys, sizeof(keys) / sizeof(keys[0]), 1)
            ?: read_request(reader, node, client);
    const struct document_node *value;
    if (!result && (value = document_get(node, "timeout")))
        result = reader_duration(reader, value, "timeout", NS_PER_MS, HOUR_NS,
                                 &probe->workload.timeout_ns);
    if (!result && (value = document_get(node, "nodes")))
        result = read_nodes(reader, value, probe);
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

bool experiment_wants_ports_probe(const struct experiment *experiment)
{
    return experiment->stack.text && experiment->probe_count < EXPERIMENT_PROBES_MAX &&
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
