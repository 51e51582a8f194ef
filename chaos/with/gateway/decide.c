/* Decides where each new connection and each new UDP session of the command goes. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "chaos/with/gateway/internal.h"
#include "proxy/base/array.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"

#define FALLBACK_NS (200 * NS_PER_MS) /* A client tries its next address within this time. */
/* A client that gets no answer tries the other IP version after about 250 ms (RFC 8305). */
#define RACE_MIN_NS (90 * NS_PER_MS)
#define RACE_MAX_NS (450 * NS_PER_MS)
enum { BATCH_MAX = 256, DNS_PORT = 53 };

/* `fd` selects the namespace. A TCP query has no client, so that it finds only a listener. */
static bool has_server(const struct gateway_flow *flow, int fd, const struct address *address)
{
    struct sock_diag_socket found;
    struct address client = flow->client;
    if (flow->key.protocol == IPPROTO_TCP)
        address_set_port(&client, 0);
    return sock_diag_find_in(fd, flow->key.protocol, address, &client, &found);
}

bool gateway_is_own_server(const struct gateway_flow *flow, const struct address *address)
{
    return gateway_is_local(flow->gateway, address) &&
           has_server(flow, flow->gateway->sockets, address);
}

/* Returns the first target that is on another machine or has a server, or NULL. */
static const struct address *find_live_target(const struct gateway_flow *flow)
{
    for (size_t i = 0; i < flow->target_count; i++) {
        const struct address *target = &flow->targets[i];
        if (!gateway_is_local(flow->gateway, target) || gateway_is_own_server(flow, target) ||
            has_server(flow, flow->gateway->host_sockets, target))
            return target;
    }
    return NULL;
}

/* Returns the name of the node that receives a flow which leaves the command's own servers. */
static const char *choose_node(struct gateway_flow *flow)
{
    const struct with_gateway *gateway = flow->gateway;
    if (flow->service)
        return flow->service->route.to;
    if (flow->key.protocol == IPPROTO_UDP && address_port(&flow->destination) == DNS_PORT)
        return gateway->plan->has_dns ? WITH_DNS : WITH_APP;
    struct gateway_service *other = gateway_service_named(gateway, WITH_OTHER);
    if (!gateway->plan->covers_all || !other || !other->exists ||
        address_equals(&flow->destination, &gateway->api))
        return WITH_APP;
    flow->service = other;
    return other->route.to;
}

/* Finds an attempt to reach the same service over the other IP version, which has just ended
 * without crossing the switch. */
static struct gateway_flow *find_failed_attempt(const struct gateway_flow *flow)
{
    struct sock_diag_socket client;
    for (struct gateway_flow *other = LIST_FIRST(&flow->gateway->flows); other;
         other = LIST_NEXT(other, link))
        if (other->service == flow->service && other->state == FLOW_CROSSING &&
            other->key.address_size != flow->key.address_size &&
            other->active_ns + FALLBACK_NS > flow->active_ns &&
            !sock_diag_find_in(flow->gateway->sockets, IPPROTO_TCP, &other->client,
                               &other->destination, &client))
            return other;
    return NULL;
}

static json_int_t count_rejections(const struct gateway_flow *flow)
{
    char path[2 * RULESET_NAME_MAX];
    json_t *response = NULL, *link;
    json_int_t sum = 0;
    size_t i;
    snprintf(path, sizeof(path), "/v1/links?node=%s", flow->service->route.to);
    (void)wire_client_request(flow->gateway->client, "GET", path, NULL, &response,
                              &(struct error){0});
    json_array_foreach(json_object_get(response, "links"), i, link)
    {
        sum += json_integer_value(json_object_get(json_object_get(link, "dropped"), "reject"));
    }
    json_decref(response);
    return sum;
}

/* A client that is rejected at 127.0.0.1 tries ::1, which would hide the fault from the
 * application. Each rejection therefore also applies to one such fallback. */
static bool repeat_rejection(const struct gateway_flow *flow)
{
    struct gateway_flow *failed =
        flow->service && flow->key.protocol == IPPROTO_TCP ? find_failed_attempt(flow) : NULL;
    if (!failed || count_rejections(flow) <= flow->service->repeated_rejections)
        return false;
    flow->service->repeated_rejections++;
    gateway_end_flow(failed);
    return true;
}

static bool follows_unanswered_attempt(const struct gateway_flow *flow)
{
    const struct gateway_flow *other = LIST_FIRST(&flow->gateway->flows);
    for (; other && flow->service; other = LIST_NEXT(other, link))
        if (other->service == flow->service && other->state == FLOW_CROSSING &&
            other->key.address_size != flow->key.address_size &&
            other->active_ns + RACE_MIN_NS < flow->active_ns &&
            other->active_ns + RACE_MAX_NS > flow->active_ns)
            return true;
    return false;
}

/* A local service without a server is refused before the switch, so that no fault counts the
 * attempt. TCP first tries to connect all the same, because the host may translate the port. */
[[nodiscard]]
static int begin_flow(struct gateway_flow *flow)
{
    if (flow->target_count == 0 || (flow->service && !flow->service->route.enabled) ||
        repeat_rejection(flow))
        return -ECONNREFUSED;
    if (flow->gateway->plan->silences_fallbacks && follows_unanswered_attempt(flow))
        return 0; /* Its SYNs stay held until the client gives up. */
    const struct address *live = flow->service ? find_live_target(flow) : flow->targets;
    int code = gateway_listen(flow->node, flow->key.protocol, &flow->destination);
    if (code < 0)
        gateway_warn(flow->gateway, strerror(-code));
    else if (flow->key.protocol == IPPROTO_UDP)
        code = live ? gateway_open_session(flow, live) : -ECONNREFUSED;
    if (code < 0)
        return code;
    if (flow->state == FLOW_DECIDING && flow->service && live)
        gateway_move_flow(flow, FLOW_CROSSING);
    if (flow->state == FLOW_DECIDING)
        gateway_dial(flow);
    else
        gateway_release_flow(flow);
    return 0;
}

void gateway_route_flow(struct gateway_flow *flow)
{
    struct with_gateway *gateway = flow->gateway;
    struct error error = {0};
    if (!flow->service && (gateway_stays_in_lab(gateway, &flow->destination) ||
                           gateway_is_own_server(flow, &flow->destination))) {
        gateway_move_flow(flow, FLOW_STAYING);
        gateway_release_flow(flow);
        return;
    }
    /* The server may call back at once, and a closed port must no longer be published. */
    if (!gateway->is_published)
        gateway_publish(gateway);
    flow->node = gateway_get_node(gateway, choose_node(flow), &error);
    if (!flow->node)
        gateway_warn(gateway, error.message);
    else if (!address_equals(&flow->destination, &gateway->api))
        gateway_count(flow, GATEWAY_ATTEMPT);
    int code = flow->node ? begin_flow(flow) : -ECONNREFUSED;
    if (code < 0)
        gateway_refuse_flow(flow, code);
}

static void hold(struct gateway_flow *flow, const struct gateway_node *node, uint32_t id)
{
    ARRAY_APPEND(flow->held, flow->held_count, (struct gateway_held){node, id});
}

static void leave_app(struct with_gateway *gateway, const struct with_packet *packet)
{
    struct gateway_flow *flow = gateway_find_flow(gateway, &packet->key);
    bool is_new = !flow || flow->state == FLOW_REFUSED || flow->sequence != packet->sequence;
    if (is_new) {
        if (flow)
            gateway_end_flow(flow);
        /* The kernel would otherwise repeat its translation of an earlier flow with these ports. */
        conntrack_remove(gateway->netfilter, &packet->key);
        flow = gateway_add_flow(gateway, &packet->key);
        flow->sequence = packet->sequence;
    }
    flow->active_ns = loop_now_ns(gateway->loop);
    flow->sent++;
    if (flow->mark)
        with_queue_release(gateway->app->queue.fd, packet->id, flow->mark);
    else
        hold(flow, gateway->app, packet->id);
    if (is_new)
        gateway_find_service(flow);
}

/* A SYN without a flow is a late copy, or its client has given up. */
static void reach_service(struct gateway_node *node, const struct with_packet *packet)
{
    struct gateway_flow *flow = gateway_find_translated(node->gateway, &packet->key);
    if (!flow || flow->node != node || flow->sequence != packet->sequence) {
        with_queue_release(node->queue.fd, packet->id, WITH_MARK_DROP);
        return;
    }
    hold(flow, node, packet->id);
    if (flow->state == FLOW_CONNECTED)
        gateway_release_flow(flow);
    else if (flow->state == FLOW_CROSSING)
        gateway_dial(flow);
}

/* The packets are read first, so every change that the command made before them is visible. */
bool gateway_read_queue(struct gateway_node *node)
{
    struct with_gateway *gateway = node->gateway;
    struct with_packet packets[BATCH_MAX];
    size_t count = 0;
    while (count < BATCH_MAX && with_queue_read(node->queue.fd, &packets[count]))
        count++;
    if (count > 0 && node == gateway->app) {
        gateway_read_services(gateway);
        gateway_copy_addresses(gateway, false);
        gateway->is_published = false;
    }
    for (size_t i = 0; i < count; i++)
        if (!packets[i].key.protocol)
            with_queue_release(node->queue.fd, packets[i].id, WITH_MARK_PASS);
        else if (node == gateway->app)
            leave_app(gateway, &packets[i]);
        else
            reach_service(node, &packets[i]);
    return count > 0;
}
