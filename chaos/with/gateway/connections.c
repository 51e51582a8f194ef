/* Connects to the servers of flows, and joins each connection with that of its client. */
#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "chaos/with/gateway/internal.h"
#include "ctl/lib/relay.h"
#include "proxy/base/kernel.h"
#include "proxy/base/monotonic.h"
#include "proxy/base/sock_diag.h"
#include "proxy/io/socket.h"

#define ADDRESS_TIMEOUT_NS (2 * NS_PER_S) /* It applies to each address except the last. */
enum { ACCEPTS_MAX = 64, ACCEPT_RETRY_MS = 10 };

/* A server may trust its own user (proxy/api/access/peer.h), so the gateway must not lend its user
 * to any other client. */
static bool is_own_user(const struct gateway_flow *flow)
{
    struct sock_diag_socket client;
    return !flow->is_inbound &&
           sock_diag_find_in(flow->gateway->sockets, IPPROTO_TCP, &flow->client, &flow->destination,
                             &client) &&
           client.state == TCP_SYN_SENT && client.user == geteuid() && !client.freebind;
}

/* Shows a local server the client's address, and its port if that is free. The command's UDP ports
 * stay free for publishing. A socket in the command's node must not take the command's port. */
static void copy_source(const struct gateway_flow *flow, int fd, bool is_in_node)
{
    struct address source = flow->client;
    const struct sockaddr *name = (const struct sockaddr *)&source.storage;
    if (flow->key.protocol == IPPROTO_TCP && !is_in_node && bind(fd, name, source.length) == 0)
        return;
    address_set_port(&source, 0);
    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int));
    (void)bind(fd, name, source.length);
}

int gateway_connect(const struct gateway_flow *flow, const struct address *target)
{
    const struct with_gateway *gateway = flow->gateway;
    bool is_in_node = flow->is_inbound || (flow->service && gateway_is_own_server(flow, target));
    int fd = gateway_open_socket(is_in_node ? gateway->app : NULL, target->storage.ss_family,
                                 flow->key.protocol);
    if (fd < 0)
        return fd;
    if (gateway_is_local(gateway, target) && address_equals(target, &flow->destination))
        copy_source(flow, fd, is_in_node);
    if (flow->key.protocol == IPPROTO_TCP && !is_own_user(flow))
        socket_mark_relayed(fd);
    int code = socket_start_connect(fd, target);
    if (code < 0)
        close(fd);
    return code < 0 ? code : fd;
}

/* ---- the server's side ----------------------------------------------------------------------- */

static void try_next(struct gateway_flow *flow, int code)
{
    loop_timer_cancel(&flow->timer);
    loop_watch_remove(&flow->server);
    kernel_close(&flow->server.fd);
    if (flow->tried < flow->target_count)
        gateway_dial(flow);
    else
        gateway_refuse_flow(flow, code);
}

static void on_timeout(struct loop_timer *timer)
{
    try_next(loop_container(timer, struct gateway_flow, timer), -ETIMEDOUT);
}

/* A server that accepts and then resets has not refused. Its error stays for the relay to find. */
static void on_connected(struct loop_watch *watch, uint32_t events)
{
    struct gateway_flow *flow = loop_container(watch, struct gateway_flow, server);
    if ((events & EPOLLERR) && !socket_was_established(watch->fd)) {
        try_next(flow, socket_take_error(watch->fd));
        return;
    }
    loop_timer_cancel(&flow->timer);
    loop_watch_remove(watch);
    gateway_move_flow(flow, FLOW_CONNECTED);
    gateway_count(flow, GATEWAY_CONNECTION);
    gateway_release_flow(flow);
}

void gateway_dial(struct gateway_flow *flow)
{
    struct loop *loop = flow->gateway->loop;
    int code = -ECONNREFUSED;
    assert(flow->server.fd < 0);
    gateway_move_flow(flow, FLOW_DIALING);
    while (code < 0 && flow->tried < flow->target_count)
        code = gateway_connect(flow, &flow->targets[flow->tried++]);
    if (code >= 0) {
        flow->server.fd = code;
        code = loop_watch_add(loop, &flow->server, flow->server.fd, EPOLLOUT, on_connected);
    }
    flow->timer.fn = on_timeout;
    if (code < 0)
        gateway_refuse_flow(flow, code);
    else if (flow->tried < flow->target_count)
        loop_timer_set(loop, &flow->timer, loop_now_ns(loop) + ADDRESS_TIMEOUT_NS);
}

/* ---- the client's side ----------------------------------------------------------------------- */

static void join_outbound(const struct gateway_listener *listener, int fd,
                          const struct address *peer)
{
    const struct conntrack_tuple key = gateway_make_key(IPPROTO_TCP, peer, &listener->address);
    struct gateway_flow *flow = gateway_find_translated(listener->gateway, &key);
    if (!flow || flow->state != FLOW_CONNECTED) {
        socket_close_reset(fd);
        return;
    }
    if (!flow->service) {
        lab_relay_join(fd, flow->server.fd);
        flow->server.fd = -1;
    } else if (gateway_hand_over(flow, fd)) {
        close(fd);
        kernel_close(&flow->server.fd);
    } else {
        socket_close_reset(fd);
    }
    gateway_end_flow(flow);
}

static void join_inbound(const struct gateway_listener *listener, int fd,
                         const struct address *peer)
{
    struct gateway_flow flow = {.key.protocol = IPPROTO_TCP,
                                .gateway = listener->gateway,
                                .client = *peer,
                                .destination.length = sizeof(flow.destination.storage),
                                .is_inbound = true};
    getsockname(fd, (struct sockaddr *)&flow.destination.storage, &flow.destination.length);
    int server = gateway_connect(&flow, &flow.destination);
    if (server < 0)
        socket_close_reset(fd);
    else
        lab_relay_join(server, fd);
}

void gateway_accept(struct loop_watch *watch, uint32_t events)
{
    const struct gateway_listener *listener = loop_container(watch, struct gateway_listener, watch);
    struct address peer;
    int fd = 0;
    (void)events;
    for (int i = 0; i < ACCEPTS_MAX && (fd = socket_accept(watch->fd, &peer)) >= 0; i++)
        (listener->node ? join_outbound : join_inbound)(listener, fd, &peer);
    if (fd == -EMFILE || fd == -ENFILE) {
        gateway_warn(listener->gateway, strerror(-fd));
        poll(NULL, 0, ACCEPT_RETRY_MS);
    }
}
