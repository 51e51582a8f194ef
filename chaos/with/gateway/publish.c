/* Opens a port on the host for each server of the command, on the address that the server bound.
 * If the server is bound to a device, the port is bound to the host's device of the same name.
 * The kernel announces no new listeners, so the gateway polls for them, as pasta does. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "chaos/terminal/terminal.h"
#include "chaos/with/gateway/internal.h"
#include "proxy/base/sock_diag.h"

enum { FIRST_EPHEMERAL_PORT = 32768, SOCKSTAT_BYTES = 256 };

struct scan {
    struct with_gateway *gateway;
    uint8_t protocol;
};

/* A UDP socket on an ephemeral port is usually a client's, which works without being published. */
static void open_port(struct gateway_listener *port)
{
    char text[ADDRESS_TEXT_MAX];
    int code = gateway_open_listener(port);
    bool is_udp = port->protocol == IPPROTO_UDP;
    if (code == 0 || port->has_warned ||
        (is_udp && address_port(&port->address) >= FIRST_EPHEMERAL_PORT))
        return;
    port->has_warned = true;
    terminal_print_line(stderr,
                        "sever: warning: the command listens on %s%s, but Sever can't open that "
                        "port on the host: %s. Only the command itself can reach this server.",
                        address_format(&port->address, text), is_udp ? "/udp" : "",
                        code == -EACCES ? "only root may do so" : strerror(-code));
}

static bool note_server(void *context, const struct sock_diag_socket *found)
{
    const struct scan *scan = context;
    struct with_gateway *gateway = scan->gateway;
    struct gateway_listener *port = LIST_FIRST(&gateway->published);
    struct ifreq device = {.ifr_ifindex = (int)found->device};
    if (!gateway_is_local(gateway, &found->local) ||
        (found->device && ioctl(gateway->routing, SIOCGIFNAME, &device) < 0))
        return true;
    while (port && !(port->protocol == scan->protocol && port->ipv6_only == found->ipv6_only &&
                     strcmp(port->device, device.ifr_name) == 0 &&
                     address_equals(&port->address, &found->local)))
        port = LIST_NEXT(port, link);
    if (!port) {
        port = memory_allocate(sizeof(*port));
        *port = (struct gateway_listener){.gateway = gateway,
                                          .protocol = scan->protocol,
                                          .address = found->local,
                                          .ipv6_only = found->ipv6_only};
        memcpy(port->device, device.ifr_name, sizeof(port->device));
        LIST_INSERT_HEAD(&gateway->published, port, link);
    }
    port->is_current = true;
    return true;
}

/* A listing walks a table of the whole machine, so it is skipped if the node has no such socket.
 * The kernel's counts are not atomic, and therefore never decide that a published port closes. */
static void list_servers(struct with_gateway *gateway, uint8_t family)
{
    static const char *const empty[2][2] = {{"TCP: inuse 0", "UDP: inuse 0"},
                                            {"TCP6: inuse 0", "UDP6: inuse 0"}};
    char counts[SOCKSTAT_BYTES] = "";
    bool is_ipv6 = family == AF_INET6;
    bool has_counts = LIST_EMPTY(&gateway->published) &&
                      pread(gateway->sockstat[is_ipv6], counts, sizeof(counts) - 1, 0) > 0;
    for (int i = 0; i < 2; i++) {
        struct scan scan = {gateway, i ? IPPROTO_UDP : IPPROTO_TCP};
        if (!has_counts || !strstr(counts, empty[is_ipv6][i]))
            (void)sock_diag_list_servers(gateway->sockets, family, scan.protocol, note_server,
                                         &scan);
    }
}

/* Old ports close first, because a new server may have taken one of them with another address. */
void gateway_publish(struct with_gateway *gateway)
{
    gateway->is_published = true;
    list_servers(gateway, AF_INET);
    list_servers(gateway, AF_INET6);
    for (struct gateway_listener *port = LIST_FIRST(&gateway->published), *next; port;
         port = next) {
        next = LIST_NEXT(port, link);
        if (!port->is_current)
            gateway_close_listener(port);
    }
    for (struct gateway_listener *port = LIST_FIRST(&gateway->published); port;
         port = LIST_NEXT(port, link)) {
        port->is_current = false;
        if (!port->watch.loop)
            open_port(port);
    }
}
