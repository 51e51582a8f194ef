/* A socket stays in the network namespace where it was created, but a process can't leave a user's
 * lab. A helper that shares this process's memory and descriptors therefore enters the nodes, opens
 * the relays' sockets, installs the NAT rules and exits. */
#include "chaos/with/network.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/run/command.h"
#include "chaos/with/nat.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel_file.h"
#include "proxy/base/sock_diag.h"
#include "proxy/io/child.h"
#include "proxy/wire/lab.h"
#include "proxy/wire/lab_entry.h"

/* RFC 2544 reserves this range for tests, so the lab hides no address that the command needs. */
#define SUBNET "198.19.77.0/24"
enum { SUBNET_BYTES = 3, DNS_PORT = 53, RESOLV_CONF_MAX = 16384 };

static const char *const loopbacks[WIRE_LAB_ADDRESSES_MAX] = {"127.0.0.1", "::1"};

struct builder {
    const struct with_plan *plan;
    struct with_daemon *daemon;
    struct with_relays *relays;
    struct wire_lab lab;
    struct address routes[WITH_SERVICES_MAX];
    struct address *listeners; /* the host's loopback addresses on which a server listens */
    size_t listener_count;
    struct address *name_servers;
    size_t name_server_count;
    struct with_nat_rule *rules;
    size_t rule_count;
    struct error *error;
};

static struct address make_address(const char *host, uint16_t port)
{
    struct address address = {0};
    if (address_parse_host(host, &address, NULL) == 0)
        address_set_port(&address, port);
    return address;
}

/* ---- the host -------------------------------------------------------------------------------- */

static bool note_listener(void *context, const struct sock_diag_socket *found)
{
    struct builder *builder = context;
    size_t versions = found->local.storage.ss_family == AF_INET ? 1 : 2;
    uint8_t ipv4[4];
    char host[ADDRESS_HOST_MAX];
    uint16_t port = address_port(&found->local);
    for (size_t i = 0; address_is_any(&found->local) && i < versions; i++)
        ARRAY_APPEND(builder->listeners, builder->listener_count, make_address(loopbacks[i], port));
    if (!address_is_loopback(&found->local))
        return true;
    snprintf(host, sizeof(host), "::1");
    if (address_get_ipv4(&found->local, ipv4))
        snprintf(host, sizeof(host), "%u.%u.%u.%u", ipv4[0], ipv4[1], ipv4[2], ipv4[3]);
    ARRAY_APPEND(builder->listeners, builder->listener_count, make_address(host, port));
    return true;
}

/* severd's own port is added separately, because the kernel may not list any sockets. */
static void find_listeners(struct builder *builder)
{
    struct address api = {0};
    address_parse(wire_client_url(builder->daemon->client) + strlen("http://"), &api, NULL);
    ARRAY_APPEND(builder->listeners, builder->listener_count, api);
    if (sock_diag_list(1U << TCP_LISTEN, note_listener, builder) < 0)
        return;
    for (size_t i = 0; i < builder->plan->service_count; i++) {
        const struct with_service *service = &builder->plan->services[i];
        bool listens = strcmp(service->host, "localhost") != 0;
        for (size_t k = 0; k < builder->listener_count; k++)
            listens |= address_port(&builder->listeners[k]) == service->upstream_port;
        if (!listens)
            command_print_line(stderr,
                               "sever: warning: no server seems to listen on localhost:%u. It "
                               "must run outside of the command.",
                               service->upstream_port);
    }
}

/* Like the C library, this uses the local machine if the file names no server. */
static void find_name_servers(struct builder *builder)
{
    char content[RESOLV_CONF_MAX], host[ADDRESS_HOST_MAX];
    for (char *rest = kernel_file_read("/etc/resolv.conf", content, sizeof(content)); rest;)
        if (sscanf(strsep(&rest, "\n"), "nameserver %45s", host) == 1 &&
            make_address(host, 0).storage.ss_family == AF_INET)
            ARRAY_APPEND(builder->name_servers, builder->name_server_count,
                         make_address(host, DNS_PORT));
    if (builder->name_server_count == 0)
        ARRAY_APPEND(builder->name_servers, builder->name_server_count,
                     make_address(loopbacks[0], DNS_PORT));
}

/* ---- NAT rules ------------------------------------------------------------------------------- */

static void add_rule(struct builder *builder, uint8_t protocol, struct address from,
                     struct address to)
{
    unsigned size = from.storage.ss_family == AF_INET ? 4 : 16;
    struct with_nat_rule rule = {protocol, from, address_is_any(&from) ? 0 : size, to};
    ARRAY_APPEND(builder->rules, builder->rule_count, rule);
}

static void exempt_network(struct builder *builder, const char *host, unsigned prefix)
{
    struct with_nat_rule rule = {IPPROTO_TCP, make_address(host, 0), .prefix = prefix};
    ARRAY_APPEND(builder->rules, builder->rule_count, rule);
}

/* The command may also be configured with the remote upstream's own name or address. */
static void intercept_upstream(struct builder *builder, const struct with_service *service,
                               struct address node)
{
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    if (strcmp(service->host, "localhost") == 0 || service->host[0] == '[' ||
        getaddrinfo(service->host, NULL, &hints, &found) != 0)
        return;
    for (const struct addrinfo *one = found; one; one = one->ai_next) {
        struct address remote = {.length = one->ai_addrlen};
        memcpy(&remote.storage, one->ai_addr, one->ai_addrlen);
        address_set_port(&remote, service->upstream_port);
        if (!address_is_loopback(&remote) && !address_is_any(&remote))
            add_rule(builder, IPPROTO_TCP, remote, node);
    }
    freeaddrinfo(found);
}

static void intercept_services(struct builder *builder)
{
    for (size_t i = 0; i < builder->plan->service_count; i++) {
        const struct with_service *service = &builder->plan->services[i];
        const struct wire_lab_node *node = wire_lab_find_node(&builder->lab, service->name);
        for (size_t k = 0; k < node->address_count && k < WIRE_LAB_ADDRESSES_MAX; k++)
            add_rule(builder, IPPROTO_TCP, make_address(loopbacks[k], service->port),
                     make_address(node->addresses[k], service->port));
        intercept_upstream(builder, service, make_address(node->addresses[0], service->port));
    }
}

/* ---- inside the nodes ------------------------------------------------------------------------ */

static int fail(struct builder *builder, int code, const char *what)
{
    return code < 0
               ? error_set(builder->error, code, "can't %s in the lab: %s", what, strerror(-code))
               : 0;
}

static int enter_node(struct builder *builder, const struct wire_lab_node *node)
{
    int code = lab_entry_join(node->pid, builder->error);
    if (code == 0)
        code = lab_entry_use_network(node->pid, builder->error);
    if (code < 0 || node->address_count == 1)
        return code;
    return fail(builder, with_nat_silence_node(), "use nftables");
}

static int prepare_service(struct builder *builder, size_t index)
{
    const struct with_service *service = &builder->plan->services[index];
    const struct wire_lab_node *node = wire_lab_find_node(&builder->lab, service->name);
    int code = enter_node(builder, node);
    for (size_t i = 0; code == 0 && i < node->address_count; i++) {
        struct address listen = make_address(node->addresses[i], service->port);
        code = with_relays_add(builder->relays, SOCK_STREAM, &listen, &builder->routes[index]);
        fail(builder, code, "listen");
    }
    return code;
}

/* The node for DNS has one port 53, so it forwards all queries to the first name server. */
static int prepare_dns(struct builder *builder)
{
    const struct wire_lab_node *node = wire_lab_find_node(&builder->lab, WITH_DNS);
    struct address listen = make_address(node->addresses[0], DNS_PORT);
    int code = enter_node(builder, node);
    if (code < 0)
        return code;
    for (size_t i = 0; i < builder->name_server_count; i++)
        add_rule(builder, IPPROTO_UDP, builder->name_servers[i], listen);
    code = with_relays_add(builder->relays, SOCK_DGRAM, &listen, &builder->name_servers[0]);
    return fail(builder, code, "listen");
}

static int relay_name_servers(struct builder *builder)
{
    int code = 0;
    for (size_t i = 0; code == 0 && !builder->plan->has_dns && i < builder->name_server_count;
         i++) {
        struct address relay = make_address(loopbacks[0], 0);
        code = with_relays_add(builder->relays, SOCK_DGRAM, &relay, &builder->name_servers[i]);
        add_rule(builder, IPPROTO_UDP, builder->name_servers[i], relay);
    }
    return code;
}

/* Opens a relay for each of the host's other loopback ports, and one for all connections to other
 * machines. Errors for loopback ports are ignored, because they mean a duplicate or an IP version
 * that the node lacks. */
static int prepare_app(struct builder *builder)
{
    const struct wire_lab_node *node = wire_lab_find_node(&builder->lab, WITH_APP);
    struct address outside = make_address(loopbacks[0], 0);
    int code = enter_node(builder, node);
    if (code < 0)
        return code;
    for (size_t i = 0; i < builder->listener_count; i++)
        with_relays_add(builder->relays, SOCK_STREAM, &builder->listeners[i],
                        &builder->listeners[i]);
    code = with_relays_add(builder->relays, SOCK_STREAM, &outside, NULL);
    if (code < 0 || (code = relay_name_servers(builder)) < 0)
        return fail(builder, code, "listen");
    exempt_network(builder, loopbacks[0], 1);
    exempt_network(builder, node->addresses[0], SUBNET_BYTES);
    add_rule(builder, IPPROTO_TCP, make_address("0.0.0.0", 0), outside);
    code = with_nat_keep_groups_inside();
    for (size_t i = 0; code == 0 && i < node->address_count; i++) {
        struct address own = make_address(node->addresses[i], 0);
        code = with_nat_install(&own, builder->rules, builder->rule_count);
    }
    return fail(builder, code, "set up NAT with nftables");
}

static int prepare_nodes(void *context)
{
    struct builder *builder = context;
    int code = builder->plan->has_dns ? prepare_dns(builder) : 0;
    for (size_t i = 0; code == 0 && i < builder->plan->service_count; i++)
        code = prepare_service(builder, i);
    return code < 0 ? code : prepare_app(builder);
}

/* ---- severd ---------------------------------------------------------------------------------- */

static json_t *list_nodes(const struct with_plan *plan)
{
    json_t *nodes = json_pack("[{s:s}]", "name", WITH_APP);
    for (size_t i = 0; i < plan->service_count; i++)
        json_array_append_new(nodes, json_pack("{s:s}", "name", plan->services[i].name));
    if (plan->has_dns)
        json_array_append_new(nodes, json_pack("{s:s}", "name", WITH_DNS));
    return nodes;
}

/* Replaces the ruleset with one that has the nodes and a route for each service. */
static int set_routes(struct builder *builder, bool carry_links, struct error *error)
{
    const struct with_plan *plan = builder->plan;
    json_t *routes = json_array(), *response = NULL;
    for (size_t i = 0; i < plan->service_count; i++) {
        const struct with_service *service = &plan->services[i];
        json_t *upstream = json_sprintf("%s:%u", service->host, service->upstream_port);
        json_array_append_new(routes,
                              json_pack("{s:s, s:s, s:s, s:o, s:s?, s:s?}", "name", service->name,
                                        "protocol", "tcp", "listen", "127.0.0.1:0", "upstream",
                                        upstream, "from", carry_links ? WITH_APP : NULL, "to",
                                        carry_links ? service->name : NULL));
    }
    json_t *ruleset = json_pack("{s:o, s:o}", "nodes", list_nodes(plan), "routes", routes);
    int code = with_daemon_send(builder->daemon, "PUT", "/v1/ruleset", ruleset, NULL, error);
    if (code == 0)
        code = with_daemon_send(builder->daemon, "GET", "/v1/routes", NULL, &response, error);
    for (size_t i = 0; code == 0 && i < plan->service_count; i++) {
        json_t *route = json_array_get(json_object_get(response, "routes"), i);
        code = address_parse(json_text_at(route, "listening"), &builder->routes[i], error);
    }
    json_decref(response);
    return code;
}

static int build_lab(struct builder *builder, struct error *error)
{
    json_t *response = NULL;
    json_t *lab = json_pack("{s:o, s:s}", "nodes", list_nodes(builder->plan), "subnet", SUBNET);
    int code = with_daemon_send(builder->daemon, "PUT", "/v1/lab", lab, &response, error);
    if (code == 0)
        code = wire_decode_lab(response, &builder->lab, error);
    json_decref(response);
    if (code < 0 || (code = with_daemon_check(builder->daemon, error)) < 0)
        return code;
    find_name_servers(builder);
    intercept_services(builder);
    builder->error = error;
    code = child_call(CLONE_FILES, prepare_nodes, builder);
    if (code < 0 && !error->code)
        fail(builder, code, "start a process");
    if (code < 0) {
        with_relays_close(builder->relays);
        with_daemon_send(builder->daemon, "DELETE", "/v1/lab", NULL, NULL, &(struct error){0});
    }
    return code;
}

int with_network_build(const struct with_plan *plan, struct with_daemon *daemon,
                       struct with_path *path, struct error *error)
{
    struct builder *builder = memory_allocate_zeroed(1, sizeof(*builder));
    builder->plan = plan;
    builder->daemon = daemon;
    builder->relays = &path->relays;
    find_listeners(builder);
    bool has_lab = plan->network != WITH_ROUTES;
    int code = set_routes(builder, !has_lab, error);
    if (code == 0 && has_lab && build_lab(builder, &path->why_no_lab) < 0) {
        has_lab = false;
        *error = path->why_no_lab;
        code = plan->network == WITH_LAB ? -EPERM : set_routes(builder, true, error);
    }
    if (code == 0 && has_lab)
        path->node = wire_lab_find_node(&builder->lab, WITH_APP)->pid;
    for (size_t i = 0; i < plan->service_count; i++)
        path->ports[i] = has_lab ? plan->services[i].port : address_port(&builder->routes[i]);
    free(builder->listeners);
    free(builder->name_servers);
    free(builder->rules);
    free(builder);
    return code;
}
