#include "chaos/cluster/published.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/cluster/internal.h"
#include "chaos/driver/driver.h"
#include "chaos/driver/resp/connection.h"
#include "chaos/experiment/experiment.h"
#include "chaos/experiment/format.h"
#include "chaos/experiment/probes.h"
#include "proxy/base/json_text.h"

#define GREETING_NS (100 * NS_PER_MS)
#define RETRY_NS (250 * NS_PER_MS)
/* An application may compile its first page, and a proxy may be waiting for its backend. */
#define WARM_UP_NS (15 * NS_PER_S)
#define LEAST_TIMEOUT_NS (2 * NS_PER_S)
enum { PAUSE_MS = 10, SLOWDOWN_MAX = 4, REDIRECTS_MAX = 3 };
enum { CLIENT_ERROR = 400, TOO_MANY_REQUESTS = 429, SERVER_ERROR = 500 };
enum { BAD_GATEWAY = 502, GATEWAY_TIMEOUT = 504 };

/* The probe itself may exceed a rate limit. */
bool published_is_as_good(int now, int before)
{
    return now < CLIENT_ERROR || now == TOO_MANY_REQUESTS || before >= SERVER_ERROR ||
           (now < SERVER_ERROR && before >= CLIENT_ERROR);
}

static struct address locate(const struct real_cluster *cluster, size_t node, uint16_t port)
{
    struct address target = *cluster_private_address(cluster, node);
    address_set_port(&target, port);
    return target;
}

/* ---- before the faults ----------------------------------------------------------------------- */

struct candidate {
    size_t node, port; /* `port` is an index into the cluster's ports. */
    struct http_request request;
    char path[HTTP_PATH_MAX];
    unsigned redirects;
    uint64_t due_ns, warm_ns;
    int status; /* that of the latest response, or 0 */
    uint64_t latency_ns;
    bool is_decided;
};

/* A stray request could fill a log with errors, enter a stream of data, or end a debugger. */
static bool has_other_protocol(uint16_t port)
{
    static const uint16_t ports[] = {
        21,   22,   25,   53,   110,  143,  389,  443,  465,  514,   587,   636,   993,  995,
        1433, 1521, 1883, 2181, 2345, 3306, 4222, 4317, 4369, 5005,  5044,  5432,  5671, 5672,
        6379, 7233, 8443, 8883, 9042, 9092, 9229, 9300, 9443, 11211, 24224, 26379, 27017};
    for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++)
        if (ports[i] == port)
            return true;
    return false;
}

int published_ask(struct real_cluster *cluster, size_t node, uint16_t port)
{
    struct address target = locate(cluster, node, port);
    struct http_request request;
    if (has_other_protocol(port) || cluster_go_to_node(cluster, node, NULL) < 0)
        return 0;
    int code = http_request_begin(&request, &target, "/", GREETING_NS,
                                  monotonic_now_ns() + LEAST_TIMEOUT_NS);
    if (code == -EINPROGRESS)
        code = http_request_finish(&request, cluster->abort_fd);
    return code == 0 ? request.status : 0;
}

bool published_has_http_port(struct real_cluster *cluster)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    for (size_t node = 0; node < cluster->node_count; node++) {
        const struct service_state *service = &cluster->nodes[node].service;
        for (size_t i = 0; i < section->port_count && !service->is_store; i++)
            if (service->published >> i & 1 && published_ask(cluster, node, section->ports[i].port))
                return true;
    }
    return false;
}

/* A check belongs to the services in which it runs, and to those that its command names. */
static node_set find_subjects(const struct real_cluster *cluster,
                              const struct experiment_step *step)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    node_set nodes = step_uses(step, EXPERIMENT_NODE_ALL) ? node_set_all(cluster->node_count) : 0;
    for (size_t i = 0; step->groups && i < step->groups->count; i++)
        nodes |= nemesis_find_mentioned(section, cluster->places, step->groups->members[i].name);
    for (size_t i = 0; i < step->command.count; i++) {
        nodes |= nemesis_find_mentioned(section, cluster->places, step->command.items[i]);
        for (size_t node = 0; node < cluster->node_count; node++) {
            char variable[2 * RULESET_NAME_MAX];
            snprintf(variable, sizeof(variable), "{address.%s}", cluster_node_name(cluster, node));
            nodes |= step_mentions(step->command.items[i], variable) ? node_set_of(node) : 0;
        }
    }
    return nodes;
}

static node_set find_omitted(const struct real_cluster *cluster)
{
    const struct experiment *experiment = cluster->experiment;
    node_set nodes = 0;
    for (size_t i = 0; i < experiment->probe_count; i++)
        if (!experiment->probes[i].is_health && !experiment->probes[i].is_ports)
            nodes |= ~experiment->probes[i].workload.skipped_nodes;
    for (size_t i = 0; i < experiment->step_count; i++)
        if (experiment->steps[i].is_final)
            nodes |= find_subjects(cluster, &experiment->steps[i]);
    return nodes;
}

/* The kernel accepts a connection for a server that hangs, but only the server can close it. */
static bool closes_empty_connection(struct real_cluster *cluster, size_t node, size_t port)
{
    struct address target = locate(cluster, node, cluster->experiment->cluster.ports[port].port);
    struct resp_connection connection;
    resp_init(&connection);
    if (cluster_go_to_node(cluster, node, NULL) < 0 ||
        resp_connect(&connection, &target, NULL, monotonic_now_ns() + LEAST_TIMEOUT_NS,
                     cluster->abort_fd, NULL) < 0)
        return false;
    struct pollfd fds[] = {{.fd = connection.fd, .events = POLLIN},
                           {.fd = cluster->abort_fd, .events = POLLIN}};
    shutdown(connection.fd, SHUT_WR);
    poll(fds, 2, (int)(LEAST_TIMEOUT_NS / NS_PER_MS));
    resp_close(&connection);
    return fds[0].revents;
}

/* A check may never contact its service. Without a health check, that service already gets empty
 * connections when it starts, so one more shows it nothing new. */
static void omit_port(struct real_cluster *cluster, size_t node, size_t port)
{
    struct published_ports *ports = &cluster->nodes[node].published;
    ports->is_omitted = true;
    if (!cluster->nodes[node].health.arguments && closes_empty_connection(cluster, node, port))
        ports->closing |= UINT64_C(1) << port;
}

int published_check_omitted(struct real_cluster *cluster, size_t node, struct error *error)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    uint64_t ports = cluster_find_listening(cluster, node, cluster->nodes[node].published.closing);
    for (size_t i = 0; i < section->port_count; i++)
        if (ports >> i & 1 && !closes_empty_connection(cluster, node, i))
            return error_set(error, -ETIMEDOUT,
                             "port %u is open, but the server does not react to a connection",
                             section->ports[i].port);
    return 0;
}

static size_t list_candidates(struct real_cluster *cluster, struct candidate *candidates)
{
    const struct experiment_cluster *section = &cluster->experiment->cluster;
    node_set omitted = find_omitted(cluster);
    size_t count = 0;
    for (size_t node = 0; node < cluster->node_count; node++) {
        const struct service_state *service = &cluster->nodes[node].service;
        if (service->is_store || (section->has_system && cluster_is_queried(cluster, node)))
            continue;
        for (size_t i = 0, own = 0; i < section->port_count && own < PUBLISHED_PORTS_MAX; i++) {
            if (!(service->published >> i & 1) || has_other_protocol(section->ports[i].port))
                continue;
            if (node_set_has(omitted, node)) {
                omit_port(cluster, node, i);
                continue;
            }
            candidates[count++] =
                (struct candidate){.node = node, .port = i, .request.fd = -1, .path = "/"};
            own++;
        }
    }
    return count;
}

[[nodiscard]]
static int begin_request(struct real_cluster *cluster, struct candidate *candidate)
{
    uint16_t number = cluster->experiment->cluster.ports[candidate->port].port;
    struct address target = locate(cluster, candidate->node, number);
    bool is_settled = services_have_ports_settled(cluster, candidate->node);
    if (!(cluster->nodes[candidate->node].service.open_ports >> candidate->port & 1) ||
        cluster_go_to_node(cluster, candidate->node, NULL) < 0) {
        candidate->is_decided = is_settled;
        return -ECONNREFUSED;
    }
    candidate->warm_ns = candidate->warm_ns ?: monotonic_now_ns() + WARM_UP_NS;
    return http_request_begin(&candidate->request, &target, candidate->path,
                              candidate->status ? 0 : GREETING_NS, monotonic_now_ns() + WARM_UP_NS);
}

/* Returns the port of the host at which the Compose file publishes this one, or 0. */
static uint16_t find_host_port(const struct real_cluster *cluster,
                               const struct candidate *candidate)
{
    json_t *stack = json_loads(cluster->experiment->stack.text ?: "", 0, NULL), *entry;
    struct address host;
    uint16_t port = 0;
    size_t i;
    json_array_foreach(json_object_get(stack, "published"), i, entry)
    {
        if (!strcmp(json_text_at(entry, "node"), cluster_node_name(cluster, candidate->node)) &&
            json_integer_value(json_object_get(entry, "port")) ==
                cluster->experiment->cluster.ports[candidate->port].port &&
            address_parse(json_text_at(entry, "listen"), &host, NULL) == 0)
            port = address_port(&host);
    }
    json_decref(stack);
    return port;
}

/* Two equal responses show the usual status, and the second shows the usual latency. A port that
 * has taken a request without ever answering with HTTP gets no other. */
static void examine(struct real_cluster *cluster, struct candidate *candidate)
{
    if (candidate->request.fd < 0 && monotonic_now_ns() < candidate->due_ns)
        return;
    int code = candidate->request.fd < 0 ? begin_request(cluster, candidate)
                                         : http_request_advance(&candidate->request);
    if (code == -EINPROGRESS)
        return;
    int status = code == 0 ? candidate->request.status : 0;
    bool serves = status && status < SERVER_ERROR;
    /* An application can redirect without its stores, so the page behind that says more. */
    if (status && candidate->redirects < REDIRECTS_MAX &&
        http_request_find_redirect(&candidate->request, cluster_node_name(cluster, candidate->node),
                                   find_host_port(cluster, candidate), candidate->path)) {
        candidate->redirects++;
        candidate->status = status;
        return;
    }
    /* The backend of a proxy may need as long as any node. */
    bool awaits_backend = status >= BAD_GATEWAY && status <= GATEWAY_TIMEOUT;
    uint64_t patience_ns = awaits_backend ? cluster->experiment->cluster.ready_within_ns / 2 : 0;
    candidate->is_decided |=
        (serves && status == candidate->status) ||
        (!status && !candidate->status && code != -ECONNREFUSED) ||
        (candidate->warm_ns && monotonic_now_ns() >= candidate->warm_ns + patience_ns);
    candidate->due_ns = serves && !candidate->status ? 0 : monotonic_now_ns() + RETRY_NS;
    candidate->status = status ?: candidate->status;
    candidate->latency_ns = status ? candidate->request.latency_ns : candidate->latency_ns;
}

[[nodiscard]]
static int examine_all(struct real_cluster *cluster, struct candidate *candidates, size_t count,
                       struct error *error)
{
    for (;;) {
        bool is_decided = true;
        for (size_t i = 0; i < count; i++) {
            if (!candidates[i].is_decided)
                examine(cluster, &candidates[i]);
            is_decided &= candidates[i].is_decided;
        }
        int code = is_decided ? 0 : services_pause(cluster, PAUSE_MS, error);
        if (is_decided || code < 0)
            return code == -ETIMEDOUT ? 0 : code;
    }
}

int published_discover(struct real_cluster *cluster, node_set *nodes, uint64_t *timeout_ns,
                       struct error *error)
{
    struct candidate *candidates =
        memory_allocate_zeroed(cluster->node_count * PUBLISHED_PORTS_MAX, sizeof(*candidates));
    size_t count = list_candidates(cluster, candidates);
    int code = examine_all(cluster, candidates, count, error);
    *nodes = 0;
    *timeout_ns = LEAST_TIMEOUT_NS;
    for (struct candidate *candidate = candidates; candidate < candidates + count; candidate++) {
        struct published_ports *ports = &cluster->nodes[candidate->node].published;
        http_request_abandon(&candidate->request);
        if (!candidate->status)
            continue;
        struct published_port *port = &ports->items[ports->count++];
        port->number = cluster->experiment->cluster.ports[candidate->port].port;
        port->status = candidate->status;
        memcpy(port->path, candidate->path, sizeof(port->path));
        *nodes |= node_set_of(candidate->node);
        *timeout_ns += SLOWDOWN_MAX * candidate->latency_ns;
    }
    free(candidates);
    return code;
}

bool published_has_served(const struct real_cluster *cluster, size_t node)
{
    const struct published_ports *ports = &cluster->nodes[node].published;
    for (size_t i = 0; i < ports->count; i++)
        if (ports->items[i].status < SERVER_ERROR)
            return true;
    return false;
}

void published_warn_of_errors(const struct real_cluster *cluster, struct text *warnings)
{
    for (size_t node = 0; node < cluster->node_count; node++) {
        const struct published_ports *ports = &cluster->nodes[node].published;
        int best = SERVER_ERROR;
        for (size_t i = 0; i < ports->count; i++)
            best = ports->items[i].status < best ? ports->items[i].status : best;
        if (best >= CLIENT_ERROR && best < SERVER_ERROR)
            text_append(warnings,
                        "%s answered GET / with HTTP %d before the faults, which it can probably "
                        "do without its stores: add a probe for a page that needs them, "
                        "or give sever try a --check\n",
                        cluster_node_name(cluster, node), best);
        for (size_t i = 0; i < ports->count; i++)
            if (ports->items[i].status >= SERVER_ERROR)
                text_append(warnings,
                            "%s answered GET / on port %u with HTTP %d before the faults, so any "
                            "status is accepted there\n",
                            cluster_node_name(cluster, node), ports->items[i].number,
                            ports->items[i].status);
    }
}

/* ---- as a probe ------------------------------------------------------------------------------ */

struct prober {
    struct driver_endpoint endpoint;
    uint64_t rest_ns;
};

static void *open_probe(const struct driver_endpoint *endpoint)
{
    (void)cluster_go_to_node(endpoint->context, endpoint->node, NULL);
    return memory_copy(&(struct prober){.endpoint = *endpoint}, 1, sizeof(struct prober));
}

[[nodiscard]]
static int send_probe(void *client, struct history_operation *operation, uint64_t deadline_ns)
{
    struct prober *prober = client;
    const struct real_cluster *cluster = prober->endpoint.context;
    const struct published_ports *ports = &cluster->nodes[prober->endpoint.node].published;
    char reason[HISTORY_REASON_MAX];
    uint64_t busy_ns = 0;
    prober->rest_ns = 0;
    for (const struct published_port *port = ports->items; port < ports->items + ports->count;
         port++) {
        struct address target = locate(cluster, prober->endpoint.node, port->number);
        struct http_request request;
        int code = http_request_begin(&request, &target, port->path, 0, deadline_ns);
        if (code == -EINPROGRESS)
            code = http_request_finish(&request, prober->endpoint.abort_fd);
        busy_ns += request.latency_ns;
        if (code == 0 && published_is_as_good(request.status, port->status))
            continue;
        if (code == 0)
            snprintf(reason, sizeof(reason), "port %u answered with HTTP %d instead of %d",
                     port->number, request.status, port->status);
        else
            snprintf(reason, sizeof(reason), "port %u did not answer: %s", port->number,
                     strerror(-code));
        outcome_refuse(operation, reason);
        return code == -ETIMEDOUT || code == -ECANCELED ? code : 0;
    }
    /* An expensive page must not keep the application busy, but a fault may have delayed it. */
    prober->rest_ns = 2 * busy_ns < NS_PER_S ? 2 * busy_ns : NS_PER_S;
    operation->outcome = HISTORY_OK;
    return 0;
}

static uint64_t find_rest_ns(void *client)
{
    return ((const struct prober *)client)->rest_ns;
}

const struct driver published_driver = {
    .open = open_probe, .close = free, .operate = send_probe, .rest_ns = find_rest_ns};
