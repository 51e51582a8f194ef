/* Builds the path from the command to its services. In a lab, it is:
 *
 *     command ─NAT─▶ node app ══ severd's switch ══▶ node db ─relay─▶ route db ─▶ upstream
 *
 * The switch injects the faults that act on packets. The route injects those that act only on
 * streams, and resolves the upstream's name. Without a lab, the command connects to the route
 * itself, which then carries the link. */
#ifndef SEVER_CHAOS_WITH_NETWORK_H
#define SEVER_CHAOS_WITH_NETWORK_H

#include <sys/types.h>

#include "chaos/with/daemon.h"
#include "chaos/with/plan.h"
#include "chaos/with/relays.h"

struct with_path {
    pid_t node;                        /* the init of the command's node, or 0 without a lab */
    uint16_t ports[WITH_SERVICES_MAX]; /* where the command reaches each service on 127.0.0.1 */
    struct with_relays relays;
    struct error why_no_lab; /* It is set if a lab was tried and failed. */
};

/* This process must have one thread. The caller starts and closes the relays. */
int with_network_build(const struct with_plan *plan, struct with_daemon *daemon,
                       struct with_path *path, struct error *error);

#endif
