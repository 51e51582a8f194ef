/* Keeps the table of flows, and gives their packets a verdict. */
#include <assert.h>
#include <errno.h>
#include <search.h>
#include <string.h>

#include "chaos/with/gateway/internal.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/io/socket.h"

#define QUIET_NS (200 * NS_PER_MS) /* A flow that was active more recently is never ended. */
#define SESSION_IDLE_NS (120 * NS_PER_S)

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct conntrack_tuple));
}

struct conntrack_tuple gateway_make_key(uint8_t protocol, const struct address *source,
                                        const struct address *destination)
{
    struct conntrack_tuple key = {.source_port = htons(address_port(source)),
                                  .destination_port = htons(address_port(destination)),
                                  .protocol = protocol,
                                  .address_size = source->storage.ss_family == AF_INET ? 4 : 16};
    address_get_ipv6(source, key.source.bytes);
    address_get_ipv6(destination, key.destination.bytes);
    memset(key.source.bytes, 0, sizeof(key.source) - key.address_size);
    memset(key.destination.bytes, 0, sizeof(key.destination) - key.address_size);
    return key;
}

static struct address address_in(const struct packet_key *host, size_t size, uint16_t port)
{
    return address_from_bytes(host->bytes + sizeof(*host) - size, size, ntohs(port));
}

struct gateway_flow *gateway_find_flow(struct with_gateway *gateway,
                                       const struct conntrack_tuple *key)
{
    struct gateway_flow **found = tfind(key, &gateway->flow_tree, compare_keys);
    return found ? *found : NULL;
}

struct gateway_flow *gateway_find_translated(struct with_gateway *gateway,
                                             const struct conntrack_tuple *key)
{
    const struct conntrack_tuple reply = {key->destination, key->source,   key->destination_port,
                                          key->source_port, key->protocol, key->address_size};
    struct conntrack_entry entry;
    return conntrack_find(gateway->netfilter, &reply, &entry) < 0
               ? NULL
               : gateway_find_flow(gateway, &entry.opposite);
}

struct gateway_flow *gateway_add_flow(struct with_gateway *gateway,
                                      const struct conntrack_tuple *key)
{
    assert(!gateway_find_flow(gateway, key));
    struct gateway_flow *flow = memory_allocate(sizeof(*flow));
    *flow = (struct gateway_flow){
        .key = *key,
        .gateway = gateway,
        .client = address_in(&key->source, key->address_size, key->source_port),
        .destination = address_in(&key->destination, key->address_size, key->destination_port),
        .server.fd = -1};
    memory_must(tsearch(flow, &gateway->flow_tree, compare_keys));
    LIST_INSERT_HEAD(&gateway->flows, flow, link);
    return flow;
}

void gateway_move_flow(struct gateway_flow *flow, enum flow_state state)
{
    static const unsigned predecessors[] = {
        [FLOW_STAYING] = 1U << FLOW_DECIDING,
        [FLOW_CROSSING] = 1U << FLOW_DECIDING,
        [FLOW_DIALING] = 1U << FLOW_DECIDING | 1U << FLOW_CROSSING | 1U << FLOW_DIALING,
        [FLOW_CONNECTED] = 1U << FLOW_DIALING,
        [FLOW_RELAYING] = 1U << FLOW_DECIDING,
        [FLOW_REFUSED] = 1U << FLOW_RELAYING,
    };
    assert(predecessors[state] >> flow->state & 1);
    flow->state = state;
}

static void mark_held(struct gateway_flow *flow, uint32_t mark)
{
    for (size_t i = 0; i < flow->held_count; i++)
        with_queue_release(flow->held[i].node->queue.fd, flow->held[i].id, mark);
    flow->held_count = 0;
}

void gateway_release_flow(struct gateway_flow *flow)
{
    assert(flow->state != FLOW_DECIDING && flow->state != FLOW_DIALING);
    assert((flow->state == FLOW_STAYING) == !flow->node);
    flow->mark = flow->node ? flow->node->mark : WITH_MARK_PASS;
    mark_held(flow, flow->mark);
}

void gateway_refuse_flow(struct gateway_flow *flow, int code)
{
    if (code == -EMFILE || code == -ENFILE)
        gateway_warn(flow->gateway, strerror(-code));
    gateway_count(flow, GATEWAY_REFUSAL);
    mark_held(flow, code == -ETIMEDOUT      ? WITH_MARK_DROP
                    : code == -EHOSTUNREACH ? WITH_MARK_NO_HOST
                    : code == -ENETUNREACH  ? WITH_MARK_NO_NETWORK
                                            : WITH_MARK_REFUSED);
    gateway_end_flow(flow);
}

void gateway_end_flow(struct gateway_flow *flow)
{
    mark_held(flow, WITH_MARK_DROP);
    resolver_cancel(&flow->waiter);
    loop_timer_cancel(&flow->timer);
    loop_watch_remove(&flow->server);
    if (flow->server.fd >= 0)
        socket_close_reset(flow->server.fd);
    tdelete(flow, &flow->gateway->flow_tree, compare_keys);
    LIST_REMOVE(flow, link);
    free(flow->held);
    free(flow->targets);
    free(flow);
}

/* A session outlives its client while a fault may still hold some of its datagrams. */
static bool is_over(const struct gateway_flow *flow, uint64_t idle_ns)
{
    struct sock_diag_socket client;
    bool is_udp = flow->key.protocol == IPPROTO_UDP;
    if (flow->state == FLOW_STAYING)
        return true; /* The command's own server may have closed since the decision. */
    if (idle_ns <
        (flow->is_inbound || (is_udp && flow->arrived < flow->sent) ? SESSION_IDLE_NS : QUIET_NS))
        return false;
    return flow->is_inbound || !sock_diag_find_in(flow->gateway->sockets, flow->key.protocol,
                                                  &flow->client, &flow->destination, &client);
}

void gateway_sweep_flows(struct with_gateway *gateway)
{
    for (struct gateway_flow *flow = LIST_FIRST(&gateway->flows), *next; flow; flow = next) {
        next = LIST_NEXT(flow, link);
        if (is_over(flow, loop_now_ns(gateway->loop) - flow->active_ns))
            gateway_end_flow(flow);
    }
}
