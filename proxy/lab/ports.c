/* An inbound port listens in this process's network namespace, and the gateway accepts its
 * connections and relays them into the lab. An outbound port listens on each address of the
 * gateway, and the outlet relays its connections to the host. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proxy/base/monotonic.h"
#include "proxy/io/socket.h"
#include "proxy/lab/gateway.h"
#include "proxy/lab/internal.h"
#include "proxy/lab/message.h"

#define RESPONSE_NS (10 * NS_PER_S)

[[nodiscard]]
static int receive_reply(int relay, struct error *error)
{
    struct gateway_reply reply;
    int result =
        message_receive(relay, &reply, sizeof(reply), NULL, 0, monotonic_now_ns() + RESPONSE_NS);
    if (result) {
        shutdown(relay, SHUT_RDWR); /* lab_check will treat the relay as exited. */
        return error_set(error, -EIO, "the lab's gateway does not respond: %s", strerror(-result));
    }
    if (reply.result && error)
        *error = reply.error;
    return reply.result;
}

[[nodiscard]]
static int open_gateway(struct lab *lab, struct error *error)
{
    struct supervisor_request request = {.verb = SUPERVISOR_GATEWAY, .name = LAB_GATEWAY};
    struct supervisor_reply reply;
    if (lab->gateway >= 0)
        return 0;
    if (!lab_find_member(lab, LAB_GATEWAY))
        return error_set(error, -ENOENT, "the lab has no node '%s'", LAB_GATEWAY);
    int result = lab_request(lab, &request, &reply, &lab->gateway, SUPERVISOR_GATEWAY_FDS, error);
    if (result)
        return result;
    result = receive_reply(lab->gateway, error);
    if (result == 0)
        result = lab_watch(lab, lab->gateway, error);
    if (result)
        message_close_fds(&lab->gateway, 1);
    return result;
}

static void close_outlet(struct lab *lab)
{
    lab_supervisor_end(&lab->outlet);
    lab->outlet = (struct lab_supervisor){.pidfd = -1, .control = -1, .notes = -1};
}

/* severd starts the outlet itself, because a child of the supervisor could not return to the host's
 * network namespace. */
[[nodiscard]]
static int open_outlet(struct lab *lab, struct error *error)
{
    struct supervisor_request request = {.verb = SUPERVISOR_OUTLET};
    if (lab->outlet.control >= 0)
        return 0;
    int result = lab_supervisor_spawn(&lab->outlet, error);
    if (result == 0 &&
        (result = message_send(lab->outlet.control, &request, sizeof(request), NULL, 0)))
        error_set(error, result, "the lab's gateway has exited: %s", strerror(-result));
    if (result == 0)
        result = receive_reply(lab->outlet.control, error);
    if (result == 0)
        result = lab_watch(lab, lab->outlet.control, error);
    if (result)
        close_outlet(lab);
    return result;
}

[[nodiscard]]
static int call_relay(int relay, const struct gateway_request *request, int fd, struct error *error)
{
    int result = message_send(relay, request, sizeof(*request), fd >= 0 ? &fd : NULL, fd >= 0);
    if (result)
        return error_set(error, -EIO, "the lab's gateway has exited: %s", strerror(-result));
    return receive_reply(relay, error);
}

static uint16_t find_free(const struct lab *lab)
{
    uint16_t slot = 0;
    while (slot < LAB_PORTS_MAX && lab->ports[slot].used)
        slot++;
    return slot;
}

int lab_add_port(struct lab *lab, const struct address *listen, const char *node, uint16_t port,
                 bool follows, struct address *bound, struct error *error)
{
    struct gateway_request request = {.add = true, .slot = find_free(lab)};
    const struct lab_member *member = lab_find_member(lab, node);
    if (!member)
        return error_set_at(error, -ENOENT, "node", "the lab has no node '%.100s'", node);
    if (request.slot == LAB_PORTS_MAX)
        return error_set(error, -ENOSPC, "a lab can have at most %d ports", LAB_PORTS_MAX);
    int result = open_gateway(lab, error);
    if (result)
        return result;
    int fd = socket_listen(listen, false, bound, error);
    if (fd < 0) {
        if (error)
            error_prefix_place(error, "listen");
        return fd;
    }
    request.upstream = member->addresses[0];
    address_set_port(&request.upstream, port);
    result = call_relay(lab->gateway, &request, fd, error);
    if (result == 0 && follows)
        follower_add(
            &lab->follower, request.slot,
            &(struct follower_port){.listener = fd,
                                    .lookup_fd = member->lookup_fd,
                                    .interface = member->interface,
                                    .server = request.upstream,
                                    .client = lab_find_member(lab, LAB_GATEWAY)->addresses[0]});
    close(fd);
    if (result)
        return result;
    struct lab_port *added = &lab->ports[request.slot];
    *added = (struct lab_port){.used = true, .bound = *bound, .node_port = port};
    snprintf(added->node, sizeof(added->node), "%s", node);
    return 0;
}

int lab_ports_follow_node(struct lab *lab, const struct lab_member *member, struct error *error)
{
    int result = 0;
    for (uint16_t slot = 0; result == 0 && slot < LAB_PORTS_MAX; slot++) {
        const struct lab_port *port = &lab->ports[slot];
        if (!port->used || strcmp(port->node, member->name) != 0)
            continue;
        struct gateway_request request = {
            .add = true, .keeps_listener = true, .slot = slot, .upstream = member->addresses[0]};
        address_set_port(&request.upstream, port->node_port);
        result = call_relay(lab->gateway, &request, -1, error);
        follower_move(lab->follower, slot, &request.upstream);
    }
    return result;
}

[[nodiscard]]
static int remove_slot(struct lab *lab, unsigned slot, struct error *error)
{
    struct gateway_request request = {.slot = (uint16_t)slot};
    lab->ports[slot].used = false;
    follower_remove(&lab->follower, slot);
    return call_relay(lab->gateway, &request, -1, error);
}

int lab_remove_port(struct lab *lab, const struct address *bound, struct error *error)
{
    char text[ADDRESS_TEXT_MAX];
    for (unsigned slot = 0; slot < LAB_PORTS_MAX; slot++) {
        const struct lab_port *port = &lab->ports[slot];
        if (port->used && !port->out && address_same_host(&port->bound, bound) &&
            address_port(&port->bound) == address_port(bound))
            return remove_slot(lab, slot, error);
    }
    return error_set_at(error, -ENOENT, "listen", "the lab has no forwarded port %s",
                        address_format(bound, text));
}

/* --- outbound ports --- */

/* Returns the slot of the outbound port, or LAB_PORTS_MAX if there is none. */
static uint16_t find_out(const struct lab *lab, uint16_t port)
{
    uint16_t slot = 0;
    while (slot < LAB_PORTS_MAX && !(lab->ports[slot].used && lab->ports[slot].out == port))
        slot++;
    return slot;
}

static uint16_t outlet_slot(uint16_t slot, size_t address)
{
    return (uint16_t)(address * LAB_PORTS_MAX + slot);
}

/* Forwards the port on one address of the gateway. If the gateway is the host, a service that
 * listens on all addresses is already reachable there and needs no relay. */
[[nodiscard]]
static int forward_out(struct lab *lab, const struct lab_member *gateway, size_t address,
                       uint16_t slot, const struct address *service, struct error *error)
{
    struct supervisor_request listen = {
        .verb = SUPERVISOR_LISTEN, .name = LAB_GATEWAY, .listen = gateway->addresses[address]};
    struct gateway_request relay = {
        .add = true, .slot = outlet_slot(slot, address), .upstream = *service};
    struct supervisor_reply reply;
    uint16_t port = lab->ports[slot].out;
    int fd;
    address_set_port(&listen.listen, port);
    int result = lab_request(lab, &listen, &reply, &fd, 1, error);
    if (result == -EADDRINUSE && gateway->on_host && address_is_loopback(service) &&
        address_port(service) == port)
        return 0;
    if (result == -EADDRINUSE)
        return error_set_at(error, result, "port",
                            "a server already listens on %s:%u: choose another port", LAB_GATEWAY,
                            port);
    if (result)
        return result;
    result = call_relay(lab->outlet.control, &relay, fd, error);
    close(fd);
    return result;
}

[[nodiscard]]
static int check_out(const struct lab *lab, const struct lab_member *gateway, uint16_t port,
                     const struct address *service, struct error *error)
{
    if (find_out(lab, port) < LAB_PORTS_MAX)
        return error_set_at(
            error, -EADDRINUSE, "port",
            "%s:%u is already forwarded: remove it with severctl lab port remove first",
            LAB_GATEWAY, port);
    /* Unix sockets are rejected, because the service would see severd's credentials for the
     * node. */
    if (address_port(service) == 0)
        return error_set_at(error, -EINVAL, "out",
                            "a service must be an IP address and a port, such as 127.0.0.1:5432");
    for (size_t a = 0; a < lab->subnet_count; a++)
        if (address_same_host(&gateway->addresses[a], service))
            return error_set_at(error, -EINVAL, "out",
                                "this is the gateway's own address: give the address that the "
                                "service listens on, such as 127.0.0.1:5432");
    return 0;
}

int lab_add_port_out(struct lab *lab, uint16_t port, const struct address *service,
                     struct error *error)
{
    const struct lab_member *gateway = lab_find_member(lab, LAB_GATEWAY);
    uint16_t slot = find_free(lab);
    if (!gateway)
        return error_set(error, -ENOENT, "the lab has no node '%s'", LAB_GATEWAY);
    if (slot == LAB_PORTS_MAX)
        return error_set(error, -ENOSPC, "a lab can have at most %d ports", LAB_PORTS_MAX);
    int result = check_out(lab, gateway, port, service, error);
    if (result || (result = open_outlet(lab, error)))
        return result;
    lab->ports[slot] = (struct lab_port){.used = true, .node = LAB_GATEWAY, .out = port};
    for (size_t a = 0; a < lab->subnet_count && result == 0; a++)
        result = forward_out(lab, gateway, a, slot, service, error);
    if (result)
        (void)lab_remove_port_out(lab, port, NULL);
    return result;
}

int lab_remove_port_out(struct lab *lab, uint16_t port, struct error *error)
{
    uint16_t slot = find_out(lab, port);
    int result = 0;
    if (slot == LAB_PORTS_MAX)
        return error_set(error, -ENOENT, "%s:%u is not forwarded to the host", LAB_GATEWAY, port);
    lab->ports[slot].used = false;
    for (size_t a = 0; a < lab->subnet_count && result == 0; a++) {
        struct gateway_request request = {.slot = outlet_slot(slot, a)};
        result = call_relay(lab->outlet.control, &request, -1, error);
    }
    return result;
}

/* --- cleanup --- */

static bool has_ended(int relay)
{
    char byte;
    if (relay < 0)
        return false;
    ssize_t got = recv(relay, &byte, 1, MSG_DONTWAIT | MSG_PEEK);
    return got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
}

bool lab_ports_have_ended(const struct lab *lab)
{
    return has_ended(lab->gateway) || has_ended(lab->outlet.control);
}

void lab_ports_forget_node(struct lab *lab, const char *name)
{
    bool all = strcmp(name, LAB_GATEWAY) == 0;
    for (unsigned slot = 0; slot < LAB_PORTS_MAX; slot++) {
        if (lab->ports[slot].used && all) {
            lab->ports[slot].used = false;
            follower_remove(&lab->follower, slot);
        } else if (lab->ports[slot].used && strcmp(lab->ports[slot].node, name) == 0) {
            (void)remove_slot(lab, slot, NULL);
        }
    }
    if (!all)
        return;
    message_close_fds(&lab->gateway, 1);
    close_outlet(lab);
}
