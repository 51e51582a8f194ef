/* Connects a cluster on localhost with the host's network, without changing an address.
 *
 * Theory of operation. Two relays (relay.h) run as our children. The inward one runs in
 * the lab's gateway node, and takes the clients of the ports that are published on the host. The
 * outward one runs on the host, and takes clients in the gateway node. Its ports are opened on
 * demand: the switch hands over each SYN or datagram that nobody in the lab would receive
 * (proxy/packet/loopback.h). If the destination may be reached, a listener is opened for it. In any
 * case the packet then goes to the gateway's kernel, which accepts or refuses it.
 * chaos/process/reach.h has the rules for a closed cluster. */
#ifndef SEVER_CHAOS_LOCALHOST_HOST_H
#define SEVER_CHAOS_LOCALHOST_HOST_H

#include <sys/types.h>

#include "proxy/base/address.h"
#include "proxy/base/text.h"

struct host_port {
    struct address address;
    bool is_udp, is_ipv6_only;
};
bool host_port_equals(const struct host_port *a, const struct host_port *b);
/* Writes the host at which clients reach a server with this address, in ADDRESS_HOST_MAX bytes. */
const char *host_format(const struct address *address, char *buffer);

struct host;
/* The caller has one thread and is in the host's network, which it leaves for the gateway's. Call
 * host_destroy even after a failure. The relays then exit, and the caller reaps them. */
[[nodiscard]]
int host_create(pid_t gateway_pid, bool publishes, struct host **host, struct error *error);
void host_destroy(struct host *host);

/* The cluster never reaches this loopback port of the host, not even while its own server is
 * down. */
void host_reserve(struct host *host, uint16_t port);
/* Opens the port on the host if `publishes` was set. A failure adds a line to `notices`, but one
 * about a taken port waits until the port is reserved or has stayed open. */
void host_publish(struct host *host, const struct host_port *port, struct text *notices);
/* Closes the port on the host. Its TCP connections stay open. */
void host_withdraw(struct host *host, const struct host_port *port);
bool host_is_taken(const struct host *host, uint16_t port);
/* Call this regularly. It adds a line for each taken port, and for each limit that is reached. */
void host_update(struct host *host, struct text *notices);

/* Call the second function when the descriptor is readable. */
int host_poll_fd(const struct host *host);
void host_take_attempt(struct host *host);

#endif
