#include "chaos/with/network.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proxy/base/inherit.h"
#include "proxy/base/json_text.h"
#include "proxy/wire/token.h"

/* RFC 2544 reserves this range for tests, so the lab hides no address that the command needs. */
#define SUBNET "198.19.77.0/24"

static json_t *describe_upstream(const struct with_service *service)
{
    return json_pack("{s:s, s:o}", "protocol", service->is_udp ? "udp" : "tcp", "upstream",
                     json_sprintf("%s:%u", service->host, service->upstream_port));
}

/* In a lab, `port` is where the command connects, and 0 stands for the upstream's port. */
[[nodiscard]]
static int add_route(struct with_daemon *daemon, const struct with_service *service, bool has_lab,
                     uint16_t port, json_t **response, struct error *error)
{
    char unique[WIRE_TOKEN_MAX];
    if (wire_token_make(unique, error) < 0)
        return -EIO;
    json_t *route = describe_upstream(service);
    json_object_update_new(route,
                           json_pack("{s:s, s:o, s:s, s:s, s:o*}", "name", service->name, "listen",
                                     json_sprintf("127.0.0.1:%u", has_lab ? port : 0u), "from",
                                     WITH_APP, "to", service->name, "handover",
                                     has_lab ? json_sprintf("sever-%.32s", unique) : NULL));
    json_object_set_new(route, "follow_upstream", json_boolean(!has_lab));
    return with_daemon_send(daemon, "POST", "/v1/routes", route, response, error);
}

static uint16_t port_at(const json_t *route, const char *key)
{
    struct address address = {0};
    (void)address_parse(json_text_at(route, key), &address, NULL);
    return address_port(&address);
}

/* ---- the start ------------------------------------------------------------------------------- */

static json_t *list_nodes(const struct with_plan *plan)
{
    json_t *nodes = json_pack("[{s:s}]", "name", WITH_APP);
    for (size_t i = 0; i < plan->service_count; i++)
        json_array_append_new(nodes, json_pack("{s:s}", "name", plan->services[i].name));
    if (plan->has_dns)
        json_array_append_new(nodes, json_pack("{s:s}", "name", WITH_DNS));
    return nodes;
}

[[nodiscard]]
static int build_lab(const struct with_plan *plan, struct with_daemon *daemon,
                     struct with_path *path, struct error *error)
{
    json_t *lab = json_pack("{s:o, s:s}", "nodes", list_nodes(plan), "subnet", SUBNET);
    if (!inherit_has_ipv6())
        json_object_set_new(lab, "subnet6", json_string(""));
    int code = with_daemon_send(daemon, "PUT", "/v1/lab", lab, NULL, error);
    if (code < 0)
        return code;
    code = with_gateway_create(plan, daemon, &path->gateway, error);
    if (code == 0) {
        path->node = with_gateway_node(path->gateway);
        return 0;
    }
    with_gateway_destroy(path->gateway);
    path->gateway = NULL;
    (void)with_daemon_send(daemon, "DELETE", "/v1/lab", NULL, NULL, &(struct error){0});
    return code;
}

int with_network_build(const struct with_plan *plan, struct with_daemon *daemon,
                       struct with_path *path, struct error *error)
{
    json_t *ruleset = json_pack("{s:o}", "nodes", list_nodes(plan));
    int code = with_daemon_send(daemon, "PUT", "/v1/ruleset", ruleset, NULL, error);
    if (code == 0 && plan->network != WITH_ROUTES &&
        build_lab(plan, daemon, path, &path->why_no_lab) < 0 && plan->network == WITH_LAB) {
        *error = path->why_no_lab;
        return -EPERM;
    }
    if (code == 0 && plan->covers_all && !path->node)
        return error_set_at(error, -EOPNOTSUPP, "--all", "this option needs a lab%s%.400s",
                            path->why_no_lab.code ? ": " : "", path->why_no_lab.message);
    for (size_t i = 0; code == 0 && i < plan->service_count; i++) {
        json_t *route = NULL;
        code = add_route(daemon, &plan->services[i], path->node != 0, plan->services[i].port,
                         &route, error);
        path->ports[i] = port_at(route, "listening");
        json_decref(route);
    }
    return code;
}

/* ---- later services -------------------------------------------------------------------------- */

[[nodiscard]]
static int create_service(struct with_daemon *daemon, const struct with_service *service,
                          json_t **route, struct error *error)
{
    json_t *lab = NULL;
    int code = with_daemon_send(daemon, "GET", "/v1/lab", NULL, &lab, error);
    bool has_lab = json_is_true(json_object_get(lab, "up"));
    json_decref(lab);
    if (code == 0)
        code = with_daemon_send(daemon, "POST", has_lab ? "/v1/lab/nodes" : "/v1/nodes",
                                json_pack("{s:s}", "name", service->name), NULL, error);
    if (code < 0 && code != -EEXIST)
        return code;
    return add_route(daemon, service, has_lab,
                     service->port == service->upstream_port ? 0 : service->port, route, error);
}

/* Finds the service's route, if it has one. In a lab, it also checks that the port can be used. */
[[nodiscard]]
static int find_route(json_t *routes, const struct with_service *service, json_t **found,
                      struct error *error)
{
    for (size_t i = 0; i < json_array_size(routes); i++) {
        json_t *route = json_array_get(routes, i);
        const char *name = json_text_at(route, "name");
        bool is_own = strcmp(name, service->name) == 0;
        uint16_t port = port_at(route, "listen");
        if (is_own)
            *found = route;
        if (!json_object_get(route, "handover"))
            continue;
        if (!port)
            port = is_own ? service->upstream_port : port_at(route, "upstream");
        if (is_own && port != service->port)
            return error_set(
                error, -EINVAL,
                "the command would reach '%s' at port %u: use that port, or another name", name,
                port);
        if (!is_own && port == service->port &&
            service->is_udp == (strcmp(json_text_at(route, "protocol"), "udp") == 0))
            return error_set(error, -EEXIST, "port %u already belongs to the service '%s'", port,
                             name);
    }
    return 0;
}

int with_network_add(const struct with_service *service, uint16_t *port, struct error *error)
{
    struct with_daemon daemon = {0};
    char path[WIRE_PATH_MAX] = "/v1/routes";
    json_t *routes = NULL, *old = NULL, *route = NULL;
    const char *url = getenv("SEVER_URL");
    int code = url ? wire_client_create(url, "sever", &daemon.client, error) : -ENOENT;
    if (code == 0)
        code = with_daemon_send(&daemon, "GET", "/v1/nodes/" WITH_APP, NULL, NULL, error);
    if (code == -ENOENT)
        error_set(error, code, "--add works only inside a command that sever with runs");
    if (code == 0)
        code = with_daemon_send(&daemon, "GET", path, NULL, &routes, error);
    if (code == 0)
        code = find_route(json_object_get(routes, "routes"), service, &old, error);
    wire_path_append(path, sizeof(path), service->name);
    if (code == 0)
        code = old ? with_daemon_send(&daemon, "PATCH", path, describe_upstream(service), &route,
                                      error)
                   : create_service(&daemon, service, &route, error);
    *port = json_object_get(route, "handover") ? service->port : port_at(route, "listening");
    json_decref(routes);
    json_decref(route);
    wire_client_destroy(daemon.client);
    return code;
}
