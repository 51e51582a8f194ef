/* The gateway connects the command's lab node to the host's network, and decides for each
 * connection where it goes:
 *
 *     own server   command ─▶ server in the same node
 *     no service   command ─NAT─▶ relay ─▶ server
 *     service      command ─NAT─▶ node app ══ switch ══▶ node db ─▶ route db ─▶ server
 *     from outside client ─▶ published port ─▶ relay ─▶ the command's server
 *
 * Theory of operation. The kernel holds each SYN and each datagram of the command in a queue. The
 * gateway's verdict gives it a mark, by which fixed rules translate or refuse it (nat.h). Like
 * pasta, the gateway connects to the real server before the client's handshake completes, so that
 * connect() fails as it would without Sever. For a service, it does so when the SYN has crossed the
 * switch and waits in a second queue, so the server sees no connection during a cut. It then hands
 * both sockets to the service's route in severd. It relays datagrams itself.
 *
 * pasta itself would not do. It finds the host's loopback ports by polling, accepts connections to
 * them in the server's place, and has no way to make the server see a cut. Replacing sockets
 * through seccomp, as bypass4netns does, would exclude the clock tracer, because a process can have
 * only one supervisor. */
#ifndef SEVER_CHAOS_WITH_GATEWAY_GATEWAY_H
#define SEVER_CHAOS_WITH_GATEWAY_GATEWAY_H

#include "chaos/with/daemon.h"
#include "chaos/with/plan.h"

struct with_gateway;

/* Counts the command's connections to one destination. A UDP socket counts as one connection. */
struct with_traffic {
    char service[RULESET_NAME_MAX]; /* This is "" if no service covers the destination. */
    char destination[ADDRESS_TEXT_MAX];
    bool is_udp;
    uint64_t attempts;
    uint64_t connections; /* These attempts reached a server. */
    uint64_t refused;     /* These found none. */
};

/* Prepares the lab of this severd, whose handover routes are the services. The plan and the daemon
 * must outlive the gateway. The caller destroys *gateway even after a failure. */
[[nodiscard]]
int with_gateway_create(const struct with_plan *plan, const struct with_daemon *daemon,
                        struct with_gateway **gateway, struct error *error);
/* Returns the init process of the command's node. */
pid_t with_gateway_node(const struct with_gateway *gateway);

/* The functions below accept NULL, which stands for a run without a lab. */

/* Starts to serve, on threads that have the caller's signal mask. */
[[nodiscard]]
int with_gateway_start(struct with_gateway *gateway, struct error *error);
/* Returns when the packets that the command has sent so far have left its node, and the ports
 * that it has opened are published. */
void with_gateway_flush(struct with_gateway *gateway);
/* Returns a copy of the counters, which the caller frees. They omit the control API, and the
 * command's own servers unless they are services. */
struct with_traffic *with_gateway_traffic(struct with_gateway *gateway, size_t *count);
/* Waits for up to a second for the data that is on its way, and closes all sockets. */
void with_gateway_destroy(struct with_gateway *gateway);

#endif
