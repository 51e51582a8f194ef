/* Builds the path from the command to its services. Each service is a node and a route of severd.
 *
 * In a lab, the gateway (gateway/gateway.h) leads a connection to the switch, which injects the
 * faults that act on packets, and then hands it to the route, which injects the others. Without a
 * lab, the command connects to the route itself. */
#ifndef SEVER_CHAOS_WITH_NETWORK_H
#define SEVER_CHAOS_WITH_NETWORK_H

#include <sys/types.h>

#include "chaos/with/daemon.h"
#include "chaos/with/gateway/gateway.h"
#include "chaos/with/plan.h"

struct with_path {
    pid_t node;                        /* the init of the command's node, or 0 without a lab */
    uint16_t ports[WITH_SERVICES_MAX]; /* where the command reaches each service on 127.0.0.1 */
    struct with_gateway *gateway;      /* This is NULL without a lab. */
    struct error why_no_lab;           /* It is set if a lab was tried and failed. */
};

/* The caller starts and destroys the gateway. */
[[nodiscard]]
int with_network_build(const struct with_plan *plan, struct with_daemon *daemon,
                       struct with_path *path, struct error *error);
/* Adds a service to the `sever with` that runs this process, or gives one of its services another
 * port. *port gets the port of 127.0.0.1 at which the command reaches the service. */
[[nodiscard]]
int with_network_add(const struct with_service *service, uint16_t *port, struct error *error);

#endif
