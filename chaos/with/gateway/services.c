/* Keeps the list of services, and finds the one that a flow belongs to.
 *
 * A service is a handover route of severd. The command reaches it at the route's port on any local
 * address, or directly at its upstream. An upstream's name is resolved again when a flow goes to
 * the right port of an unknown address. Its earlier addresses still count, because the command may
 * have cached them. */
#include <string.h>
#include <sys/eventfd.h>

#include "chaos/with/gateway/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/json_text.h"
#include "proxy/base/kernel.h"
#include "proxy/io/handover.h"
#include "proxy/wire/codec.h"

static bool is_known(const struct gateway_service *service, const struct address *address)
{
    for (size_t i = 0; i < service->known_count; i++)
        if (address_same_host(&service->known[i], address))
            return true;
    return false;
}

static void remember(struct gateway_service *service, const struct address *addresses, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!is_known(service, &addresses[i]))
            ARRAY_APPEND(service->known, service->known_count, addresses[i]);
}

/* ---- the list -------------------------------------------------------------------------------- */

struct gateway_service *gateway_service_named(const struct with_gateway *gateway, const char *name)
{
    struct gateway_service *service = LIST_FIRST(&gateway->services);
    while (service && strcmp(service->route.name, name) != 0)
        service = LIST_NEXT(service, link);
    return service;
}

static void on_first_addresses(struct resolver_waiter *waiter, const struct address *addresses,
                               size_t count, int code)
{
    (void)code;
    remember(loop_container(waiter, struct gateway_service, waiter), addresses, count);
}

/* Ends the UDP sessions that a change concerns, so that their next datagram gets a new decision. */
static void end_sessions(struct with_gateway *gateway, const struct gateway_service *service)
{
    for (struct gateway_flow *flow = LIST_FIRST(&gateway->flows), *next; flow; flow = next) {
        uint16_t port = address_port(&flow->destination);
        next = LIST_NEXT(flow, link);
        if (flow->key.protocol == IPPROTO_UDP &&
            (flow->service == service || port == service->port || port == service->upstream_port))
            gateway_end_flow(flow);
    }
}

static void update_service(struct with_gateway *gateway, const struct ruleset_route *route)
{
    struct gateway_service *service = gateway_service_named(gateway, route->name);
    struct address listen = {0};
    if (!service) {
        service = memory_allocate_zeroed(1, sizeof(*service));
        service->handover_fd = -1;
        LIST_INSERT_HEAD(&gateway->services, service, link);
    }
    service->exists = true;
    bool has_moved = strcmp(service->route.upstream, route->upstream) != 0;
    bool has_changed = has_moved || service->route.enabled != route->enabled ||
                       strcmp(service->route.handover, route->handover) != 0;
    service->route = *route;
    if (has_moved) {
        (void)address_parse_named(route->upstream, &service->upstream, service->host,
                                  sizeof(service->host), &service->upstream_port, NULL);
        service->known_count = 0;
        resolver_cancel(&service->waiter);
        if (service->host[0])
            resolver_wait(gateway->resolver, &service->waiter, service->host, on_first_addresses);
        else
            remember(service, &service->upstream, 1);
    }
    (void)address_parse(route->listen, &listen, NULL);
    service->port = address_port(&listen) ? address_port(&listen) : service->upstream_port;
    if (has_changed)
        end_sessions(gateway, service);
}

bool gateway_read_services(struct with_gateway *gateway)
{
    json_t *response = NULL;
    if (eventfd_read(gateway->change_fd, &(eventfd_t){0}) < 0 && gateway->knows_services)
        return true;
    gateway->knows_services = wire_client_request(gateway->client, "GET", "/v1/routes", NULL,
                                                  &response, &(struct error){0}) >= 0;
    if (!gateway->knows_services) {
        json_decref(response);
        return false;
    }
    for (struct gateway_service *old = LIST_FIRST(&gateway->services); old;
         old = LIST_NEXT(old, link)) {
        old->exists = false;
        kernel_close(&old->handover_fd);
    }
    json_t *routes = json_object_get(response, "routes");
    for (size_t i = 0; i < json_array_size(routes); i++) {
        struct ruleset_route route;
        if (wire_decode_route(json_array_get(routes, i), &route, NULL) == 0 && route.handover[0])
            update_service(gateway, &route);
    }
    json_decref(response);
    return true;
}

/* While a route is closed, another user can take its socket's name. A connection to that name is
 * therefore used only if the ruleset has not changed since the route was seen to be open. */
bool gateway_hand_over(struct gateway_flow *flow, int client)
{
    struct gateway_service *service = flow->service;
    while (gateway_read_services(flow->gateway) && service->exists && service->route.enabled) {
        if (service->handover_fd >= 0)
            return handover_send(service->handover_fd, client, flow->server.fd) == 0;
        int fd = handover_connect(service->route.handover);
        if (fd < 0)
            break;
        service->handover_fd = fd;
    }
    return false;
}

void gateway_free_services(struct with_gateway *gateway)
{
    for (struct gateway_service *service = LIST_FIRST(&gateway->services), *next; service;
         service = next) {
        next = LIST_NEXT(service, link);
        resolver_cancel(&service->waiter);
        kernel_close(&service->handover_fd);
        free(service->known);
        free(service);
    }
}

/* ---- the service of a flow ------------------------------------------------------------------- */

static bool carries(const struct gateway_service *service, const struct gateway_flow *flow)
{
    return service->exists &&
           (service->route.protocol == RULESET_UDP) == (flow->key.protocol == IPPROTO_UDP);
}

static void go_to_destination(struct gateway_flow *flow)
{
    ARRAY_APPEND(flow->targets, flow->target_count, flow->destination);
    gateway_route_flow(flow);
}

static void go_to_upstream(struct resolver_waiter *waiter, const struct address *addresses,
                           size_t count, int code)
{
    struct gateway_flow *flow = loop_container(waiter, struct gateway_flow, waiter);
    (void)code;
    remember(flow->service, addresses, count);
    for (size_t i = 0; i < count; i++) {
        ARRAY_APPEND(flow->targets, flow->target_count, addresses[i]);
        address_set_port(&flow->targets[i], flow->service->upstream_port);
    }
    gateway_route_flow(flow);
}

static void match_upstreams(struct gateway_flow *flow, struct gateway_service *first);

static void on_current_addresses(struct resolver_waiter *waiter, const struct address *addresses,
                                 size_t count, int code)
{
    struct gateway_flow *flow = loop_container(waiter, struct gateway_flow, waiter);
    (void)code;
    remember(flow->service, addresses, count);
    if (is_known(flow->service, &flow->destination))
        go_to_destination(flow);
    else
        match_upstreams(flow, LIST_NEXT(flow->service, link));
}

/* Looks for a service from `first` on whose upstream is the flow's destination. */
static void match_upstreams(struct gateway_flow *flow, struct gateway_service *first)
{
    for (flow->service = first; flow->service; flow->service = LIST_NEXT(flow->service, link)) {
        const struct gateway_service *service = flow->service;
        if (!carries(service, flow) || service->upstream_port != address_port(&flow->destination))
            continue;
        if (is_known(service, &flow->destination))
            break;
        if (service->host[0]) {
            resolver_wait(flow->gateway->resolver, &flow->waiter, service->host,
                          on_current_addresses);
            return;
        }
    }
    go_to_destination(flow);
}

/* Of the services that share a port, a local one gets it, or else the one that was named first. The
 * list has that one last. */
static struct gateway_service *find_by_local_port(const struct gateway_flow *flow, uint16_t port)
{
    struct gateway_service *found = NULL;
    for (struct gateway_service *service = LIST_FIRST(&flow->gateway->services); service && port;
         service = LIST_NEXT(service, link)) {
        if (!carries(service, flow) || service->port != port)
            continue;
        found = service;
        if (service->host[0] ? strcmp(service->host, "localhost") == 0
                             : gateway_is_local(flow->gateway, &service->upstream))
            break;
    }
    return found;
}

/* With --port 6380:localhost:6379, the upstream's own port stays a way around the faults. */
void gateway_find_service(struct gateway_flow *flow)
{
    struct with_gateway *gateway = flow->gateway;
    uint16_t port = address_port(&flow->destination);
    struct gateway_service *first = LIST_FIRST(&gateway->services);
    bool is_api = address_equals(&flow->destination, &gateway->api);
    struct gateway_service *service = gateway_is_local(gateway, &flow->destination) && !is_api
                                          ? find_by_local_port(flow, port)
                                          : NULL;
    flow->service = service;
    if (!service)
        match_upstreams(flow, address_is_loopback(&flow->destination) ? NULL : first);
    else if (strcmp(service->host, "localhost") == 0 && service->upstream_port == port)
        go_to_destination(flow);
    else if (service->host[0])
        resolver_wait(gateway->resolver, &flow->waiter, service->host, go_to_upstream);
    else
        go_to_upstream(&flow->waiter, &service->upstream, 1, 0);
}
